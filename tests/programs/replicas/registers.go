package main

import (
	"net/http"
	"os"
	"time"
)

// serveRegisters keeps a map. With "stale", the other servers answer reads from their copies of it.
func serveRegisters() {
	values, bug := map[string]string{}, os.Args[2]
	go serveRedis(values)
	serve("GET /values", func(int) any { return values })
	http.HandleFunc("/kv/{key}", func(w http.ResponseWriter, r *http.Request) {
		mutex.Lock()
		defer mutex.Unlock()
		switch key := r.PathValue("key"); {
		case r.Method == "GET" && (os.Args[1] == "1" || bug == "stale"):
			_, _ = w.Write([]byte(values[key]))
		case os.Args[1] != "1":
			w.WriteHeader(http.StatusMisdirectedRequest)
		case r.Method == "PUT" && (bug != "keeps" || values[key] == ""):
			values[key] = r.URL.RawQuery
		case r.Method == "DELETE" && bug != "keeps" && bug != "never-deletes":
			delete(values, key)
		}
	})
	for ; bug == "stale" && os.Args[1] != "1"; time.Sleep(time.Second) {
		if news := map[string]string(nil); send("GET", "http://s1/values", &news) {
			mutex.Lock()
			values = news
			mutex.Unlock()
		}
	}
}

// Package store serves the keys of a storage engine over HTTP.
package store

import (
	"errors"
	"io"
	"log"
	"net/http"
	"os"
	"slices"
	"sync"
)

// Folder is the folder of the engine.
const Folder = "/tmp/store"

// Syncs tells whether a write waits for the disk. The control runs without.
var Syncs = !slices.Contains(os.Args, "-sync=false")

// Repairs tells whether a store repairs files that its engine refuses to open. Without it, the runs show those findings.
var Repairs = !slices.Contains(os.Args, "-repair=false")

// An Engine keeps texts by their keys. A key that was never written has no text.
type Engine struct {
	Get func(key []byte) ([]byte, error)
	Put func(key, value []byte) error
}

// Must ends the program after an error.
func Must[T any](value T, err error) T {
	Check(err)
	return value
}

// Check ends the program after an error.
func Check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// Sync makes files and folders durable.
func Sync(paths ...string) {
	for _, path := range paths {
		file := Must(os.Open(path))
		Check(errors.Join(file.Sync(), file.Close()))
	}
}

// Serve opens an engine, and answers reads and writes, one at a time.
func Serve(open func() Engine) {
	Check(os.MkdirAll(Folder, 0o700))
	engine := open()
	Sync(Folder, "/tmp")
	var mutex sync.Mutex
	log.Fatal(http.ListenAndServe(":80", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		key := []byte(r.URL.Path[1:])
		value, err := io.ReadAll(r.Body)
		if err != nil {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		mutex.Lock()
		defer mutex.Unlock()
		if r.Method == http.MethodGet {
			_, _ = w.Write(Must(engine.Get(key)))
		} else {
			Check(engine.Put(key, value))
		}
	})))
}

package main

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"sync"
	"time"
)

// A proxy passes each request to the store.
type proxy struct {
	client http.Client
	cache  sync.Map
}

func newProxy() *proxy {
	if has("waits-on-a-half-open-connection") {
		dialer := net.Dialer{KeepAlive: -1}
		return &proxy{client: http.Client{Transport: &http.Transport{MaxConnsPerHost: 1, DialContext: dialer.DialContext}}}
	}
	return &proxy{client: http.Client{Timeout: 250 * time.Millisecond, Transport: &http.Transport{MaxIdleConnsPerHost: 8}}}
}

func (p *proxy) ask(r *http.Request, body []byte) (int, []byte, error) {
	request, err := http.NewRequest(r.Method, "http://s2"+r.RequestURI, bytes.NewReader(body))
	must(err)
	response, err := p.client.Do(request)
	if err != nil {
		return 0, nil, err
	}
	defer func() { _ = response.Body.Close() }()
	answer, err := io.ReadAll(response.Body)
	return response.StatusCode, answer, err
}

func (p *proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	status, answer, err := p.ask(r, body)
	for tries := 0; err != nil && has("retries-writes") && tries < 4; tries++ {
		time.Sleep(100 * time.Millisecond)
		status, answer, err = p.ask(r, body)
	}
	if r.Method == http.MethodGet && has("reads-from-a-cache") {
		if err == nil {
			p.cache.Store(r.URL.Path, answer)
		} else if old, isThere := p.cache.Load(r.URL.Path); isThere {
			status, answer, err = http.StatusOK, old.([]byte), nil
		}
	}
	switch {
	case err == nil:
		w.WriteHeader(status)
		_, _ = w.Write(answer)
	case has("calls-a-timeout-a-rejection"):
		w.WriteHeader(http.StatusBadRequest)
	default:
		w.WriteHeader(http.StatusServiceUnavailable)
	}
}

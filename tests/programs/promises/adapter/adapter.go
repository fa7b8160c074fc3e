// Package adapter has each optional function of an adapter, for the server in the folder above.
package adapter

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"
)

var errConflict = errors.New("conflict")

func call(ctx context.Context, address, method, path, body string) ([]string, error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+address+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	if response.StatusCode == http.StatusConflict {
		return nil, errConflict
	}
	return strings.Fields(string(text)), err
}

// Transact reads keys, and then writes values.
func Transact(ctx context.Context, address string, keys []string, values map[string]string) (map[string]string, error) {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		keys = append(keys, key+"="+values[key])
	}
	pairs, err := call(ctx, address, http.MethodPost, "/transact", strings.Join(keys, " "))
	found := map[string]string{}
	for _, pair := range pairs {
		key, value, _ := strings.Cut(pair, "=")
		found[key] = value
	}
	return found, err
}

// ReadMany reads keys.
func ReadMany(ctx context.Context, address string, keys []string) (map[string]string, error) {
	return Transact(ctx, address, keys, nil)
}

// ReadAll reads each key that the client uses.
func ReadAll(ctx context.Context, address string) (map[string]string, error) {
	return ReadMany(ctx, address, strings.Fields("k0 k1 k2 k3 k4 k5"))
}

// WriteMany writes values.
func WriteMany(ctx context.Context, address string, values map[string]string) error {
	_, err := Transact(ctx, address, nil, values)
	return err
}

// ListKeys returns the keys.
func ListKeys(ctx context.Context, address string) ([]string, error) {
	return call(ctx, address, http.MethodGet, "/keys", "")
}

// Read reads one key.
func Read(ctx context.Context, address, key string) (string, bool, error) {
	values, err := ReadMany(ctx, address, []string{key})
	return values[key], true, err
}

// Write writes one key. With the variable LOG, it appends to the log.
func Write(ctx context.Context, address, key, value string) error {
	if os.Getenv("LOG") == "" {
		return WriteMany(ctx, address, map[string]string{key: value})
	}
	_, err := call(ctx, address, http.MethodPost, "/log", value)
	return err
}

// Subscribe polls the log, and delivers each element after those that it has delivered.
func Subscribe(ctx context.Context, address, _ string, deliver func(string)) error {
	for offset := 0; ; time.Sleep(200 * time.Millisecond) {
		elements, err := call(ctx, address, http.MethodGet, "/log", "")
		if err != nil {
			return err
		}
		for ; offset < len(elements); offset++ {
			deliver(elements[offset])
		}
	}
}

func lock(ctx context.Context, address, method, key, owner string) (bool, error) {
	_, err := call(ctx, address, method, "/locks/"+key, owner)
	if errors.Is(err, errConflict) {
		return false, nil
	}
	return true, err
}

// Acquire takes a lock.
func Acquire(ctx context.Context, address, key, owner string) (bool, error) {
	return lock(ctx, address, http.MethodPut, key, owner)
}

// Renew begins the lease of a lock afresh.
func Renew(ctx context.Context, address, key, owner string) (bool, error) {
	return lock(ctx, address, http.MethodPost, key, owner)
}

// Release frees a lock.
func Release(ctx context.Context, address, key, owner string) (bool, error) {
	return lock(ctx, address, http.MethodDelete, key, owner)
}

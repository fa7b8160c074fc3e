// Package adapter writes by GET, which Go's client repeats by itself if a reused connection closes.
package adapter

import (
	"context"
	"errors"
	"io"
	"net/http"
)

func get(ctx context.Context, url string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+url, nil)
	if err != nil {
		return "", err
	}
	reply, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer reply.Body.Close()

	body, err := io.ReadAll(reply.Body)
	if err == nil && reply.StatusCode != http.StatusOK {
		err = errors.New(string(body))
	}
	return string(body), err
}

func Write(ctx context.Context, server, key, value string) error {
	_, err := get(ctx, server+"/put/"+key+"/"+value)
	return err
}

func Read(ctx context.Context, server, key string) (string, bool, error) {
	value, err := get(ctx, server+"/get/"+key)
	return value, value != "", err
}

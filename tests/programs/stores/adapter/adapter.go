// Package adapter reaches the stores for the built-in client. The variable FLAW gives it a mistake of its own.
package adapter

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"time"
)

const tombstone = "deleted"

var (
	flaw        = os.Getenv("FLAW")
	errRejected = errors.New("bad request")
	started     = time.Now()
)

func init() {
	if flaw == "never-starts" {
		time.Sleep(time.Hour)
	}
}

// A Client has the connections to one server.
type Client struct {
	http    http.Client
	address string
}

func (c *Client) Close() {
	c.http.CloseIdleConnections()
}

func (c *Client) ask(ctx context.Context, method, path, body string) (status int, answer string, err error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+c.address+"/"+path, strings.NewReader(body))
	if err != nil {
		return 0, "", err
	}
	response, err := c.http.Do(request)
	if err != nil {
		return 0, "", err
	}
	defer func() { _ = response.Body.Close() }()

	bytes, err := io.ReadAll(response.Body)
	switch response.StatusCode {
	case http.StatusOK, http.StatusConflict:
		return response.StatusCode, string(bytes), err
	case http.StatusBadRequest:
		return 0, "", errRejected
	}
	return 0, "", fmt.Errorf("status %d", response.StatusCode)
}

func Connect(_ context.Context, address string) (*Client, error) {
	return &Client{http: http.Client{Transport: &http.Transport{}}, address: address}, nil
}

func Read(ctx context.Context, c *Client, key string) (string, bool, error) {
	_, value, err := c.ask(ctx, http.MethodGet, key, "")
	return value, value != "" && value != tombstone, err
}

func Write(ctx context.Context, c *Client, key, value string) error {
	if time.Since(started) > time.Second {
		showFlaw()
	}
	_, _, err := c.ask(ctx, http.MethodPut, key, value)
	return err
}

func CAS(ctx context.Context, c *Client, key, old, value string) (bool, error) {
	status, _, err := c.ask(ctx, http.MethodPut, key+"?old="+old, value)
	return status == http.StatusOK, err
}

// Delete writes a tombstone, because the stores cannot remove a key.
func Delete(ctx context.Context, c *Client, key string) error {
	return Write(ctx, c, key, tombstone)
}

func Rejected(err error) bool {
	return errors.Is(err, errRejected)
}

func showFlaw() {
	switch flaw {
	case "panics":
		panic("no session")
	case "exits":
		log.Print("all done")
		os.Exit(0)
	case "hangs":
		select {}
	case "prints":
		// An unfinished line must not join an entry of the history.
		fmt.Print("done\nwriting... ")
	}
}

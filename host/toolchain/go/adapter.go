//go:build go1.22

// The main of an adapter, which raftbox adds to the user's package. It passes the calls of the built-in client to the
// user's functions. host/client/src/protocol/adapter.rs describes the messages.
//
// All names have a prefix, because they share the package with those of the user.
package main

import (
	raftboxBufio "bufio"
	raftboxContext "context"
	raftboxFmt "fmt"
	raftboxNet "net"
	raftboxStrings "strings"
	raftboxSync "sync"
	raftboxTime "time"
)

// A raftboxAdapter has the user's functions. C is the type of their client for one server.
type raftboxAdapter[C any] struct {
	Connect  func(ctx raftboxContext.Context, address string) (C, error)
	Read     func(ctx raftboxContext.Context, client C, key string) (value string, found bool, err error)
	Write    func(ctx raftboxContext.Context, client C, key, value string) error
	CAS      func(ctx raftboxContext.Context, client C, key, old, value string) (swapped bool, err error)
	Delete   func(ctx raftboxContext.Context, client C, key string) error
	Rejected func(err error) bool

	WriteMany func(ctx raftboxContext.Context, client C, values map[string]string) error
	ReadMany  func(ctx raftboxContext.Context, client C, keys []string) (map[string]string, error)
	ReadAll   func(ctx raftboxContext.Context, client C) (map[string]string, error)
	ListKeys  func(ctx raftboxContext.Context, client C) ([]string, error)
	Transact  func(ctx raftboxContext.Context, client C, keys []string, values map[string]string) (map[string]string, error)

	Subscribe func(ctx raftboxContext.Context, client C, key string, deliver func(value string)) error

	Acquire, Renew, Release func(ctx raftboxContext.Context, client C, key, owner string) (bool, error)
}

type raftboxCall struct {
	function, address string
	micros            int64
	key, old, value   string
}

// raftboxList returns the items of an argument such as [k0,k1].
func raftboxList(argument string) []string {
	return raftboxStrings.FieldsFunc(argument, func(letter rune) bool { return raftboxStrings.ContainsRune("[,]", letter) })
}

// writes returns the keys and the values that a call for several keys writes.
func (c raftboxCall) writes() map[string]string {
	writes, values := map[string]string{}, raftboxList(c.value)
	for index, key := range raftboxList(c.old) {
		writes[key] = values[index]
	}
	return writes
}

func raftboxValues(values map[string]string, err error) (string, string, error) {
	var pairs raftboxStrings.Builder
	for key, value := range values {
		raftboxFmt.Fprintf(&pairs, "%x=%x ", key, value)
	}
	return "values", pairs.String(), err
}

func raftboxDecision(isDone bool, err error) (string, string, error) {
	if !isDone {
		return "mismatch", "", err
	}
	return "ok", "", err
}

func raftboxNewAdapter[C any](Connect func(ctx raftboxContext.Context, address string) (C, error)) *raftboxAdapter[C] {
	return &raftboxAdapter[C]{Connect: Connect, Rejected: func(error) bool { return false }}
}

// raftboxUseAddress takes the place of a missing Connect. The other functions then get the address as their client.
func raftboxUseAddress(_ raftboxContext.Context, address string) (string, error) {
	return address, nil
}

func (a *raftboxAdapter[C]) listen() {
	listener, err := raftboxNet.Listen("tcp4", "127.0.0.1:7")
	if err != nil {
		panic(err)
	}
	for {
		link, err := listener.Accept()
		if err != nil {
			panic(err)
		}
		go a.serve(link)
	}
}

// serve answers the calls of one worker, which all go to the same server.
func (a *raftboxAdapter[C]) serve(link raftboxNet.Conn) {
	defer link.Close()
	session := raftboxSession[C]{adapter: a}
	defer session.disconnect()

	for calls := raftboxBufio.NewReader(link); ; {
		var call raftboxCall
		_, err := raftboxFmt.Fscanln(calls, &call.function, &call.address, &call.micros, &call.key, &call.old, &call.value)
		if err != nil {
			return
		}
		kind, text := session.answer(call)
		if _, err := raftboxFmt.Fprintf(link, "%s %d\n%s", kind, len(text), text); err != nil {
			return
		}
	}
}

// A raftboxSession has the client of one worker.
type raftboxSession[C any] struct {
	adapter     *raftboxAdapter[C]
	client      C
	isConnected bool
}

// answer returns the kind and the text of the reply to a call.
func (s *raftboxSession[C]) answer(call raftboxCall) (kind, text string) {
	timeout := raftboxTime.Duration(call.micros) * raftboxTime.Microsecond
	ctx, cancel := raftboxContext.WithTimeout(raftboxContext.Background(), timeout)
	defer cancel()

	if !s.isConnected {
		client, err := s.adapter.Connect(ctx, call.address)
		if err != nil {
			return "rejected", "cannot connect: " + err.Error()
		}
		s.client, s.isConnected = client, true
	}

	kind, text, err := s.dispatch(ctx, call)
	if err == nil {
		return kind, text
	}

	// After an error, a client can get a late reply, or wait long before it dials again. Both would look like bugs of
	// the servers.
	s.disconnect()
	if kind == "partial" {
		return kind, text
	}
	if call.function != "read" && s.adapter.Rejected(err) {
		return "rejected", err.Error()
	}
	return "error", err.Error()
}

// dispatch calls the user's function. After an error, only the kind "partial" counts.
func (s *raftboxSession[C]) dispatch(ctx raftboxContext.Context, call raftboxCall) (kind, text string, err error) {
	switch call.function {
	case "read":
		value, found, err := s.adapter.Read(ctx, s.client, call.key)
		if !found {
			value = ""
		}
		return "value", value, err
	case "write":
		return "ok", "", s.adapter.Write(ctx, s.client, call.key, call.value)
	case "cas":
		return raftboxDecision(s.adapter.CAS(ctx, s.client, call.key, call.old, call.value))
	case "delete":
		return "ok", "", s.adapter.Delete(ctx, s.client, call.key)
	case "write_many":
		return "ok", "", s.adapter.WriteMany(ctx, s.client, call.writes())
	case "read_many":
		return raftboxValues(s.adapter.ReadMany(ctx, s.client, raftboxList(call.key)))
	case "read_all":
		return raftboxValues(s.adapter.ReadAll(ctx, s.client))
	case "list_keys":
		keys, err := s.adapter.ListKeys(ctx, s.client)
		return raftboxValues(map[string]string{raftboxStrings.Join(keys, " "): ""}, err)
	case "transact":
		return raftboxValues(s.adapter.Transact(ctx, s.client, raftboxList(call.key), call.writes()))
	case "subscribe":
		return s.subscribe(ctx, call.key)
	case "acquire":
		return raftboxDecision(s.adapter.Acquire(ctx, s.client, call.key, call.value))
	case "renew":
		return raftboxDecision(s.adapter.Renew(ctx, s.client, call.key, call.value))
	case "release":
		return raftboxDecision(s.adapter.Release(ctx, s.client, call.key, call.value))
	}
	panic("raftbox calls the unknown function " + call.function)
}

// subscribe collects the elements of a log until the deadline, or until the user's function returns.
func (s *raftboxSession[C]) subscribe(ctx raftboxContext.Context, key string) (kind, text string, err error) {
	var lock raftboxSync.Mutex
	var elements []string
	err = s.adapter.Subscribe(ctx, s.client, key, func(value string) {
		lock.Lock()
		defer lock.Unlock()
		elements = append(elements, value)
	})

	lock.Lock()
	defer lock.Unlock()
	text = raftboxStrings.Join(elements, "\n")
	deadline, _ := ctx.Deadline()
	switch {
	case text == "" && err == nil:
		// An SDK can wait for a server that is down, so silence is no empty log.
		return "error", "no element has arrived", nil
	case text == "":
		return "error", "", err
	case err != nil && raftboxTime.Now().Before(deadline):
		return "partial", text, err
	}
	return "value", text, nil
}

// disconnect closes the client, if its type can do that. It does not wait, because Close has no deadline.
func (s *raftboxSession[C]) disconnect() {
	if !s.isConnected {
		return
	}
	s.isConnected = false

	switch client := any(s.client).(type) {
	case interface{ Close() error }:
		go client.Close()
	case interface{ Close() }:
		go client.Close()
	}
}

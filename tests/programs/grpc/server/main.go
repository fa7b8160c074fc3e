// A store with a gRPC API, for docs/service/adapters.md. S1 keeps each key in a file, and the other servers reject all calls.
package main

import (
	"context"
	"errors"
	"log"
	"net"
	"os"
	"sync"

	"example.com/store/kv"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

type store struct {
	kv.UnimplementedStoreServer
}

func (store) Get(_ context.Context, request *kv.Request) (*kv.Reply, error) {
	value, err := os.ReadFile(request.Key)
	if errors.Is(err, os.ErrNotExist) {
		return nil, status.Error(codes.NotFound, "no such key")
	}
	return &kv.Reply{Value: string(value)}, err
}

func (store) Put(_ context.Context, request *kv.Request) (*kv.Reply, error) {
	save(request.Key, request.Value)
	return &kv.Reply{}, nil
}

func (store) Swap(_ context.Context, request *kv.Request) (*kv.Reply, error) {
	if value, _ := os.ReadFile(request.Key); string(value) != request.Old {
		return &kv.Reply{}, nil
	}
	save(request.Key, request.Value)
	return &kv.Reply{Swapped: true}, nil
}

func save(key, value string) {
	must(os.WriteFile("new", []byte(value), 0o644))
	flush("new")
	must(os.Rename("new", key))
	flush(".")
}

func flush(path string) {
	file, err := os.Open(path)
	must(err)
	must(file.Sync())
	must(file.Close())
}

var mu sync.Mutex

// admit lets the leader handle one call at a time.
func admit(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	if os.Args[1] != "1" {
		return nil, status.Error(codes.FailedPrecondition, "not the leader")
	}
	mu.Lock()
	defer mu.Unlock()
	return handle(ctx, request)
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	listener, err := net.Listen("tcp", ":7000")
	must(err)
	server := grpc.NewServer(grpc.UnaryInterceptor(admit))
	kv.RegisterStoreServer(server, store{})
	must(server.Serve(listener))
}

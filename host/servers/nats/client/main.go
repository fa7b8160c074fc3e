// Client writes and reads some keys of a bucket with three replicas, and prints a history that raftbox checks.
//
// By default any replica answers reads, so they can be stale. With -direct=false, only the leader answers.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	workers = 4
	// The time "for" in bucket.toml is the same.
	duration = 60 * time.Second
)

var direct = flag.Bool("direct", true, "let any replica answer reads, as NATS does by default")

func main() {
	flag.Parse()
	end := time.Now().Add(duration)
	var group sync.WaitGroup
	for worker := range workers {
		group.Go(func() {
			address := fmt.Sprintf("nats://10.0.0.%d:4222", worker%3+1)
			connection, err := nats.Connect(address, nats.RetryOnFailedConnect(true), nats.MaxReconnects(-1))
			if err != nil {
				log.Fatal(err)
			}
			var bucket jetstream.KeyValue
			for err := errors.New("not yet"); err != nil && time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
				bucket, err = open(connection)
			}
			process := worker
			for number := 1; bucket != nil && time.Now().Before(end); number++ {
				if !ask(bucket, process, worker*10_000+number) {
					// The write may still happen later, so this process of the history does nothing more. The worker goes on as another one.
					process += workers
				}
				time.Sleep(time.Duration(20+rand.IntN(200)) * time.Millisecond)
			}
		})
	}
	group.Wait()
}

// open creates the bucket, or finds it.
func open(connection *nats.Conn) (jetstream.KeyValue, error) {
	stream, err := jetstream.New(connection)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	if *direct {
		return stream.CreateOrUpdateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: "b", Replicas: 3})
	}
	// A bucket is a stream. This one has the settings of a bucket, without direct reads.
	config := jetstream.StreamConfig{
		Name: "KV_b", Subjects: []string{"$KV.b.>"}, Replicas: 3, MaxMsgsPerSubject: 1, Discard: jetstream.DiscardNew,
		AllowRollup: true, DenyDelete: true, MaxMsgs: -1, MaxBytes: -1, MaxMsgSize: -1, MaxConsumers: -1,
	}
	if _, err := stream.CreateOrUpdateStream(ctx, config); err != nil {
		return nil, err
	}
	return stream.KeyValue(ctx, "b")
}

// ask writes a value, or reads one. It returns false if a write has an unknown result.
func ask(bucket jetstream.KeyValue, process, value int) bool {
	key := fmt.Sprint("k", rand.IntN(3))
	note := func(kind, f string, value any) {
		fmt.Printf(`{"process": %d, "type": %q, "f": %q, "key": %q, "value": %v}`+"\n", process, kind, f, key, value)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 1500*time.Millisecond)
	defer cancel()
	if rand.IntN(2) == 0 {
		note("invoke", "write", value)
		if _, err := bucket.Put(ctx, key, fmt.Append(nil, value)); err != nil {
			note("info", "write", value)
			return false
		}
		note("ok", "write", value)
		return true
	}
	note("invoke", "read", "null")
	answer, err := bucket.Get(ctx, key)
	switch {
	case errors.Is(err, jetstream.ErrKeyNotFound):
		note("ok", "read", "null")
	case err != nil:
		note("fail", "read", "null")
	default:
		note("ok", "read", string(answer.Value()))
	}
	return true
}

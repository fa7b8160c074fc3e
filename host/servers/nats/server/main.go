// Server is one of three NATS servers that keep their data with JetStream.
package main

import (
	"flag"
	"fmt"
	"log"
	"net/url"

	"github.com/nats-io/nats-server/v2/server"
)

func main() {
	id := flag.Int("id", 1, "the number of this server")
	verbose := flag.Bool("log", false, "print the messages of NATS")
	hasSet := flag.Bool("set", false, "keep a set in a stream, answer HTTP, and use short timeouts")
	syncAlways := flag.Bool("sync-always", true, "sync each write before it is acknowledged")
	flag.Parse()
	if *hasSet {
		shortenTimeouts()
	}
	options := &server.Options{
		ServerName: fmt.Sprint("s", *id),
		Host:       "0.0.0.0",
		Port:       4222,
		JetStream:  true,
		StoreDir:   "/tmp/nats",
		SyncAlways: *syncAlways,
		NoSigs:     true,
		NoLog:      !*verbose,
		Debug:      *verbose,
		Cluster:    server.ClusterOpts{Name: "servers", Host: "0.0.0.0", Port: 6222},
	}
	for id := range 3 {
		options.Routes = append(options.Routes, &url.URL{Scheme: "nats", Host: fmt.Sprintf("10.0.0.%d:6222", id+1)})
	}
	nats, err := server.NewServer(options)
	if err != nil {
		log.Fatal(err)
	}
	if *verbose {
		nats.ConfigureLogger()
	}
	nats.Start()
	if *hasSet {
		go func() { log.Fatal(serveSet(nats)) }()
		go func() { log.Fatal(awaitDiskError(nats)) }()
	}
	nats.WaitForShutdown()
}

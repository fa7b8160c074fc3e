// Command kv is a replicated key/value store with an HTTP API.
package main

import (
	"flag"
	"log"
	"net/http"
	"time"
)

// All servers use the same ports, because each one has its own host.
const (
	httpPort = "8080"
	raftPort = "7000"
)

func main() {
	id := flag.String("id", "localhost", "the name of this server, which is also its host name")
	dataDir := flag.String("data", "/var/lib/kv", "the directory for the log and the snapshots")
	bootstrap := flag.Bool("bootstrap", false, "found a new cluster, unless this server already has data")
	member := flag.String("join", "", "the host name of a member of the cluster to join")
	electionTimeout := flag.Duration("election-timeout", time.Second, "how long a follower waits for its leader")
	flag.Parse()

	store := newStore()
	node, err := startRaft(*id, *dataDir, *electionTimeout, store)
	if err != nil {
		log.Fatalf("start Raft: %v", err)
	}

	if *bootstrap {
		if err := foundCluster(node, *id); err != nil {
			log.Fatalf("found the cluster: %v", err)
		}
	}
	if *member != "" {
		go joinCluster(node, *member, *id)
	}

	log.Fatal(http.ListenAndServe(":"+httpPort, newAPI(node, store)))
}

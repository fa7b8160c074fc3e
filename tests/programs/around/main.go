// Around is a key/value store on hashicorp/raft. It keeps the library's snapshot settings, so only a lever makes it take one.
//
// Each value of -mode is one mistake in the code around the library, or a twin without one:
//
//	right            reads after a Barrier
//	right-disk       also keeps its data in a file
//	verify           has one Barrier in each term, and VerifyLeader for each read
//	no-quorum        lacks that VerifyLeader
//	no-barrier       lacks that Barrier
//	retry-forward    forwards a request again if the leader does not reply
//	merge-restore    keeps the keys that a snapshot lacks
//	live-snapshot    reads its data only while it saves a snapshot
//	index-first      saves its index before its data
//	failed-apply     only logs an entry that it cannot save
//	short-restore    reads only the first 4 KiB of a snapshot
//	lonely-read      answers from its own data if it has known no leader for a second
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	bolt "github.com/hashicorp/raft-boltdb/v2"
)

const folder = "/tmp/kv"

var (
	me   = flag.Int("id", 1, "the number of this server")
	mode = flag.String("mode", "right", "the mistake, or the twin")
	beat = flag.Duration("beat", 100*time.Millisecond, "the election timeout")
)

func is(modes ...string) bool { return slices.Contains(modes, *mode) }

func sure(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func got[T any](value T, err error) T {
	sure(err)
	return value
}

func syncFolder(path string) {
	file := got(os.Open(path))
	sure(errors.Join(file.Sync(), file.Close()))
}

func main() {
	flag.Parse()
	config := raft.DefaultConfig()
	config.LocalID, config.LogLevel = raft.ServerID(fmt.Sprint(*me)), "INFO"
	config.HeartbeatTimeout, config.ElectionTimeout, config.LeaderLeaseTimeout = *beat, *beat, *beat/2

	sure(os.MkdirAll(folder, 0o700))
	logs := got(bolt.NewBoltStore(folder + "/log"))
	snapshots := got(raft.NewFileSnapshotStore(folder, 2, io.Discard))
	syncFolder(folder)
	syncFolder("/tmp")

	address := got(net.ResolveTCPAddr("tcp", fmt.Sprintf("s%d:7001", *me)))
	transport := got(raft.NewTCPTransport(address.String(), address, 3, 10**beat, os.Stderr))
	var voters raft.Configuration
	for _, n := range []string{"1", "2", "3"} {
		voters.Servers = append(voters.Servers, raft.Server{ID: raft.ServerID(n), Address: raft.ServerAddress("s" + n + ":7001")})
	}
	if err := raft.BootstrapCluster(config, logs, logs, snapshots, transport, voters); !errors.Is(err, raft.ErrCantBootstrap) {
		sure(err)
	}

	db := &store{state: state{Rows: map[string]string{}}}
	if is("right-disk", "index-first", "failed-apply") {
		db.open()
		kept := got(snapshots.List())
		config.NoSnapshotRestoreOnStart = len(kept) > 0 && db.Index >= kept[0].Index
	}

	node := got(raft.NewRaft(config, db, logs, logs, snapshots, transport))
	log.Fatal(http.ListenAndServe(":7000", &api{node: node, db: db, startedAt: time.Now(), peers: http.Client{Timeout: 2 * *beat}}))
}

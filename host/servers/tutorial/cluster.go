package main

import (
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

func raftAddress(id string) raft.ServerAddress {
	return raft.ServerAddress(net.JoinHostPort(id, raftPort))
}

// startRaft opens the files in dataDir, and starts this server's Raft node.
func startRaft(id, dataDir string, electionTimeout time.Duration, fsm raft.FSM) (*raft.Raft, error) {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(id)
	config.LogLevel = "INFO"
	config.ElectionTimeout = electionTimeout
	config.HeartbeatTimeout = electionTimeout
	config.LeaderLeaseTimeout = electionTimeout / 2

	snapshots, err := raft.NewFileSnapshotStore(dataDir, 2, os.Stderr)
	if err != nil {
		return nil, err
	}
	logs, err := raftboltdb.NewBoltStore(filepath.Join(dataDir, "raft.db"))
	if err != nil {
		return nil, err
	}
	// bolt syncs its file, but not the directory that has the file's name.
	if err := syncDir(dataDir); err != nil {
		return nil, err
	}

	advertise, err := net.ResolveTCPAddr("tcp", string(raftAddress(id)))
	if err != nil {
		return nil, err
	}
	transport, err := raft.NewTCPTransport(":"+raftPort, advertise, 3, 5*electionTimeout, os.Stderr)
	if err != nil {
		return nil, err
	}

	return raft.NewRaft(config, fsm, logs, logs, snapshots, transport)
}

func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	defer dir.Close()
	return dir.Sync()
}

// foundCluster makes this server the only member of a new cluster. It does nothing after a restart.
func foundCluster(node *raft.Raft, id string) error {
	self := raft.Server{ID: raft.ServerID(id), Address: raftAddress(id)}
	err := node.BootstrapCluster(raft.Configuration{Servers: []raft.Server{self}}).Error()
	if errors.Is(err, raft.ErrCantBootstrap) {
		return nil
	}
	return err
}

// joinCluster asks a member to add this server, and retries until the server knows a leader.
func joinCluster(node *raft.Raft, member, id string) {
	for {
		time.Sleep(200 * time.Millisecond)
		if _, leader := node.LeaderWithID(); leader != "" {
			return
		}
		if err := requestJoin(member, id); err != nil {
			log.Printf("join %s: %v", member, err)
		}
	}
}

func requestJoin(member, id string) error {
	client := http.Client{Timeout: requestTimeout}
	response, err := client.Post(fmt.Sprintf("http://%s:%s/v1/members/%s", member, httpPort, id), "", nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	if response.StatusCode != http.StatusNoContent {
		return errors.New(response.Status)
	}
	return nil
}

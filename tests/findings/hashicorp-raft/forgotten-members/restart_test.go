// With RestoreCommittedLogs, hashicorp/raft forgets committed changes of members at a restart.
//
// Run `go test`. It needs no raftbox, no socket and no file. The tests named TestBug fail while
// the library has the bug, and those named TestControl pass.
package restart

import (
	"errors"
	"io"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

const (
	electionTimeout = 500 * time.Millisecond
	// A single voter elects itself within two election timeouts. The rest is for busy machines.
	electionWait = 6 * electionTimeout
)

type options struct {
	restoreCommittedLogs bool
	// The founder takes a snapshot while it is still the only voter.
	earlySnapshot bool
}

// The founder returns as the only voter, and commits a write alone.
func TestBugWithSnapshot(t *testing.T) {
	checkRestart(t, options{restoreCommittedLogs: true, earlySnapshot: true})
}

// The founder returns without any members.
func TestBugWithoutSnapshot(t *testing.T) {
	checkRestart(t, options{restoreCommittedLogs: true, earlySnapshot: false})
}

func TestControlWithSnapshot(t *testing.T) {
	checkRestart(t, options{restoreCommittedLogs: false, earlySnapshot: true})
}

func TestControlWithoutSnapshot(t *testing.T) {
	checkRestart(t, options{restoreCommittedLogs: false, earlySnapshot: false})
}

// checkRestart grows a cluster from one voter to three, and restarts the founder without a link
// to the others. The founder must still know three members, and must not commit a write.
func checkRestart(t *testing.T, opts options) {
	t.Parallel()

	// S1 founds the cluster.
	founderDisk := newDisk()
	founder, founderTransport := startServer(t, "S1", founderDisk, opts)
	onlyFounder := raft.Configuration{Servers: []raft.Server{{ID: "S1", Address: "S1"}}}
	mustSucceed(t, founder.BootstrapCluster(onlyFounder))
	waitForElection(founder)
	mustSucceed(t, founder.Apply([]byte("with one voter"), 0))
	if opts.earlySnapshot {
		mustSucceed(t, founder.Snapshot())
	}

	// S2 and S3 join. The next write stores a commit index that covers both changes.
	for _, id := range []raft.ServerID{"S2", "S3"} {
		_, transport := startServer(t, id, newDisk(), opts)
		founderTransport.Connect(transport.LocalAddr(), transport)
		mustSucceed(t, founder.AddVoter(id, transport.LocalAddr(), 0, 0))
	}
	mustSucceed(t, founder.Apply([]byte("with three voters"), 0))

	// S1 shuts down cleanly, and restarts with all its data.
	mustSucceed(t, founder.Shutdown())
	founder, _ = startServer(t, "S1", founderDisk, opts)
	members := founder.GetConfiguration().Configuration().Servers
	if len(members) != 3 {
		t.Errorf("S1 knows %d of 3 members after its restart: %v", len(members), members)
	}

	waitForElection(founder)
	err := founder.Apply([]byte("alone"), 0).Error()
	if err == nil {
		t.Error("S1 committed a write without S2 and S3")
	} else if !errors.Is(err, raft.ErrNotLeader) {
		t.Errorf("the write failed with %q, expected %q", err, raft.ErrNotLeader)
	}
}

// disk holds the state that survives a restart.
type disk struct {
	store     *raft.InmemCommitTrackingStore
	snapshots *raft.InmemSnapshotStore
}

func newDisk() disk {
	return disk{store: raft.NewInmemCommitTrackingStore(), snapshots: raft.NewInmemSnapshotStore()}
}

// startServer starts a server with a new transport, which has no link to any other server.
func startServer(t *testing.T, id raft.ServerID, d disk, opts options) (*raft.Raft, *raft.InmemTransport) {
	t.Helper()
	config := raft.DefaultConfig()
	config.LocalID = id
	config.LogLevel = "off"
	config.HeartbeatTimeout = electionTimeout
	config.ElectionTimeout = electionTimeout
	config.RestoreCommittedLogs = opts.restoreCommittedLogs

	_, transport := raft.NewInmemTransport(raft.ServerAddress(id))
	server, err := raft.NewRaft(config, emptyFSM{}, d.store, d.store, d.snapshots, transport)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { mustSucceed(t, server.Shutdown()) })
	return server, transport
}

// waitForElection returns when the server leads, or after electionWait.
func waitForElection(server *raft.Raft) {
	select {
	case <-server.LeaderCh():
	case <-time.After(electionWait):
	}
}

func mustSucceed(t *testing.T, future raft.Future) {
	t.Helper()
	if err := future.Error(); err != nil {
		t.Fatal(err)
	}
}

// emptyFSM is a state machine without data.
type emptyFSM struct{}

func (emptyFSM) Apply(*raft.Log) any                 { return nil }
func (emptyFSM) Snapshot() (raft.FSMSnapshot, error) { return emptySnapshot{}, nil }
func (emptyFSM) Restore(io.ReadCloser) error         { return nil }

type emptySnapshot struct{}

func (emptySnapshot) Persist(sink raft.SnapshotSink) error { return sink.Close() }
func (emptySnapshot) Release()                             {}

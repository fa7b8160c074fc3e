// VerifyLeader of hashicorp/raft counts the reply to a heartbeat that was sent before the call.
//
// Run `go test`. It needs no raftbox, no socket and no file. The test named TestBug fails while
// the library has the bug, and the one named TestControl passes.
//
// All timeouts are the library's defaults, and all servers share the clock of testing/synctest.
// The test only delays one write of the log and two replies.
package verify

import (
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func TestBugVerifyLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { checkDeposedLeader(t, (*raft.Raft).VerifyLeader) })
}

// A barrier goes through the log, so no old reply can confirm it.
func TestControlBarrier(t *testing.T) {
	barrier := func(r *raft.Raft) raft.Future { return r.Barrier(0) }
	synctest.Test(t, func(t *testing.T) { checkDeposedLeader(t, barrier) })
}

// checkDeposedLeader asks a leader to confirm a read after its successor has committed a write.
func checkDeposedLeader(t *testing.T, confirm func(*raft.Raft) raft.Future) {
	servers := startCluster(t)
	old := waitForLeader(servers, nil)
	mustSucceed(t, old.Apply([]byte("first"), 0))
	mustSucceed(t, old.Barrier(0))

	// The main goroutine of the leader waits for its disk, so it cannot step down.
	old.disk.stalls.Store(true)
	old.Apply([]byte("stuck"), 0)
	synctest.Wait()

	// Each follower answers one more heartbeat. Both replies stay in the network.
	old.wire.holds.Store(true)
	for old.wire.held.Load() < 2 {
		time.Sleep(10 * time.Millisecond)
	}

	// The others elect a successor, which commits a write.
	old.wire.DisconnectAll()
	for _, other := range servers {
		other.wire.Disconnect(old.wire.LocalAddr())
	}
	successor := waitForLeader(servers, old)
	mustSucceed(t, successor.Apply([]byte("second"), 0))

	// The first reply renews the lease of the old leader, so it still leads when its disk answers.
	old.wire.deliver <- struct{}{}
	synctest.Wait()
	close(old.disk.answers)
	synctest.Wait()

	// The read begins now. The second reply is seconds older than that.
	confirmation := confirm(old.Raft)
	synctest.Wait()
	close(old.wire.deliver)
	if confirmation.Error() == nil {
		t.Errorf("the deposed leader is confirmed with %q, after its successor has committed %q",
			old.fsm.Logs(), successor.fsm.Logs())
	}
}

type server struct {
	*raft.Raft
	wire *wire
	disk *disk
	fsm  *raft.MockFSM
}

// disk delays the writes of entries once it stalls, until answers is closed.
type disk struct {
	*raft.InmemStore
	stalls  atomic.Bool
	answers chan struct{}
}

func (d *disk) StoreLogs(entries []*raft.Log) error {
	if d.stalls.Load() {
		<-d.answers
	}
	return d.InmemStore.StoreLogs(entries)
}

// wire delays the replies to heartbeats once it holds. Each one waits for deliver.
type wire struct {
	*raft.InmemTransport
	holds   atomic.Bool
	held    atomic.Int32
	deliver chan struct{}
}

func (w *wire) AppendEntries(
	id raft.ServerID, to raft.ServerAddress, request *raft.AppendEntriesRequest, reply *raft.AppendEntriesResponse,
) error {
	err := w.InmemTransport.AppendEntries(id, to, request, reply)
	isHeartbeat := request.PrevLogEntry == 0 && len(request.Entries) == 0
	if err == nil && isHeartbeat && w.holds.Load() {
		w.held.Add(1)
		<-w.deliver
	}
	return err
}

func startCluster(t *testing.T) []*server {
	var voters raft.Configuration
	var servers []*server
	for _, name := range []string{"S1", "S2", "S3"} {
		address, transport := raft.NewInmemTransport(raft.ServerAddress(name))
		voters.Servers = append(voters.Servers, raft.Server{ID: raft.ServerID(name), Address: address})
		servers = append(servers, &server{
			wire: &wire{InmemTransport: transport, deliver: make(chan struct{})},
			disk: &disk{InmemStore: raft.NewInmemStore(), answers: make(chan struct{})},
			fsm:  &raft.MockFSM{},
		})
	}

	for index, s := range servers {
		for _, peer := range servers {
			s.wire.Connect(peer.wire.LocalAddr(), peer.wire.InmemTransport)
		}
		config := raft.DefaultConfig()
		config.LocalID = voters.Servers[index].ID
		config.LogOutput = io.Discard

		node, err := raft.NewRaft(config, s.fsm, s.disk, s.disk, raft.NewInmemSnapshotStore(), s.wire)
		if err != nil {
			t.Fatal(err)
		}
		s.Raft = node
		t.Cleanup(func() { mustSucceed(t, node.Shutdown()) })
		mustSucceed(t, node.BootstrapCluster(voters))
	}
	return servers
}

func waitForLeader(servers []*server, except *server) *server {
	for {
		for _, s := range servers {
			if s != except && s.State() == raft.Leader {
				return s
			}
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func mustSucceed(t *testing.T, future raft.Future) {
	t.Helper()
	if err := future.Error(); err != nil {
		t.Fatal(err)
	}
}

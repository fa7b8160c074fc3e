// A single voter of dragonboat sends an entry as committed before it saves the entry. A non-voting
// replica applies and acknowledges it, so a kill of the voter loses an acknowledged write.
//
// Run `go test`. It needs no raftbox, only loopback sockets and temporary folders. The test named
// TestBug fails while the library has the bug, and those named TestControl pass.
package commit

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/logger"
	"github.com/lni/dragonboat/v4/plugin/tan"
	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/lni/dragonboat/v4/statemachine"
)

const (
	shardID        = 1
	founderID      = 1
	joinerID       = 2
	requestTimeout = 3 * time.Second
	retryTimeout   = 30 * time.Second
	// The store of S1 stalls at this command, and prints it.
	stalledCommand = "stalled"
	// This environment variable makes the test binary run S1. It holds the setup as JSON.
	setupVariable = "FOUNDER_SETUP"
)

type server struct {
	ID              uint64
	Folder, Address string
	NonVoting       bool
}

type setup struct {
	S1, S2 server
	// The store of S1 stalls after it has saved the entry, instead of before.
	SaveFirst bool
}

func TestBugSingleVoter(t *testing.T) {
	checkKill(t, newSetup(t))
}

// With two voters, S1 commits nothing while its store stalls.
func TestControlTwoVoters(t *testing.T) {
	s := newSetup(t)
	s.S2.NonVoting = false
	checkKill(t, s)
}

// The kill does no harm if it comes after the save.
func TestControlKillAfterSave(t *testing.T) {
	s := newSetup(t)
	s.SaveFirst = true
	checkKill(t, s)
}

// checkKill writes through S2, and kills S1 while its store stalls at that write. After its
// restart, S1 must have each acknowledged write, and must agree with S2.
func checkKill(t *testing.T, s setup) {
	s2 := startServer(s.S2, tan.Factory)
	defer s2.Close()
	child, childOutput := spawnFounder(t, s)

	// The read succeeds once S2 has joined and caught up.
	readCommands(s2)
	must(write(s2, "first"))

	acknowledged := write(s2, stalledCommand) == nil
	if !childOutput.Scan() || childOutput.Text() != stalledCommand {
		t.Fatal("the store of S1 did not stall")
	}
	kill(child)

	s1 := startServer(s.S1, tan.Factory)
	defer s1.Close()
	recovered := readCommands(s1)
	if acknowledged && !slices.Contains(recovered, stalledCommand) {
		t.Errorf("S1 lost the acknowledged write %q", stalledCommand)
	}

	// S2 may never catch up, so the test reads its local state. One list must begin with the other.
	must(write(s1, "last"))
	onS1 := readCommands(s1)
	state, err := s2.StaleRead(shardID, nil)
	must(err)
	onS2 := state.([]string)
	if shared := min(len(onS1), len(onS2)); !slices.Equal(onS1[:shared], onS2[:shared]) {
		t.Errorf("the replicas diverge: S1 applied %q, and S2 applied %q", onS1, onS2)
	}
}

func newSetup(t *testing.T) setup {
	var addresses [2]string
	for i := range addresses {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		must(err)
		// The first listener stays open, so that the second gets another port.
		defer listener.Close()
		addresses[i] = listener.Addr().String()
	}
	return setup{
		S1: server{ID: founderID, Folder: t.TempDir(), Address: addresses[0]},
		S2: server{ID: joinerID, Folder: t.TempDir(), Address: addresses[1], NonVoting: true},
	}
}

// spawnFounder runs S1 in a child process, so that the test can kill it.
func spawnFounder(t *testing.T, s setup) (*exec.Cmd, *bufio.Scanner) {
	encoded, err := json.Marshal(s)
	must(err)
	child := exec.Command(os.Args[0])
	child.Env = append(os.Environ(), setupVariable+"="+string(encoded))
	child.Stderr = os.Stderr
	output, err := child.StdoutPipe()
	must(err)
	must(child.Start())
	t.Cleanup(func() { kill(child) })
	return child, bufio.NewScanner(output)
}

// kill ignores errors: the child may have ended already, and Wait reports the signal as an error.
func kill(child *exec.Cmd) {
	_ = child.Process.Kill()
	_ = child.Wait()
}

func TestMain(m *testing.M) {
	for _, name := range []string{"config", "dragonboat", "logdb", "raft", "rsm", "tan", "transport"} {
		logger.GetLogger(name).SetLevel(logger.CRITICAL)
	}
	if encoded, isChild := os.LookupEnv(setupVariable); isChild {
		var s setup
		must(json.Unmarshal([]byte(encoded), &s))
		runFounder(s)
		return
	}
	m.Run()
}

// runFounder starts S1 as the only voter, adds S2, and waits for the kill.
func runFounder(s setup) {
	s1 := startServer(s.S1, stallingFactory{tan.Factory, s.SaveFirst})
	add := s1.SyncRequestAddReplica
	if s.S2.NonVoting {
		add = s1.SyncRequestAddNonVoting
	}
	retry(func(ctx context.Context) error { return add(ctx, shardID, s.S2.ID, s.S2.Address, 0) })
	time.Sleep(2 * retryTimeout)
}

func startServer(s server, store config.LogDBFactory) *dragonboat.NodeHost {
	host, err := dragonboat.NewNodeHost(config.NodeHostConfig{
		NodeHostDir:    s.Folder,
		RaftAddress:    s.Address,
		RTTMillisecond: 50,
		Expert:         config.ExpertConfig{LogDBFactory: store, LogDB: config.GetTinyMemLogDBConfig()},
	})
	must(err)

	joins := s.ID != founderID
	founders := map[uint64]string{}
	if !joins {
		founders[s.ID] = s.Address
	}
	newList := func(_, _ uint64) statemachine.IStateMachine { return &commandList{} }
	must(host.StartReplica(founders, joins, newList, config.Config{
		ShardID: shardID, ReplicaID: s.ID, IsNonVoting: s.NonVoting, HeartbeatRTT: 1, ElectionRTT: 20,
	}))
	return host
}

func write(host *dragonboat.NodeHost, command string) error {
	return withTimeout(func(ctx context.Context) error {
		_, err := host.SyncPropose(ctx, host.GetNoOPSession(shardID), []byte(command))
		return err
	})
}

// readCommands retries a linearizable read, so it also waits for a leader.
func readCommands(host *dragonboat.NodeHost) []string {
	var state any
	retry(func(ctx context.Context) (err error) {
		state, err = host.SyncRead(ctx, shardID, nil)
		return err
	})
	return state.([]string)
}

func retry(request func(context.Context) error) {
	deadline := time.Now().Add(retryTimeout)
	err := withTimeout(request)
	for err != nil && time.Now().Before(deadline) {
		time.Sleep(50 * time.Millisecond)
		err = withTimeout(request)
	}
	must(err)
}

func withTimeout(request func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	return request(ctx)
}

// must panics, because the child process has no testing.T.
func must(err error) {
	if err != nil {
		panic(err)
	}
}

type stallingFactory struct {
	config.LogDBFactory
	saveFirst bool
}

func (f stallingFactory) Create(
	host config.NodeHostConfig, callback config.LogDBCallback, folders, walFolders []string,
) (raftio.ILogDB, error) {
	store, err := f.LogDBFactory.Create(host, callback, folders, walFolders)
	return stallingStore{store, f.saveFirst}, err
}

// stallingStore acts like a disk that hangs at stalledCommand. It never reports a false success.
type stallingStore struct {
	raftio.ILogDB
	saveFirst bool
}

func (s stallingStore) SaveRaftState(updates []raftpb.Update, workerID uint64) error {
	if !slices.ContainsFunc(updates, hasStalledCommand) {
		return s.ILogDB.SaveRaftState(updates, workerID)
	}
	if s.saveFirst {
		must(s.ILogDB.SaveRaftState(updates, workerID))
	}
	fmt.Println(stalledCommand)
	select {}
}

func hasStalledCommand(update raftpb.Update) bool {
	return slices.ContainsFunc(update.EntriesToSave, func(entry raftpb.Entry) bool {
		// dragonboat puts a header before each command.
		return bytes.HasSuffix(entry.Cmd, []byte(stalledCommand))
	})
}

// commandList is a state machine that records its commands. The tests take no snapshots.
type commandList struct{ commands []string }

func (l *commandList) Update(entry statemachine.Entry) (statemachine.Result, error) {
	l.commands = append(l.commands, string(entry.Cmd))
	return statemachine.Result{}, nil
}

func (l *commandList) Lookup(any) (any, error) { return slices.Clone(l.commands), nil }
func (*commandList) Close() error              { return nil }

func (*commandList) SaveSnapshot(io.Writer, statemachine.ISnapshotFileCollection, <-chan struct{}) error {
	return errors.ErrUnsupported
}

func (*commandList) RecoverFromSnapshot(io.Reader, []statemachine.SnapshotFile, <-chan struct{}) error {
	return errors.ErrUnsupported
}

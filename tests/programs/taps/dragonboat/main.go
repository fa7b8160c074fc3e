// This server tests the tap of dragonboat. Each switch selects one legal use of the library, or one bug.
// It needs no client, because the leader proposes commands itself.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/tools"
)

const (
	dataFolder   = "/tmp/raft"
	exportFolder = "/tmp/export"
	tick         = 20 * time.Millisecond
	timeout      = 200 * time.Millisecond
)

var id = flag.Uint64("id", 1, "the number of this server, from 1 to 3")

// The legal uses.
var (
	usePreVote        = newSwitch("pre-vote")        // Elections use PreVote and CheckQuorum.
	useWitness        = newSwitch("witness")         // S3 joins as a witness.
	useNonVoting      = newSwitch("non-voting")      // S3 joins without a vote.
	usePromote        = newSwitch("promote")         // The leader promotes non-voting replicas.
	useGrow           = newSwitch("grow")            // S1 is the only founder.
	useWithoutS2      = newSwitch("without-s2")      // The leader never adds S2.
	useShrink         = newSwitch("shrink")          // Leaders remove themselves until one voter is left.
	useOnDisk         = newSwitch("on-disk")         // The state machine has its own file.
	useShards         = newSwitch("shards")          // Two shards have the same replica IDs.
	useQuiesce        = newSwitch("quiesce")         // The leader pauses until the shard stops its heartbeats.
	useTransfer       = newSwitch("transfer")        // Leaders hand over to the next server.
	useSnapshots      = newSwitch("snapshots")       // Logs are short, so a lagging replica needs a snapshot.
	useCompression    = newSwitch("compression")     // Snappy compresses entries and snapshots.
	useSessions       = newSwitch("sessions")        // The leader also proposes commands in client sessions.
	useTan            = newSwitch("tan")             // Tan stores the log, instead of pebble.
	useRestartReplica = newSwitch("restart-replica") // The process stops and starts its replicas.
	useRestartHost    = newSwitch("restart-host")    // The process closes and opens its NodeHost.
	useImport         = newSwitch("import")          // A restart imports a backup, with this server as the only member.
)

// The bugs. storage.go has more.
var (
	bugFoundAlone = newSwitch("bug-found-alone") // Each server founds the shard as its only member.
	bugErase      = newSwitch("bug-erase")       // A member erases its data before it opens its NodeHost.
)

func main() {
	parseFlags()
	if *useImport {
		importBackup()
	}
	for {
		if *bugErase {
			check(os.RemoveAll(dataFolder))
		}
		host, err := dragonboat.NewNodeHost(hostConfig())
		check(err)
		runReplicas(host)
		for *useRestartReplica {
			runReplicas(host)
		}
		host.Close()
	}
}

func address(replica uint64) string {
	return fmt.Sprintf("10.0.0.%d:7000", replica)
}

func hostConfig() config.NodeHostConfig {
	// The defaults suit thousands of shards. With little memory and few workers, a run is cheaper.
	expert := config.ExpertConfig{
		LogDB:  config.GetTinyMemLogDBConfig(),
		Engine: config.EngineConfig{ExecShards: 1, CommitShards: 1, ApplyShards: 1, SnapshotShards: 1, CloseShards: 1},
	}
	expert.LogDB.Shards = 1
	expert.LogDB.KVWriteBufferSize = 256 << 10
	selectStorage(&expert)
	return config.NodeHostConfig{
		NodeHostDir:    dataFolder,
		RaftAddress:    address(*id),
		RTTMillisecond: uint64(tick.Milliseconds()),
		Expert:         expert,
	}
}

func replicaConfig(shard uint64) config.Config {
	replica := config.Config{
		ShardID:      shard,
		ReplicaID:    *id,
		HeartbeatRTT: 1,
		ElectionRTT:  6,
		PreVote:      *usePreVote,
		CheckQuorum:  *usePreVote,
		Quiesce:      *useQuiesce,
		IsWitness:    *useWitness && *id == 3,
		IsNonVoting:  *useNonVoting && *id == 3,
	}
	if *useSnapshots && !replica.IsWitness {
		replica.SnapshotEntries = 5
		replica.CompactionOverhead = 1
	}
	if *useCompression {
		replica.EntryCompressionType = config.Snappy
		replica.SnapshotCompressionType = config.Snappy
	}
	return replica
}

func founders() map[uint64]string {
	switch {
	case *bugFoundAlone:
		return map[uint64]string{*id: address(*id)}
	case *useGrow:
		return map[uint64]string{1: address(1)}
	case *useWitness || *useNonVoting:
		return map[uint64]string{1: address(1), 2: address(2)}
	default:
		return map[uint64]string{1: address(1), 2: address(2), 3: address(3)}
	}
}

func startReplica(host *dragonboat.NodeHost, shard uint64) error {
	members := founders()
	joins := members[*id] == ""
	if joins || *useImport && host.HasNodeInfo(shard, *id) {
		members = nil
	}
	if *useOnDisk {
		return host.StartOnDiskReplica(members, joins, newDiskMachine, replicaConfig(shard))
	}
	return host.StartReplica(members, joins, newEmptyMachine, replicaConfig(shard))
}

// runReplicas returns only if a switch asks for restarts within the process.
func runReplicas(host *dragonboat.NodeHost) {
	shards := []uint64{1}
	if *useShards {
		shards = append(shards, 2)
	}
	for _, shard := range shards {
		// The engine unloads a stopped replica in the background.
		err := startReplica(host, shard)
		for errors.Is(err, dragonboat.ErrShardAlreadyExist) {
			time.Sleep(tick)
			err = startReplica(host, shard)
		}
		check(err)
	}

	// Each server restarts at another time.
	restarts := *useRestartReplica || *useRestartHost
	lastRound := 20 + 6*int(*id)
	for round := 1; !restarts || round <= lastRound; round++ {
		time.Sleep(2 * tick)
		for _, shard := range shards {
			if leader, _, isKnown, _ := host.GetLeaderID(shard); isKnown && leader == *id {
				lead(host, shard, round)
			}
		}
		if *useImport && round == 25 {
			exportBackup(host)
		}
	}

	for _, shard := range shards {
		check(host.StopReplica(shard, *id))
	}
}

func exportBackup(host *dragonboat.NodeHost) {
	check(os.MkdirAll(exportFolder, 0o700))
	_, err := host.RequestSnapshot(1, dragonboat.SnapshotOption{Exported: true, ExportPath: exportFolder}, timeout)
	check(err)
}

// importBackup repairs a shard that has lost its quorum. The shard loses all entries after the backup.
func importBackup() {
	backups, err := filepath.Glob(exportFolder + "/snapshot-*")
	check(err)
	if len(backups) > 0 {
		check(tools.ImportSnapshot(hostConfig(), backups[0], map[uint64]string{*id: address(*id)}, *id))
	}
}

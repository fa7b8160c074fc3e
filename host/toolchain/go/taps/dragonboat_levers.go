// The levers of dragonboat. They make the calls behind RequestSnapshot and RequestLeaderTransfer of a NodeHost, for each of its shards.

package dragonboat

import "strconv"

// raftboxSnapshotTicks is the time limit of a snapshot. A stalled one must not outlast it.
const raftboxSnapshotTicks = 1 << 20

// raftboxPerformsLevers runs at a tick. The node looks for such requests later in the same step.
func (n *node) raftboxPerformsLevers() {
	for lever, ok := n.raftboxLevers.next(); ok; lever, ok = n.raftboxLevers.next() {
		switch lever.kind {
		case raftboxSnapshot, raftboxCompact:
			n.raftboxTakesSnapshot(lever)
		case raftboxTransfer:
			successor, err := strconv.ParseUint(lever.successor, 10, 64)
			if err == nil && n.isLeader() && n.requestLeaderTransfer(successor) == nil {
				lever.performed()
			}
		}
	}
}

func (n *node) raftboxTakesSnapshot(lever raftboxLever) {
	var option SnapshotOption
	if lever.kind == raftboxCompact {
		option = SnapshotOption{OverrideCompactionOverhead: true, CompactionOverhead: 1}
	}
	request, err := n.requestSnapshot(option, raftboxSnapshotTicks)
	if err != nil {
		return
	}
	go func() {
		if result := <-request.CompletedC; result.Completed() {
			lever.performed()
		}
	}()
}

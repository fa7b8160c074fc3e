package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/lni/dragonboat/v4"
)

// lead sends the leader's requests of one round. Faults can make any request fail, and a later round tries again.
func lead(host *dragonboat.NodeHost, shard uint64, round int) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()

	command := fmt.Append(nil, shard, *id, round)
	_, err := host.Propose(host.GetNoOPSession(shard), command, timeout)
	logFailure(err)

	if round%4 == 0 && (*useGrow || *useShrink || *useWitness || *useNonVoting) {
		logFailure(changeMembers(ctx, host, shard))
	}
	if round%4 == 0 && *useSessions {
		logFailure(proposeInSession(ctx, host, shard, command))
	}
	if round%8 == 0 && *useTransfer {
		logFailure(host.RequestLeaderTransfer(shard, *id%3+1))
	}
	if round%10 == 0 && *useQuiesce {
		// A shard becomes quiet after 20 election timeouts without a request.
		time.Sleep(3 * time.Second)
	}
}

func logFailure(err error) {
	if err != nil {
		log.Print("a request failed: ", err)
	}
}

// changeMembers makes the next change that the switches ask for, if one is left.
func changeMembers(ctx context.Context, host *dragonboat.NodeHost, shard uint64) error {
	members, err := host.SyncGetShardMembership(ctx, shard)
	if err != nil {
		return err
	}
	if *useShrink {
		if len(members.Nodes) == 1 {
			return nil
		}
		return host.SyncRequestDeleteReplica(ctx, shard, *id, 0)
	}

	switch {
	case members.Nodes[2] == "" && !*useWithoutS2:
		return host.SyncRequestAddReplica(ctx, shard, 2, address(2), 0)
	case members.Nodes[3] != "" || members.Witnesses[3] != "":
		return nil
	case *useWitness:
		return host.SyncRequestAddWitness(ctx, shard, 3, address(3), 0)
	case *useNonVoting && members.NonVotings[3] == "":
		return host.SyncRequestAddNonVoting(ctx, shard, 3, address(3), 0)
	case *useNonVoting && !*usePromote:
		return nil
	default:
		return host.SyncRequestAddReplica(ctx, shard, 3, address(3), 0)
	}
}

func proposeInSession(ctx context.Context, host *dragonboat.NodeHost, shard uint64, command []byte) error {
	session, err := host.SyncGetSession(ctx, shard)
	if err != nil {
		return err
	}
	if _, err := host.SyncPropose(ctx, session, command); err != nil {
		return err
	}
	session.ProposalCompleted()
	return host.SyncCloseSession(ctx, session)
}

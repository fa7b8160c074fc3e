package main

import (
	"time"
	_ "unsafe" // for go:linkname
)

// NATS has no options for the timeouts of Raft. Its own tests set these variables too.

//go:linkname heartbeat github.com/nats-io/nats-server/v2/server.hbInterval
var heartbeat time.Duration

//go:linkname minElection github.com/nats-io/nats-server/v2/server.minElectionTimeout
var minElection time.Duration

//go:linkname maxElection github.com/nats-io/nats-server/v2/server.maxElectionTimeout
var maxElection time.Duration

//go:linkname lostQuorum github.com/nats-io/nats-server/v2/server.lostQuorumInterval
var lostQuorum time.Duration

//go:linkname lostQuorumCheck github.com/nats-io/nats-server/v2/server.lostQuorumCheck
var lostQuorumCheck time.Duration

// shortenTimeouts gives each second of a run more elections. The ratios between the timeouts stay.
func shortenTimeouts() {
	for _, timeout := range []*time.Duration{&heartbeat, &minElection, &maxElection, &lostQuorum, &lostQuorumCheck} {
		*timeout /= 8
	}
}

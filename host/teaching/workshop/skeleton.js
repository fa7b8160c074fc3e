// Raft, as in figure 2 of the paper. Each server runs its own copy.
// It gets: me, peers, settings, send(to, message), persist(), apply(index),
// timers and console.log. You can add your own fields to the four messages:
//
//   { type: "RequestVote", term, lastLogIndex, lastLogTerm }
//   { type: "RequestVoteReply", term, voteGranted }
//   { type: "AppendEntries", term, prevLogIndex, prevLogTerm, entries,
//     leaderCommit }
//   { type: "AppendEntriesReply", term, success, matchIndex }
//
// The paper's reply has no matchIndex. After a success, it is
// prevLogIndex + entries.length of the request.

// ---- State. raftbox watches the five `var`s, so keep their names.

// On disk after persist(), and back after a crash.
var currentTerm = 0;
var votedFor = null;
var log = [{ term: 0, command: null }]; // The first real entry has index 1.

// Lost in a crash, like all variables that you add.
var role = "follower"; // Or "candidate", or "leader".
var commitIndex = 0;

// ---- raftbox calls these three functions.

// The server has started, or has restarted after a crash.
function onStart() {
  // Stage 1: start the election timer.
}

// The server `from` has sent the message `m`.
function onMessage(from, m) {
  // Stage 1: a later term in any message makes this server a follower.

  if (m.type === "RequestVote") onRequestVote(from, m);
  if (m.type === "RequestVoteReply") onRequestVoteReply(from, m);
  if (m.type === "AppendEntries") onAppendEntries(from, m);
  if (m.type === "AppendEntriesReply") onAppendEntriesReply(from, m);
}

// A client has sent a command, a string. Only a leader gets commands.
function onCommand(command) {
  // Stage 4: append it to the log.
}

// ---- Elections (5.2)

function startElection() {
  // Stage 1: become a candidate, and ask for votes.
}

function onRequestVote(from, m) {
  // Stage 1: grant or deny the vote.
}

function onRequestVoteReply(from, m) {
  // Stage 1: count the vote.
}

// ---- Replication (5.3)

function onAppendEntries(from, m) {
  // Stage 2: follow the leader, and reply.
}

function onAppendEntriesReply(from, m) {
  // Stage 4: record how much of the log this follower has.
}

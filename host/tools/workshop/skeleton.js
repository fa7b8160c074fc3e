// Raft, as in figure 2 of the paper. Each server runs its own copy of this file. It gets:
//
//   me, peers           the number of this server, and an array with those of the others
//   settings            electionMin, electionMax and heartbeat in ms; batch, a good number of entries for one message
//   send(to, message)   the message can get lost, arrive late, or arrive twice
//   persist()           saves currentTerm, votedFor and log, and returns when they are on disk
//   apply(index)        executes the command of log[index], and answers its client
//   setTimeout, clearTimeout, setInterval, clearInterval, Math.random, Date.now, console.log
//
// There are four messages. You can add your own fields to them.
//
//   { type: "RequestVote", term, lastLogIndex, lastLogTerm }
//   { type: "RequestVoteReply", term, voteGranted }
//   { type: "AppendEntries", term, prevLogIndex, prevLogTerm, entries, leaderCommit }
//   { type: "AppendEntriesReply", term, success, matchIndex }
//
// A reply does not say which request it answers. So a successful AppendEntriesReply has a field
// that the paper lacks: matchIndex, which is prevLogIndex + entries.length of its request.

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
  // Stage 1: a later term in any message makes this server a follower in that term.

  if (m.type === "RequestVote") onRequestVote(from, m);
  if (m.type === "RequestVoteReply") onRequestVoteReply(from, m);
  if (m.type === "AppendEntries") onAppendEntries(from, m);
  if (m.type === "AppendEntriesReply") onAppendEntriesReply(from, m);
}

// A client has sent a command, which is a string. Only a leader gets commands.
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

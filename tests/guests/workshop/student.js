// A Raft that has only the code which the tasks up to STAGE ask for. Its style differs from that of raft.js:
// entries travel only with heartbeats, a message has all missing entries, and nextIndex goes back by one.
const STAGE = 10;

var currentTerm = 0;
var votedFor = null;
var log = [{ term: 0, command: null }];
var role = "follower";
var commitIndex = 0;
let lastApplied = 0;
let voters = [];
let electionTimer;
let heartbeatTimer;
const nextIndex = {};
const matchIndex = {};

const isMajority = (count) => 2 * count > peers.length + 1;

function onStart() {
  restartTimer();
}

function restartTimer() {
  const timeout = settings.electionMin + Math.random() * (settings.electionMax - settings.electionMin);
  clearTimeout(electionTimer);
  electionTimer = setTimeout(campaign, timeout);
}

function campaign() {
  currentTerm++;
  role = "candidate";
  votedFor = me;
  voters = [me];
  persist();
  restartTimer();
  const request = { type: "RequestVote", term: currentTerm, lastLogIndex: log.length - 1, lastLogTerm: log.at(-1).term };
  peers.forEach((peer) => send(peer, request));
}

function onMessage(from, m) {
  if (m.term > currentTerm) {
    if (STAGE >= 3 && role === "leader") {
      clearInterval(heartbeatTimer);
      restartTimer();
    }
    currentTerm = m.term;
    votedFor = null;
    role = "follower";
    persist();
  }
  if (STAGE >= 8 && m.type.endsWith("Reply") && m.term < currentTerm) return;
  handlers[m.type](from, m);
}

const handlers = {
  RequestVote(from, m) {
    const lead = m.lastLogTerm - log.at(-1).term || m.lastLogIndex - (log.length - 1);
    const voteGranted = m.term === currentTerm && (votedFor ?? from) === from && (STAGE < 7 || lead >= 0);
    if (voteGranted) {
      votedFor = from;
      persist();
      restartTimer();
    }
    send(from, { type: "RequestVoteReply", term: currentTerm, voteGranted });
  },

  RequestVoteReply(from, m) {
    if (role !== "candidate" || !m.voteGranted || (STAGE >= 8 && voters.includes(from))) return;
    voters.push(from);
    if (!isMajority(voters.length)) return;
    role = "leader";
    if (STAGE < 2) return;

    for (const peer of peers) {
      nextIndex[peer] = log.length;
      matchIndex[peer] = 0;
    }
    clearTimeout(electionTimer);
    heartbeatTimer = setInterval(() => peers.forEach(replicate), settings.heartbeat);
    peers.forEach(replicate);
  },

  AppendEntries(from, m) {
    const last = m.prevLogIndex + m.entries.length;
    const reply = (success) => send(from, { type: "AppendEntriesReply", term: currentTerm, success, matchIndex: last });
    if (STAGE >= 3 && m.term < currentTerm) return reply(false);
    role = "follower";
    restartTimer();
    if (STAGE >= 6 && log[m.prevLogIndex]?.term !== m.prevLogTerm) return reply(false);

    m.entries.forEach((entry, offset) => {
      const index = m.prevLogIndex + 1 + offset;
      if (STAGE >= 6 && log[index] && log[index].term !== entry.term) log.splice(index);
      if (index >= log.length) log.push(entry);
    });
    persist();
    commit(Math.min(m.leaderCommit, last));
    reply(true);
  },

  AppendEntriesReply(from, m) {
    if (STAGE < 4 || role !== "leader") return;
    if (m.success) {
      matchIndex[from] = STAGE >= 8 ? Math.max(matchIndex[from], m.matchIndex) : m.matchIndex;
      nextIndex[from] = matchIndex[from] + 1;
      const copies = 1 + peers.filter((peer) => matchIndex[peer] >= m.matchIndex).length;
      if (isMajority(copies) && (STAGE < 9 || log[m.matchIndex].term === currentTerm)) commit(m.matchIndex);
    } else if (STAGE >= 6 && nextIndex[from] > matchIndex[from] + 1) {
      nextIndex[from]--;
      if (STAGE >= 10) replicate(from);
    }
  },
};

function onCommand(command) {
  if (STAGE < 4) return;
  log.push({ term: currentTerm, command });
  persist();
}

function replicate(peer) {
  const prevLogIndex = nextIndex[peer] - 1;
  const prevLogTerm = log[prevLogIndex].term;
  const entries = log.slice(nextIndex[peer]);
  send(peer, { type: "AppendEntries", term: currentTerm, prevLogIndex, prevLogTerm, entries, leaderCommit: commitIndex });
}

function commit(index) {
  if (STAGE < 5 || index <= commitIndex) return;
  commitIndex = index;
  while (lastApplied < commitIndex) apply(++lastApplied);
}

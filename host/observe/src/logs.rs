//! The state of Raft servers, as their logs report it: a real server writes no notes.
//!
//! A rule is a text that occurs in a line. It can contain `{term}`, `{index}`, `{node}`, `{group}`, and `*` for any text. The
//! rules of well-known servers are built in, and a cluster file can add its own. Rules see a line without its colours. They see a line
//! of JSON or logfmt also as `name=value name=value`. If the [facts](crate::facts) of a server have its roles, they take the place of its lines.

mod built_in;
#[doc(hidden)]
pub mod progress;
mod rule;

use crate::facts::{Change, RaftFact};
use crate::log_line::LogLine;
use raftbox_abi::note::Role;
use raftbox_event::sorted::Map;
use raftbox_event::{Cause, Effect, Event, NodeId, Operation, node_index};
use rule::find;
pub use rule::has_unreadable_value;

/// The meaning of a rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Meaning {
    /// The server has this role now. The `{node}` of a follower is its leader.
    Role(Role),
    /// It votes for `{node}`.
    Vote,
    /// It has committed the entries up to `{index}`.
    Commit,
}

const LEADER: Meaning = Meaning::Role(Role::Leader);
const FOLLOWER: Meaning = Meaning::Role(Role::Follower);
const CANDIDATE: Meaning = Meaning::Role(Role::Candidate);

/// The keys of rules in a cluster file.
pub const KEYS: [(&str, Meaning); 5] = [
    // The server becomes the leader. Election Safety needs its `{term}`.
    ("leader", LEADER),
    // The server becomes a follower of `{node}`. This needs the rule `leader`.
    ("follower", FOLLOWER),
    // The server starts an election. This needs the rule `leader`.
    ("candidate", CANDIDATE),
    // The server votes for `{node}`.
    ("vote", Meaning::Vote),
    // The server has committed the entries up to `{index}`.
    ("commit", Meaning::Commit),
];

/// The state of a server since its start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Server {
    /// Its role.
    pub role: Option<Role>,
    /// Its term, or 0 if that is unknown.
    pub term: u64,
    /// Its leader.
    pub leader: Option<NodeId>,
    /// The server that it voted for in this term.
    pub vote: Option<NodeId>,
    /// Its commit index.
    pub commit: u64,
}

/// A line that matches a rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reported {
    /// The server that printed it.
    pub node: NodeId,
    /// The meaning of the rule.
    pub meaning: Meaning,
    /// The state of the server after the line.
    pub server: Server,
    /// Whether the line changed this state.
    pub is_new: bool,
    /// Whether the server claims to be the only leader of the term in its [group](Logs::group). A line may not name its group, and
    /// openraft allows several leaders in a term.
    pub is_only: bool,
}

/// The way in which the line of a leader names its Raft group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Naming {
    /// A rule of the cluster file names it, or says that there is one.
    Rule,
    /// The name of a well-known logger does.
    Logger,
    /// It does not.
    Unknown,
}

/// The log of one machine.
#[derive(Clone, Debug, Default)]
struct Log {
    /// Its `{node}`, if the operator has put it on the machine.
    number: Option<NodeId>,
    /// The state in each group. Lines that name no group have the group "".
    groups: Map<String, Server>,
    /// The group of its last line.
    group: String,
    /// How that line names its group, if the line says that the server leads a term.
    naming: Option<Naming>,
    /// The name that the server uses for itself.
    name: String,
    /// The number of groups that it has started since its boot.
    starts: u32,
    /// The number of Raft nodes that have started with a fact since its boot, and whether the group of one is unknown.
    nodes: u32,
    has_unknown_group: bool,
    /// Whether those facts have roles.
    has_roles: bool,
    /// Another name for the server in votes, such as its address.
    alias: String,
}

impl Log {
    /// Whether its state comes from facts. With several Raft nodes that needs their groups, or the facts cannot be matched across servers.
    fn follows_facts(&self) -> bool {
        self.has_roles && (self.nodes == 1 || !self.has_unknown_group)
    }
}

/// Follows the logs of all servers.
#[derive(Clone, Debug, Default)]
pub struct Logs {
    /// The rules of the cluster file, each with whether a line has matched it.
    own_rules: Vec<(String, Meaning, bool)>,
    has_only_own_rules: bool,
    /// Its rules for lines that have only a term.
    term_rules: Vec<String>,
    servers: Vec<Log>,
    /// Whether a server has started a second group in one boot.
    has_started_several: bool,
}

impl Logs {
    /// Creates the state before the first line of `nodes` servers.
    #[must_use]
    pub fn new(nodes: NodeId, own_rules: Vec<(String, Meaning)>) -> Self {
        let own_rules = own_rules.into_iter().map(|(rule, meaning)| (rule, meaning, false)).collect();
        Self { own_rules, servers: vec![Log::default(); nodes as usize], ..Self::default() }
    }

    /// Switches the built-in rules on or off.
    #[must_use]
    pub fn with_built_in_rules(self, are_on: bool) -> Self {
        Self { has_only_own_rules: !are_on, ..self }
    }

    /// Adds the rules with the key `term`.
    #[doc(hidden)]
    #[must_use]
    pub fn with_term_rules(self, term_rules: Vec<String>) -> Self {
        Self { term_rules, ..self }
    }

    /// Returns the term in a line that matches such a rule.
    #[doc(hidden)]
    #[must_use]
    pub fn term_in(&self, line: &[u8]) -> Option<u64> {
        self.term_rules.first()?;
        let line = String::from_utf8_lossy(line);
        let line = LogLine::new(&line);
        self.term_rules.iter().find_map(|rule| line.forms().find_map(|form| find(rule, form))?.term)
    }

    /// Returns the keys of the cluster file's rules that no line has matched.
    pub fn unmatched(&self) -> impl Iterator<Item = &'static str> {
        let matches = |meaning| self.own_rules.iter().filter(move |(_, own, _)| *own == meaning).map(|(.., has)| *has);
        KEYS.into_iter().filter(move |(_, meaning)| matches(*meaning).max() == Some(false)).map(|(key, _)| key)
    }

    /// Returns each rule of the cluster file with its key, and whether a line has matched it.
    #[doc(hidden)]
    pub fn matches(&self) -> impl Iterator<Item = (&'static str, &str, bool)> {
        let key = |meaning| KEYS.into_iter().find(|(_, known)| *known == meaning).map(|(key, _)| key);
        self.own_rules.iter().filter_map(move |(rule, meaning, has)| Some((key(*meaning)?, rule.as_str(), *has)))
    }

    /// Returns the Raft group of the last line of a server that matched a rule. It is "" if the line names none.
    #[must_use]
    pub fn group(&self, node: NodeId) -> &str {
        self.servers.get(node_index(node)).map_or("", |log| &log.group)
    }

    /// Returns the way in which that line names its group, if it says that the server leads a term.
    #[doc(hidden)]
    #[must_use]
    pub fn naming(&self, node: NodeId) -> Option<Naming> {
        self.servers.get(node_index(node))?.naming
    }

    /// Returns the number of servers whose lines name a group.
    #[doc(hidden)]
    #[must_use]
    pub fn servers_in(&self, group: &str) -> usize {
        self.servers.iter().filter(|log| log.groups.contains_key(group)).count()
    }

    /// Whether any server runs several groups.
    #[doc(hidden)]
    #[must_use]
    pub fn has_several_groups(&self) -> bool {
        self.has_started_several || self.servers.iter().any(|log| log.groups.len() > 1)
    }

    /// Whether the cluster file has a rule for leaders.
    #[must_use]
    pub fn has_leader_rule(&self) -> bool {
        self.own_rules.iter().any(|(_, meaning, _)| *meaning == LEADER)
    }

    /// Whether a running server reports that it leads any group.
    #[must_use]
    pub fn has_leader(&self) -> bool {
        self.leaders().next().is_some()
    }

    /// Returns the running servers that report that they lead a group.
    #[doc(hidden)]
    pub fn leaders(&self) -> impl Iterator<Item = NodeId> {
        let leads = |log: &Log| log.groups.values().any(|server| server.role == Some(Role::Leader));
        (1..).zip(&self.servers).filter_map(move |(node, log)| leads(log).then_some(node))
    }

    /// Returns the groups in which a running server has a role.
    #[doc(hidden)]
    pub fn groups_with(&self, role: Role) -> impl Iterator<Item = &str> {
        let groups = self.servers.iter().flat_map(|log| log.groups.iter());
        groups.filter(move |(_, server)| server.role == Some(role)).map(|(group, _)| group.as_str())
    }

    /// Returns the rules of the cluster file.
    #[doc(hidden)]
    pub fn own_rules(&self) -> impl Iterator<Item = &str> {
        self.own_rules.iter().map(|(rule, ..)| rule.as_str())
    }

    /// Returns the server with this name or alias. Otherwise the number at the end counts, as in `2`, `s2` and `10.0.0.2`.
    fn named(&self, name: &str) -> Option<NodeId> {
        let number = name.rsplit(|letter: char| !letter.is_ascii_digit()).next()?.parse::<NodeId>().ok();
        let has_it = |(node, log): &(NodeId, &Log)| number == Some(log.number.unwrap_or(*node));
        let number = (1..).zip(&self.servers).find(has_it).map(|(node, _)| node);
        (1..)
            .zip(&self.servers)
            .find(|(_, log)| !name.is_empty() && (log.name == name || log.alias == name))
            .map(|(node, _)| node)
            .or(number)
    }

    /// Processes the next event. Returns its meaning if it is a line that matches a rule.
    pub fn observe(&mut self, event: &Event<'_>) -> Option<Reported> {
        let node = event.node()?;
        let log = self.servers.get_mut(node_index(node))?;
        match event {
            Event::Effect(Effect::Printed { line, .. }) => return self.read(node, &String::from_utf8_lossy(line)),
            // A leader of openraft resumes its term after a restart, and does not print it again.
            Event::Cause(Cause::Boot { .. }) | Event::Effect(Effect::Exited { .. } | Effect::Trapped { .. }) => {
                log.groups.values_mut().for_each(|server| *server = Server { term: server.term, ..Server::default() });
                (log.starts, log.nodes, log.has_unknown_group, log.has_roles) = (0, 0, false, false);
            }
            _ if let Some((_, fact)) = RaftFact::of(event) => return self.take_fact(node, &fact),
            _ if let Some((_, Operation::Installs { number, .. })) = Operation::of(event) => {
                *log = Log { number: Some(number.into()), ..Log::default() };
            }
            _ => {}
        }
        None
    }

    fn take_fact(&mut self, node: NodeId, fact: &RaftFact<'_>) -> Option<Reported> {
        let other = match fact.change {
            Change::Role { leader: Some(name), .. } | Change::Vote { candidate: name, .. } => self.named(name),
            _ => None,
        };
        let log = &mut self.servers[node_index(node)];
        let followed = log.follows_facts();
        if let Change::Start(start) = fact.change {
            (log.nodes, log.name) = (log.nodes + 1, fact.node.into());
            log.has_unknown_group |= fact.group_name().is_none();
            log.has_roles |= start.is_tap;
            self.has_started_several |= log.nodes > 1;
        }
        log.has_roles |= matches!(fact.change, Change::Role { .. });
        // Lines and facts have different names for a group.
        if log.follows_facts() != followed {
            log.groups = Map::default();
        }
        if !log.follows_facts() {
            return None;
        }
        (log.group, log.naming) = (fact.group_name().unwrap_or_default().into(), None);
        let server = log.groups.or_default(log.group.clone());
        let before = *server;
        let meaning = match fact.change {
            Change::Role { role, term, alias, .. } => {
                let vote =
                    if role == Role::Candidate { Some(node) } else { server.vote.filter(|_| term == server.term) };
                let leader = if role == Role::Leader { Some(node) } else { other };
                *server = Server { role: Some(role), term, leader, vote, ..before };
                alias.into_iter().for_each(|alias| log.alias = alias.into());
                Meaning::Role(role)
            }
            Change::Vote { term, .. } if term == server.term => {
                server.vote = other;
                Meaning::Vote
            }
            Change::Commit { index } => {
                server.commit = index;
                Meaning::Commit
            }
            _ => return None,
        };
        Some(Reported { node, meaning, server: *server, is_new: *server != before, is_only: false })
    }

    fn read(&mut self, node: NodeId, line: &str) -> Option<Reported> {
        let line = LogLine::new(line);
        let matched = |rule: &str| line.forms().find_map(|form| Some((find(rule, form)?, form)));
        let own = self.own_rules.iter_mut().find_map(|(rule, meaning, has_matched)| {
            let found = matched(rule)?;
            *has_matched = true;
            Some((found, *meaning))
        });
        self.servers[node_index(node)].starts += u32::from(built_in::starts_a_group(line.text()));
        self.has_started_several |= self.servers[node_index(node)].starts > 1;
        let ((values, line), meaning) = match own {
            Some(own) => own,
            None if self.has_only_own_rules => return None,
            None => built_in::rules_for(line.text()).find_map(|(rule, meaning)| Some((matched(rule)?, *meaning)))?,
        };
        let other = values.node.and_then(|name| self.named(name));
        let log = &mut self.servers[node_index(node)];
        if log.follows_facts() {
            let server = log.groups.get(&log.group).copied().unwrap_or_default();
            return Some(Reported { node, meaning: Meaning::Commit, server, is_new: false, is_only: false });
        }
        if let Some(name) = built_in::own_name(line) {
            log.name = name.into();
        }
        log.group = if own.is_some() { values.group.unwrap_or_default() } else { built_in::group(line, node) }.into();
        let server = log.groups.or_default(log.group.clone());
        let before = *server;
        if let Some(term) = values.term.filter(|term| *term != server.term) {
            (server.term, server.leader, server.vote) = (term, None, None);
        }
        match (meaning, other == Some(node)) {
            (LEADER, _) | (FOLLOWER, true) => (server.role, server.leader) = (Some(Role::Leader), Some(node)),
            (FOLLOWER, _) => {
                (server.role, server.leader) = (Some(Role::Follower), other.or(server.leader.filter(|id| *id != node)));
            }
            (Meaning::Role(role), _) => (server.role, server.leader) = (Some(role), None),
            (Meaning::Vote, true) => (server.role, server.vote) = (Some(Role::Candidate), other),
            (Meaning::Vote, false) => (server.role, server.vote) = (Some(Role::Follower), other),
            (Meaning::Commit, _) => server.commit = values.index.unwrap_or(server.commit),
        }
        // After a role change without a term, the term is unknown (0). But a candidate, or a restarted openraft leader, leads its own term.
        let keeps_term = server.role == Some(Role::Leader) && before.role != Some(Role::Follower);
        if values.term.is_none() && server.role != before.role && !keeps_term {
            server.term = 0;
        }
        let names_its_group = built_in::has_known_logger(line) && (log.starts <= 1 || !log.group.is_empty());
        log.naming = match (own, names_its_group) {
            _ if meaning != LEADER || values.term.is_none() => None,
            (Some(_), _) => Some(Naming::Rule),
            (None, true) => Some(Naming::Logger),
            (None, false) => Some(Naming::Unknown),
        };
        let is_only = log.naming.is_some_and(|naming| naming != Naming::Unknown);
        Some(Reported { node, meaning, server: *server, is_new: *server != before, is_only })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_logs_of_known_servers_tell_role_and_term() {
        for (line, role, term, is_only) in [
            (r#"{"level":"info","logger":"raft","msg":"ee27 became leader at term 12"}"#, Role::Leader, 12, true),
            ("INFO 1 became pre-candidate at term 3", Role::PreCandidate, 3, false),
            (
                r#"[INFO] raft: entering candidate state: node="Node at 10.0.0.1:7001" term=2"#,
                Role::Candidate,
                2,
                false,
            ),
            ("[INFO] raft: election won: term=2 tally=2", Role::Leader, 2, true),
            ("[INFO]  election won: term=3 tally=2", Role::Leader, 3, true),
            ("7:C 01 Jan 2026 00:00:01.500 * entering candidate state: node=a term=3", Role::Candidate, 3, false),
            ("became leader at term 7", Role::Leader, 7, true),
            ("vote is changing from T0-N0:uncommitted to T4-N1:uncommitted", Role::Candidate, 4, false),
            ("vote is changing from T4-N1:uncommitted to T4-N1:committed", Role::Leader, 4, false),
            ("vote is changing from T4-N1:committed to T5-N2:committed", Role::Follower, 5, false),
            ("vote is changing from <T0-N0:-> to <T4-N1:->", Role::Candidate, 4, false),
            ("vote is changing from <T4-N1:-> to <T4-N1:Q>", Role::Leader, 4, false),
            ("vote is changing from <T4-N1:Q> to <T5-N2:Q>", Role::Follower, 5, false),
            ("server_state_handler: id=1 becomes leader", Role::Leader, 0, false),
            ("ü, now I lead {it}: term one, term 7", Role::Leader, 7, true),
        ] {
            let read = Logs::new(3, vec![("I lead {it}*term {term}".into(), LEADER)]).read(1, line).unwrap();
            assert_eq!((read.server.role, read.server.term, read.is_only), (Some(role), term, is_only), "{line}");
        }
        assert_eq!(Logs::new(3, Vec::new()).read(1, "peer became active"), None);
    }

    #[test]
    fn a_new_role_has_no_term_unless_the_log_gives_one() {
        let mut logs = Logs::new(1, Vec::new());
        let lines = ["candidate state: a term=2", "leader state: ", "follower state: ", "leader state: "];
        let terms = lines.map(|line| logs.read(1, &format!("raft: entering {line}")).unwrap().server.term);
        assert_eq!(terms, [2, 2, 0, 0]);
    }

    #[test]
    fn votes_and_leaders_are_servers_by_any_of_their_names() {
        let mut logs =
            Logs::new(3, vec![("I follow {node}.".into(), FOLLOWER), ("{index} is safe".into(), Meaning::Commit)]);
        let mut read = |node, line| logs.read(node, line).unwrap().server;
        read(3, "9e2 became candidate at term 2");
        assert_eq!(read(1, "aa [vote: 0] cast MsgVote for 9e2 [logterm: 1, index: 3] at term 2").vote, Some(3));
        assert_eq!(read(1, "raft.node: aa elected leader 9e2 at term 2").leader, Some(3));
        assert_eq!(read(1, "I follow 10.0.0.2.").leader, Some(2));
        assert_eq!(read(1, "entry 41 is safe").commit, 41);
        assert_eq!(
            read(1, "aa became follower at term 3"),
            Server { role: Some(Role::Follower), term: 3, commit: 41, ..Server::default() }
        );
    }
}

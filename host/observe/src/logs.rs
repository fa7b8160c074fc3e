//! Infers the roles and terms of real Raft servers from the lines that they print.
//!
//! A *log* here is the text that a server prints, not its Raft log. A node written for raftbox reports its role in
//! *notes*. For any other server, [`Logs`] infers the role, term, vote and commit index from the printed lines. Its
//! owner, such as a checker, passes each event to [`Logs::observe`].
//!
//! A *rule* is a text that occurs in a line, with a [`Meaning`]. It can contain `{term}`, `{index}`, `{node}`,
//! `{group}`, and `*` for any text:
//!
//! ```text
//! rule          leader = "became leader at term {term}"
//! S2 prints     INFO ee27 became leader at term 12
//! state of S2   role: leader, term: 12, leader: S2
//! ```
//!
//! The rules of well-known servers are built in. The user's *cluster file* can add custom rules, which are tried first.
//! Rules see a line without its colours. They see a line of JSON or logfmt also as `name=value name=value`.
//!
//! A server can also report [facts](crate::facts), which have a fixed format and need no rule. A *tap*, which raftbox
//! builds into a Raft library, does that. If the facts of a server have its roles, they take the place of its lines.
//!
//! A server can run several Raft groups, such as one for each shard, and has a separate state in each.
//!
//! | file | contents |
//! |---|---|
//! | `rule` | matches a rule against a line |
//! | `built_in` | the rules of well-known servers |
//! | `progress` | the rules for applied entries, terms, snapshots and members |

mod built_in;
pub mod progress;
mod rule;

use crate::facts::{Change, RaftFact};
use crate::log_line::LogLine;
use raftbox_abi::note::Role;
use raftbox_event::sorted::Map;
use raftbox_event::{Cause, Effect, Event, NodeId, Operation, node_index};
pub use rule::has_unreadable_value;
use rule::{Values, find, find_in_line};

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
    // The server becomes the leader. With `{term}`, raftbox checks that no term has two leaders.
    ("leader", LEADER),
    // The server becomes a follower of `{node}`. This rule needs the rule `leader` too.
    ("follower", FOLLOWER),
    // The server starts an election. This rule needs the rule `leader` too.
    ("candidate", CANDIDATE),
    // The server votes for `{node}`.
    ("vote", Meaning::Vote),
    // The server has committed the entries up to `{index}`.
    ("commit", Meaning::Commit),
];

/// The state of a server in one Raft group. A restart resets all of it but the term.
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

impl Server {
    /// Applies a line that the server `node` has printed. `named_node` is the server that its `{node}` stands for.
    fn apply_line(&mut self, node: NodeId, meaning: Meaning, values: &Values<'_>, named_node: Option<NodeId>) {
        let old_role = self.role;
        if let Some(term) = values.term
            && term != self.term
        {
            self.term = term;
            self.leader = None;
            self.vote = None;
        }

        // A server that follows itself is the leader, and one that votes for itself is a candidate.
        let names_itself = named_node == Some(node);
        match meaning {
            FOLLOWER if !names_itself => {
                self.role = Some(Role::Follower);
                let known_leader = self.leader.filter(|leader| *leader != node);
                self.leader = named_node.or(known_leader);
            }
            LEADER | FOLLOWER => {
                self.role = Some(Role::Leader);
                self.leader = Some(node);
            }
            Meaning::Role(role) => {
                self.role = Some(role);
                self.leader = None;
            }
            Meaning::Vote => {
                self.role = Some(if names_itself { Role::Candidate } else { Role::Follower });
                self.vote = named_node;
            }
            Meaning::Commit => self.commit = values.index.unwrap_or(self.commit),
        }

        // After a role change without a term, the term is unknown (0). But a candidate, or a restarted openraft leader,
        // leads the term that it had.
        let keeps_term = self.role == Some(Role::Leader) && old_role != Some(Role::Follower);
        if values.term.is_none() && self.role != old_role && !keeps_term {
            self.term = 0;
        }
    }

    /// Applies a fact in which the server `node` reports its role and term, and perhaps its leader.
    fn apply_role_fact(&mut self, node: NodeId, role: Role, term: u64, leader: Option<NodeId>) {
        if role == Role::Candidate {
            self.vote = Some(node);
        } else if term != self.term {
            self.vote = None;
        }
        self.leader = if role == Role::Leader { Some(node) } else { leader };
        self.role = Some(role);
        self.term = term;
    }
}

/// A line that matches a rule, or a fact with the same meaning.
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
    /// Whether the server claims to be the only leader of the term in its [group](Logs::group).
    ///
    /// This is false for some leaders: their line may not name its group, or they use openraft, which allows several
    /// leaders in a term.
    pub is_only: bool,
}

/// The way in which the line of a leader names its Raft group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GroupNaming {
    /// A rule of the cluster file names the group, or says that there is only one.
    Rule,
    /// The name of a well-known logger identifies the group.
    Logger,
    /// The line can belong to any group.
    Unknown,
}

/// The knowledge from the log of one machine.
#[derive(Clone, Debug, Default)]
struct ServerLog {
    /// The number by which lines name the server, if it was installed on this machine during the run.
    number: Option<NodeId>,
    /// The name that the server uses for itself.
    name: String,
    /// Another name for the server in votes, such as its address.
    alias: String,

    /// The state in each group. Lines that name no group have the group "".
    groups: Map<String, Server>,
    /// The group of its last matching line or fact.
    last_group: String,
    /// How that line names its group, if the line says that the server leads a term.
    last_naming: Option<GroupNaming>,

    /// The number of groups that it has started since its boot, according to its lines.
    starts_in_lines: u32,
    /// The number of Raft nodes that it has started since its boot, according to its facts.
    starts_in_facts: u32,
    /// Whether the group of one of those nodes is unknown.
    has_unknown_group: bool,
    /// Whether its facts since its boot include roles.
    has_role_facts: bool,
}

impl ServerLog {
    /// Whether its state comes from facts instead of lines.
    ///
    /// A server with several Raft nodes must also know the group of each. Otherwise its facts cannot be matched with
    /// those of other servers.
    fn follows_facts(&self) -> bool {
        self.has_role_facts && (self.starts_in_facts == 1 || !self.has_unknown_group)
    }

    fn leads_any_group(&self) -> bool {
        self.groups.values().any(|server| server.role == Some(Role::Leader))
    }

    /// Forgets the state that ends with the server's process.
    fn reset_volatile_state(&mut self) {
        // A leader of openraft resumes its term after a restart, and does not print it again.
        for server in self.groups.values_mut() {
            *server = Server { term: server.term, ..Server::default() };
        }
        self.starts_in_lines = 0;
        self.starts_in_facts = 0;
        self.has_unknown_group = false;
        self.has_role_facts = false;
    }

    /// Returns how its last line names its group, if that line says that the server leads a term.
    fn naming_in(&self, matched: &RuleMatch<'_>) -> Option<GroupNaming> {
        if matched.meaning != LEADER || matched.values.term.is_none() {
            return None;
        }
        if matched.is_custom {
            return Some(GroupNaming::Rule);
        }

        let is_ambiguous = self.starts_in_lines > 1 && self.last_group.is_empty();
        if built_in::has_known_logger(matched.text) && !is_ambiguous {
            Some(GroupNaming::Logger)
        } else {
            Some(GroupNaming::Unknown)
        }
    }
}

/// A rule of the cluster file.
#[derive(Clone, Debug)]
struct CustomRule {
    pattern: String,
    meaning: Meaning,
    /// Whether any line has matched it.
    has_matched: bool,
}

/// The match of a rule in a line.
struct RuleMatch<'a> {
    meaning: Meaning,
    /// The values of the rule's placeholders.
    values: Values<'a>,
    /// The form of the line that has matched: its plain text, or its `name=value` pairs.
    text: &'a str,
    is_custom: bool,
}

/// The host names that the user has chosen, each with its machine.
#[derive(Clone, Debug, Default)]
pub struct HostNames(pub Vec<(String, NodeId)>);

impl HostNames {
    /// Returns the machine of a name, or of an address such as `alpha:7000`.
    #[must_use]
    pub fn machine(&self, address: &str) -> Option<NodeId> {
        let name = address.split_once(':').map_or(address, |(name, _port)| name);
        self.0.iter().find(|(known, _)| known == name).map(|(_, node)| *node)
    }
}

/// Follows the logs of all servers.
#[derive(Clone, Debug, Default)]
pub struct Logs {
    custom_rules: Vec<CustomRule>,
    has_only_custom_rules: bool,
    /// The cluster file's rules for lines that have only a term.
    term_rules: Vec<String>,
    host_names: HostNames,
    /// The servers from S1 on.
    servers: Vec<ServerLog>,
    /// Whether a server has started a second group in one boot.
    has_started_several_groups: bool,
}

impl Logs {
    /// Creates the state before the first line of `nodes` servers. `own_rules` are those of the cluster file.
    #[must_use]
    pub fn new(nodes: NodeId, own_rules: Vec<(String, Meaning)>) -> Self {
        let custom_rules = own_rules
            .into_iter()
            .map(|(pattern, meaning)| CustomRule { pattern, meaning, has_matched: false })
            .collect();
        Self { custom_rules, servers: vec![ServerLog::default(); nodes as usize], ..Self::default() }
    }

    /// Switches the built-in rules on or off.
    #[must_use]
    pub fn with_built_in_rules(self, are_on: bool) -> Self {
        Self { has_only_custom_rules: !are_on, ..self }
    }

    /// Adds the rules with the key `term`.
    #[must_use]
    pub fn with_term_rules(self, term_rules: Vec<String>) -> Self {
        Self { term_rules, ..self }
    }

    /// Adds the user's own names of the machines.
    #[must_use]
    pub fn with_host_names(self, host_names: HostNames) -> Self {
        Self { host_names, ..self }
    }

    /// Returns the term in a line that matches a rule with the key `term`.
    #[must_use]
    pub fn term_in(&self, line: &[u8]) -> Option<u64> {
        if self.term_rules.is_empty() {
            return None;
        }

        let line = String::from_utf8_lossy(line);
        let line = LogLine::new(&line);
        self.term_rules.iter().find_map(|rule| find_in_line(rule, &line)?.term)
    }

    /// Returns the keys of the cluster file's rules that no line has matched.
    pub fn unmatched(&self) -> impl Iterator<Item = &'static str> {
        KEYS.into_iter().filter(|(_, meaning)| self.is_unmatched(*meaning)).map(|(key, _)| key)
    }

    /// Whether the cluster file has rules with this meaning, and no line has matched any of them.
    fn is_unmatched(&self, meaning: Meaning) -> bool {
        let mut rules = self.custom_rules.iter().filter(|rule| rule.meaning == meaning).peekable();
        rules.peek().is_some() && rules.all(|rule| !rule.has_matched)
    }

    /// Returns each rule of the cluster file with its key, and whether a line has matched it.
    pub fn rule_usage(&self) -> impl Iterator<Item = (&'static str, &str, bool)> {
        self.custom_rules.iter().filter_map(|rule| {
            let (key, _) = KEYS.into_iter().find(|(_, meaning)| *meaning == rule.meaning)?;
            Some((key, rule.pattern.as_str(), rule.has_matched))
        })
    }

    /// Returns the Raft group of the last line of a server that matched a rule. It is "" if the line names none.
    #[must_use]
    pub fn group(&self, node: NodeId) -> &str {
        self.servers.get(node_index(node)).map_or("", |log| &log.last_group)
    }

    /// Returns the way in which that line names its group, if it says that the server leads a term.
    #[must_use]
    pub fn group_naming(&self, node: NodeId) -> Option<GroupNaming> {
        self.servers.get(node_index(node))?.last_naming
    }

    /// Returns the number of servers whose lines name a group.
    #[must_use]
    pub fn servers_in(&self, group: &str) -> usize {
        self.servers.iter().filter(|log| log.groups.contains_key(group)).count()
    }

    /// Whether any server runs several groups.
    #[must_use]
    pub fn has_several_groups(&self) -> bool {
        self.has_started_several_groups || self.servers.iter().any(|log| log.groups.len() > 1)
    }

    /// Whether the cluster file has a rule for leaders.
    #[must_use]
    pub fn has_leader_rule(&self) -> bool {
        self.custom_rules.iter().any(|rule| rule.meaning == LEADER)
    }

    /// Whether a running server reports that it leads any group.
    #[must_use]
    pub fn has_leader(&self) -> bool {
        self.leaders().next().is_some()
    }

    /// Returns the running servers that report that they lead a group.
    pub fn leaders(&self) -> impl Iterator<Item = NodeId> {
        (1..).zip(&self.servers).filter(|(_, log)| log.leads_any_group()).map(|(node, _)| node)
    }

    /// Returns the groups in which a running server has a role.
    pub fn groups_with(&self, role: Role) -> impl Iterator<Item = &str> {
        let groups = self.servers.iter().flat_map(|log| log.groups.iter());
        groups.filter(move |(_, server)| server.role == Some(role)).map(|(group, _)| group.as_str())
    }

    /// Returns the rules of the cluster file.
    pub fn own_rules(&self) -> impl Iterator<Item = &str> {
        self.custom_rules.iter().map(|rule| rule.pattern.as_str())
    }

    /// Returns the server with this name, alias or host name.
    ///
    /// If there is none, the number at the end of the name counts, as in `2`, `s2` and `10.0.0.2`.
    fn resolve_name(&self, name: &str) -> Option<NodeId> {
        if name.is_empty() {
            return None;
        }
        for (node, log) in (1..).zip(&self.servers) {
            if log.name == name || log.alias == name {
                return Some(node);
            }
        }

        if let Some(node) = self.host_names.machine(name) {
            return Some(node);
        }

        let trailing_digits = name.rsplit(|letter: char| !letter.is_ascii_digit()).next()?;
        let number: NodeId = trailing_digits.parse().ok()?;
        let (node, _) = (1..).zip(&self.servers).find(|(node, log)| log.number.unwrap_or(*node) == number)?;
        Some(node)
    }

    /// Processes the next event. Returns its meaning if it is a line that matches a rule, or a fact in place of one.
    pub fn observe(&mut self, event: &Event<'_>) -> Option<Reported> {
        let node = event.node()?;
        let log = self.servers.get_mut(node_index(node))?;
        match event {
            Event::Effect(Effect::Printed { line, .. }) => self.read_line(node, &String::from_utf8_lossy(line)),
            Event::Cause(Cause::Boot { .. }) | Event::Effect(Effect::Exited { .. } | Effect::Trapped { .. }) => {
                log.reset_volatile_state();
                None
            }
            _ if let Some((_, fact)) = RaftFact::of(event) => self.read_fact(node, &fact),
            // The machine gets a new server, which inherits nothing from an earlier one.
            _ if let Some((_, &Operation::Installs { number, .. })) = Operation::of(event) => {
                *log = ServerLog { number: Some(number.into()), ..ServerLog::default() };
                None
            }
            _ => None,
        }
    }

    fn read_fact(&mut self, node: NodeId, fact: &RaftFact<'_>) -> Option<Reported> {
        let named_node = match fact.change {
            Change::Role { leader: Some(name), .. } | Change::Vote { candidate: name, .. } => self.resolve_name(name),
            _ => None,
        };

        // Decide whether the server's state comes from its facts. A tap always reports roles.
        let log = &mut self.servers[node_index(node)];
        let followed_facts = log.follows_facts();
        if let Change::Start(start) = fact.change {
            log.starts_in_facts += 1;
            log.name = fact.node.into();
            log.has_unknown_group |= fact.group_name().is_none();
            log.has_role_facts |= start.is_tap;
            self.has_started_several_groups |= log.starts_in_facts > 1;
        }
        log.has_role_facts |= matches!(fact.change, Change::Role { .. });

        // Lines and facts have different names for a group, so a change of the source discards the states.
        if log.follows_facts() != followed_facts {
            log.groups = Map::default();
        }
        if !log.follows_facts() {
            return None;
        }

        log.last_group = fact.group_name().unwrap_or_default().into();
        log.last_naming = None;
        let server = log.groups.or_default(log.last_group.clone());
        let before = *server;
        let meaning = match fact.change {
            Change::Role { role, term, alias, .. } => {
                server.apply_role_fact(node, role, term, named_node);
                if let Some(alias) = alias {
                    log.alias = alias.into();
                }
                Meaning::Role(role)
            }
            Change::Vote { term, .. } if term == server.term => {
                server.vote = named_node;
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

    fn read_line(&mut self, node: NodeId, line: &str) -> Option<Reported> {
        let line = LogLine::new(line);
        if built_in::starts_a_group(line.text()) {
            let log = &mut self.servers[node_index(node)];
            log.starts_in_lines += 1;
            self.has_started_several_groups |= log.starts_in_lines > 1;
        }

        let matched = self.match_first_rule(&line)?;
        let RuleMatch { meaning, values, text, is_custom } = matched;
        let named_node = values.node.and_then(|name| self.resolve_name(name));
        let log = &mut self.servers[node_index(node)];

        // If facts give the state, the line changes nothing. It is reported as a commit, which claims no role or vote.
        if log.follows_facts() {
            let server = log.groups.get(&log.last_group).copied().unwrap_or_default();
            return Some(Reported { node, meaning: Meaning::Commit, server, is_new: false, is_only: false });
        }

        // Learn the server's name, and the group that the line is about.
        if let Some(name) = built_in::own_name(text) {
            log.name = name.into();
        }
        let group = if is_custom { values.group.unwrap_or_default() } else { built_in::group(text, node) };
        log.last_group = group.into();
        log.last_naming = log.naming_in(&matched);
        let is_only = matches!(log.last_naming, Some(GroupNaming::Rule | GroupNaming::Logger));

        let server = log.groups.or_default(log.last_group.clone());
        let before = *server;
        server.apply_line(node, meaning, &values, named_node);
        Some(Reported { node, meaning, server: *server, is_new: *server != before, is_only })
    }

    /// Finds the first rule that matches a line. A custom rule comes before a built-in one, and is marked as matched.
    fn match_first_rule<'a>(&mut self, line: &'a LogLine<'_>) -> Option<RuleMatch<'a>> {
        for rule in &mut self.custom_rules {
            for text in line.forms() {
                if let Some(values) = find(&rule.pattern, text) {
                    rule.has_matched = true;
                    return Some(RuleMatch { meaning: rule.meaning, values, text, is_custom: true });
                }
            }
        }
        if self.has_only_custom_rules {
            return None;
        }

        for &(pattern, meaning) in built_in::rules_for(line.text()) {
            for text in line.forms() {
                if let Some(values) = find(pattern, text) {
                    return Some(RuleMatch { meaning, values, text, is_custom: false });
                }
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_logs_of_known_servers_tell_role_and_term() {
        // S1 prints each line. Each row has the resulting role, term (0 is unknown) and `Reported::is_only`.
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
            // openraft: `T4-N1` is a vote for node 1 in term 4. With `committed` or `Q`, that node has won.
            ("vote is changing from T0-N0:uncommitted to T4-N1:uncommitted", Role::Candidate, 4, false),
            ("vote is changing from T4-N1:uncommitted to T4-N1:committed", Role::Leader, 4, false),
            ("vote is changing from T4-N1:committed to T5-N2:committed", Role::Follower, 5, false),
            ("vote is changing from <T0-N0:-> to <T4-N1:->", Role::Candidate, 4, false),
            ("vote is changing from <T4-N1:-> to <T4-N1:Q>", Role::Leader, 4, false),
            ("vote is changing from <T4-N1:Q> to <T5-N2:Q>", Role::Follower, 5, false),
            ("server_state_handler: id=1 becomes leader", Role::Leader, 0, false),
            // This line matches the custom rule below, in which `{it}` is plain text.
            ("ü, now I lead {it}: term one, term 7", Role::Leader, 7, true),
        ] {
            let read = Logs::new(3, vec![("I lead {it}*term {term}".into(), LEADER)]).read_line(1, line).unwrap();
            assert_eq!((read.server.role, read.server.term, read.is_only), (Some(role), term, is_only), "{line}");
        }
        assert_eq!(Logs::new(3, Vec::new()).read_line(1, "peer became active"), None);
    }

    #[test]
    fn a_new_role_has_no_term_unless_the_log_gives_one() {
        let mut logs = Logs::new(1, Vec::new());
        let lines = ["candidate state: a term=2", "leader state: ", "follower state: ", "leader state: "];
        let terms = lines.map(|line| logs.read_line(1, &format!("raft: entering {line}")).unwrap().server.term);
        assert_eq!(terms, [2, 2, 0, 0]);
    }

    #[test]
    fn votes_and_leaders_are_servers_by_any_of_their_names() {
        let mut logs =
            Logs::new(3, vec![("I follow {node}.".into(), FOLLOWER), ("{index} is safe".into(), Meaning::Commit)]);
        let mut read = |node, line| logs.read_line(node, line).unwrap().server;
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

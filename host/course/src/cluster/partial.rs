//! Switches off the rules for which the watcher sees too little. The report names each such rule, and the reason.

use super::Cluster;
use super::calls::RpcKind;
use super::diagnosis::LONG;
use crate::Names;
use crate::fields::{Meaning, Shape};
use crate::rules::{APPLYING, Level, Rule};
use raftbox_event::{Micros, NodeId};

/// The part of the deliveries to the services that the watcher sees.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Applies {
    Nothing,
    /// The commands, but not the indexes of the snapshots between them.
    Commands,
    All,
}

impl Cluster {
    pub(super) fn checks(&self, rule: &Rule) -> bool {
        rule.needs <= self.level && (*rule != APPLYING || self.applies > Applies::Nothing)
    }

    /// Switches off the rules above a level.
    pub(super) fn lower(&mut self, level: Level, why: &str) {
        if level < self.level {
            let off = ["all rules", "the rules on votes and logs", "the rules on logs"][level as usize];
            self.off.insert(format!("{off} are off: {why}"));
            self.level = level;
            self.journal.judge.promise(level.sight());
        }
    }

    /// Switches off a part of a rule on logs, unless all of these are off.
    fn skip(&mut self, part: &str, why: &str) {
        if self.level == Level::Logs {
            self.off.insert(format!("{part} is off: {why}"));
        }
    }

    /// Switches off the checks of `applyCh` that need more than a part of the deliveries.
    pub(super) fn narrow(&mut self, applies: Applies, why: &str) {
        if applies < self.applies {
            self.skip([APPLYING.name, "the check of the order on applyCh"][applies as usize], why);
            self.applies = applies;
        }
    }

    /// Switches off checks if a message lacks a field. The report names it even if they are off already, so one run shows all such fields.
    pub(super) fn demand_field(&mut self, shape: &Shape, meaning: Meaning, switch_off: impl FnOnce(&mut Self, &str)) {
        if shape.has(meaning) || !self.unknown.insert((shape.name.clone(), meaning)) {
            return;
        }
        let (key, named) = (meaning.key(), self.off.len());
        let form = if matches!(meaning, Meaning::Success | Meaning::VoteGranted) { "FIELD == VALUE" } else { "FIELD" };
        let why =
            format!("{} has no known field for {key}; name it in {}: {key} = \"{form}\"", shape.name, Names::FILE);
        switch_off(self, &why);
        if self.off.len() == named {
            self.off.insert(format!("the check of {key} in {} is off: {why}", shape.name));
        }
    }

    /// Switches off the rules that need a field which a message lacks.
    pub(super) fn demand(&mut self, shape: &Shape, level: Level, meanings: &[Meaning]) {
        for meaning in meanings {
            self.demand_field(shape, *meaning, |cluster, why| cluster.lower(level, why));
        }
    }

    /// Reports that a part of a rule is off, if a message lacks its field.
    pub(super) fn demand_for_part(&mut self, shape: &Shape, meaning: Meaning, part: &str) {
        self.demand_field(shape, meaning, |cluster, why| cluster.skip(part, why));
    }

    /// Demands all fields of a request.
    pub(super) fn demand_request(&mut self, kind: RpcKind, shape: &Shape) {
        if kind != RpcKind::Other {
            self.demand(shape, Level::Nothing, &[Meaning::Term]);
        }
        if kind == RpcKind::Vote {
            self.demand(shape, Level::Votes, &[Meaning::LastLogIndex, Meaning::LastLogTerm]);
        }
        let has_log = shape.has(Meaning::PrevLogIndex) || shape.has(Meaning::Entries);
        if kind == RpcKind::Append && (has_log || !shape.name.to_lowercase().contains("beat")) {
            self.demand(
                shape,
                Level::Votes,
                &[Meaning::PrevLogIndex, Meaning::PrevLogTerm, Meaning::Entries, Meaning::EntryTerm],
            );
            self.demand_for_part(shape, Meaning::LeaderCommit, "the check of commit indexes in requests");
            self.demand_for_part(shape, Meaning::EntryCommand, "the comparison of commands");
        }
    }

    /// A request that can change a Raft has a handler which the watcher does not see.
    pub(super) fn misses_handler(&mut self, method: &str) {
        self.lower(Level::Nothing, &format!("the handler of {method} is no method of the value that Make returns"));
    }

    /// A server has the `applyCh` of another one, or of its own earlier boot. So the sender of a message is unknown.
    pub(crate) fn shares_channel(&mut self) {
        self.narrow(Applies::Nothing, "two calls of Make got the same applyCh");
    }

    /// A server calls another one after the end of the cluster. A cleanup kills all servers at once, so this can show that there was none.
    pub(crate) fn calls_after_end(&mut self, now: Micros, id: NodeId) {
        let goes_on = self.get(id).is_up && !self.get(id).is_killed;
        if let Some((killed, _)) = self.ended_by.take_if(|(_, at)| goes_on && now > *at + LONG) {
            let why = format!("S{killed} got Kill without Network.DeleteServer, and other servers went on");
            self.lower(Level::Nothing, &why);
        }
    }
}

//! The part of a scope that the events of a run show: the judged properties, and the excuses.

use super::{Absence, Item, Scope, Topic};
use raftbox_check::programs::{LOG_RULES, Programs};
use raftbox_check::{Excuse, LINEARIZABILITY, Ruling};
use raftbox_event::printable;
use raftbox_observe::client_line::REPLIES;
use raftbox_observe::client_line::etcd::WATCH_REQUEST;
use raftbox_observe::logs::progress::APPLIED;
use raftbox_scenario::expectation::Expectations;
use raftbox_scenario::fact::{OfNode, Quantity};
use raftbox_scenario::judgement::EXPECTATION;
use raftbox_scenario::plan::Plan;
use raftbox_scenario::step::Step;
use raftbox_scenario::swarm::mix;
use raftbox_scenario::{Admin, Program, Scenario};

const SNAPSHOTS: &str = "snapshots installed";
/// The actions of programs that no key asks for.
const UNASKED: [&str; 3] = ["changes of leader", SNAPSHOTS, WATCH_REQUEST];

/// Returns what it means if a property is never judged. Programs have only the properties that their file or their output turns on.
fn absence(scenario: &Scenario, property: &str) -> Absence {
    let is_scripted = scenario.expect.is_some() || !scenario.step.is_empty();
    match (scenario.has_programs(), property) {
        (true, LINEARIZABILITY) => Absence::Certain,
        (true, _) if scenario.nodes > 1 => Absence::Missed,
        (false, LINEARIZABILITY) if !is_scripted => Absence::Missed,
        _ => Absence::Normal,
    }
}

impl Scope {
    /// Returns the scope of one run with these results.
    #[must_use]
    pub fn of_run(Plan { scenario, seed, .. }: &Plan, rulings: &[Ruling], excuses: &[Excuse]) -> Self {
        let (mut scope, mut rulings) = (Self { runs: 1, ..Self::default() }, Vec::from_iter(rulings));
        for known in &scenario.known {
            let occurs = rulings.iter().filter_map(|ruling| ruling.breach()).any(|breach| known.is(breach));
            let item = Item { seed: occurs.then_some(*seed), ..Item::counted(occurs.into()) };
            scope.add(Topic::Known, &known.to_string(), item.because(&known.reason));
        }
        // Each failure of a program has a ruling of its own.
        rulings.dedup_by_key(|ruling| ruling.property);
        // These two properties only report lines and replies that raftbox cannot parse, so they do not count as judged.
        rulings.retain(|ruling| ![LOG_RULES, REPLIES].contains(&ruling.property));
        for ruling @ Ruling { property, .. } in rulings {
            let remedy = "check the client and the rules for logs, or use a longer `for`";
            let mut item = Item::counted(ruling.is_judged().into());
            match ruling.inconclusive() {
                Some(why) => {
                    item = item.or_else(
                        absence(scenario, property),
                        format_args!("{property} was never judged: {why}; {remedy}"),
                    );
                }
                None => scope.examined.add_ruling(ruling),
            }
            scope.add(Topic::Property, property, item);
        }
        for excuse in excuses {
            scope.add(Topic::Excused, &excuse.ground.to_string(), Item { seed: Some(*seed), ..Item::counted(1) });
        }
        scope
    }

    /// Adds the properties that are off, each with the note or the key that switches it on.
    pub fn add_off(&mut self, off: Vec<(&str, String)>) {
        off.into_iter().for_each(|(property, needs)| self.add(Topic::Off, property, Item::counted(1).because(needs)));
    }

    /// Returns the properties that no run could judge, each with the note or the key that switches it on.
    pub fn off(&self) -> impl Iterator<Item = (&str, &str)> {
        let is_judged = |property| self.of(Topic::Property).any(|(name, item)| name == property && item.count > 0);
        self.of(Topic::Off).filter(move |(name, _)| !is_judged(*name)).map(|(name, item)| (name, item.why.as_str()))
    }

    /// Adds whether the expectations of a scenario were judged.
    pub fn add_expectations(&mut self, Expectations { results, not_applicable }: &Expectations) {
        let item = match not_applicable {
            Some(why) => Item::counted(0).or_else(Absence::Certain, format_args!("the expectations are {why}")),
            None if results.is_empty() => return,
            None => Item::counted(1),
        };
        self.add(Topic::Property, EXPECTATION, item);
    }

    /// Adds the warning about a loop that never waits. `switch` has the flags that end its pauses.
    pub fn add_loop(&mut self, place: &str, switch: &str) {
        let why = format_args!(
            "the loop at {} keeps the processor busy, so raftbox pauses it for the time of its work. {switch} turns the pauses off, but then a loop that waits may never end",
            printable(place)
        );
        self.add(Topic::Loop, place, Item::counted(0).or_else(Absence::Notable, why));
    }

    /// Adds the requests of `admin` that the run has not sent.
    fn add_unsent(&mut self, scenario: &Scenario, seed: u64, programs: &Programs) {
        let mixed = std::cell::LazyCell::new(|| mix(scenario, seed));
        for (_, Program { admin, .. }) in scenario.programs() {
            for one in admin {
                let name = Admin::name(&one.request, admin.iter().map(|other| other.request.as_str()));
                if programs.reached().contains_key(&name) {
                    continue;
                }
                let is_drawn = mixed.programs().any(|(_, mixed)| mixed.admin.contains(one));
                let why = format_args!("`admin` never sent {name}; use a shorter `every`, or a longer `for`");
                let absence = if is_drawn { Absence::Missed } else { Absence::Normal };
                self.add(Topic::Reached, &name, Item::counted(0).or_else(absence, why));
            }
        }
    }

    /// Adds the rules for logs, and the operations and requests of clients.
    pub fn add_programs(&mut self, Plan { scenario, seed, .. }: &Plan, programs: &Programs) {
        for (key, rule, has_matched) in programs.rule_matches() {
            // Properties depend on these three rules, so each must match. For `leader`, one program is enough: another may never lead.
            let is_needed = matches!(key, "term" | APPLIED) || key == "leader" && !programs.has_matched(key);
            let why = format_args!("`log.{key}` matches no line; compare {rule:?} with the lines that --events prints");
            let absence = match key {
                _ if is_needed => Absence::Certain,
                "follower" if scenario.nodes == 1 => Absence::Normal,
                _ => Absence::Rare,
            };
            let item = Item::counted(has_matched.into()).or_else(absence, why);
            self.add(Topic::LogRule, &format!("{key}: {rule}"), item);
        }
        self.add_facts(scenario, programs);
        if scenario.has_stale_reads() {
            self.add(Topic::LeftOut, "the age of reads", Item::counted(1).because("the file has `stale_reads = true`"));
        }
        for part in programs.left_out() {
            self.add(Topic::LeftOut, part.name, Item::counted(part.count).because(part.why));
        }
        if programs.refuses_deletes() {
            let why = "the default request failed; if your servers have another one, set `delete` in [client]";
            self.add(Topic::LeftOut, "deletes", Item::counted(1).because(why));
        }
        if let Some(breach) = programs.unjudged_standstill() {
            let why = format_args!("{}; if the servers are Raft, add `log.leader`, and this fails", breach.sentence);
            self.add(Topic::LeftOut, "liveness during a fault", Item::counted(1).because(why));
        }
        if let all @ [(node, group), ..] = &programs.absent_replicas()[..] {
            let why = format!("S{node} applied nothing in the group {}, so it counts as no member", printable(group));
            self.add(Topic::LeftOut, "replicas without a line", Item::counted(all.len() as u64).because(why));
        }
        let unjudged = programs.unjudged_members();
        if let Some(node) = unjudged.iter().next() {
            let why = format_args!("the place of S{node} was unknown until late, so it did not have to catch up");
            self.add(Topic::LeftOut, "changing members", Item::counted(unjudged.len().into()).because(why));
        }
        self.add_unsent(scenario, *seed, programs);
        programs.loops().for_each(|place| self.add_loop(place, "--set loop_pause=0s"));
        let has_built_in_client = scenario.built_in_clients().next().is_some();
        // A server with a rule for `leader` and none for `snapshot` uses no known library, and may have no snapshots at all.
        let has_rule = |wanted| programs.rule_matches().any(|(key, ..)| key == wanted);
        let may_install = scenario.nodes > 1 && (has_rule("snapshot") || !has_rule("leader"));
        for (name, count) in
            programs.reached().into_iter().filter(|(name, count)| name != SNAPSHOTS || *count > 0 || may_install)
        {
            let item = if has_built_in_client && !UNASKED.contains(&name.as_str()) {
                let why = format_args!(
                    "{name} never succeeded; check that request in [client] against its replies in --events"
                );
                Item::counted(count).or_else(Absence::Missed, why)
            } else {
                let needs_rule = name == SNAPSHOTS && !has_rule("snapshot");
                let hint =
                    if needs_rule { "; for a server of your own, name that line with `log.snapshot`" } else { "" };
                Item::counted(count).or_else(Absence::Notable, format_args!("no seed has reached {name}{hint}"))
            };
            self.add(Topic::Reached, &name, item);
        }
    }

    /// Requires the log rules that the scenario's facts depend on. Without a matching line, a fact would only compare zeros.
    fn add_facts(&mut self, scenario: &Scenario, programs: &Programs) {
        let [has_roles, has_terms] = programs.knows_roles_and_terms();
        let has = |wanted| programs.rule_matches().any(|(key, _, has_matched)| key == wanted && has_matched);
        let expected = scenario.expect.iter().flat_map(|expect| &expect.facts);
        for fact in expected.chain(scenario.step.iter().flat_map(Step::facts)).chain(&scenario.faults.once) {
            for quantity in fact.quantities() {
                let (name, is_known, rule) = match quantity {
                    Quantity::Node(OfNode::Commit, _) => {
                        ("commits", has("commit") || programs.has_commit_facts(), "`log.commit`")
                    }
                    Quantity::Node(OfNode::Term, _) if has("term") => continue,
                    Quantity::Node(OfNode::Term, _) | Quantity::Winner(_) => {
                        ("terms", has_terms, "`log.leader` with {term}")
                    }
                    Quantity::Lines(_) | Quantity::Node(OfNode::Membership, _) => continue,
                    _ if fact.is_about_running() => continue,
                    _ => ("roles", has_roles, "`log.leader`"),
                };
                let why = format_args!("the fact \"{fact}\" needs {name}, and no line shows any; add or check {rule}");
                self.add(Topic::LogRule, name, Item::counted(is_known.into()).or_else(Absence::Certain, why));
            }
        }
    }
}

//! Adds the checks of a finished run to its scope: the judged properties, the excuses, and the output of programs.
//!
//! An *excuse* is a failure that does not count. The *scope* counts what a run has really tested, and `Tally::conclude`
//! fills it. Each item states the meaning of a count of 0, its [`Absence`], with a remedy for the user. That matters
//! only if no seed of a search has the item. `Normal` is silent, and `Notable` warns. `Rare` and `Missed` prevent a
//! pass in a large search, and `Certain` always.
//!
//! *Programs* are ordinary servers. raftbox learns their roles and terms from *log rules*, such as `log.leader`:
//! patterns for the lines that they print. A rule that never matches would turn its properties off unnoticed.

use super::{Absence, Item, Scope, Topic};
use raftbox_check::programs::{LOG_RULES, MACHINE_LIMITS, Programs};
use raftbox_check::{Excuse, LINEARIZABILITY, Ruling, is_about_answers};
use raftbox_event::printable;
use raftbox_observe::client_line::REPLIES;
use raftbox_observe::client_line::etcd::WATCH_REQUEST;
use raftbox_observe::logs::progress::APPLIED;
use raftbox_scenario::condition::{OfNode, Quantity};
use raftbox_scenario::expectation::Expectations;
use raftbox_scenario::judgement::{EXPECTATION, shape};
use raftbox_scenario::plan::Plan;
use raftbox_scenario::step::Step;
use raftbox_scenario::swarm::mix;
use raftbox_scenario::{Admin, FaultKind, Program, Scenario};

/// These properties only report what raftbox cannot parse or run, so they do not count as judged.
pub(super) const NEVER_JUDGED: [&str; 3] = [LOG_RULES, MACHINE_LIMITS, REPLIES];

const SNAPSHOTS: &str = "snapshots installed";
/// The actions of programs that are not requests from the table `[client]`, so their absence is only a warning.
const OPTIONAL_ACTIONS: [&str; 3] = ["changes of leader", SNAPSHOTS, WATCH_REQUEST];

/// Returns what it means if a property is never judged. Programs have only the properties that their file or their
/// output turns on.
fn absence_of_property(scenario: &Scenario, property: &str) -> Absence {
    let is_scripted = scenario.expect.is_some() || !scenario.step.is_empty();
    match (scenario.has_programs(), property) {
        (true, _) if is_about_answers(property) => Absence::Certain,
        (true, _) if scenario.nodes > 1 => Absence::Missed,
        // A scripted scenario can be about something else than the requests of clients.
        (false, LINEARIZABILITY) if !is_scripted => Absence::Missed,
        _ => Absence::Normal,
    }
}

/// Says what would make a server install a snapshot. `would_be_seen` is false if raftbox might not notice that.
fn remedy_for_snapshots(scenario: &Scenario, would_be_seen: bool) -> &'static str {
    // A *lever* lets raftbox make a server's Raft library take a snapshot. Without one, the profile `chaos` switches
    // this fault off.
    let has_lever = scenario.faults.has(FaultKind::Compact) && !scenario.faults.is_off(FaultKind::Compact);
    if has_lever && would_be_seen {
        "run more seeds"
    } else if would_be_seen {
        "lower the servers' snapshot threshold, or let a request in `admin` take one"
    } else {
        "lower the servers' snapshot threshold, and name the line of an installation with `log.snapshot`"
    }
}

impl Scope {
    /// Returns the scope of one run, from the result of each property and the failures that were excused.
    #[must_use]
    pub fn from_rulings(plan: &Plan, rulings: &[Ruling], excuses: &[Excuse]) -> Self {
        let mut scope = Self { runs: 1, ..Self::default() };
        let once_in_this_seed = || Item { seed: Some(plan.seed), ..Item::counted(1) };

        // A failure that the file accepts is listed even if it does not occur, because it may have been fixed.
        for known in &plan.scenario.known {
            let occurs = rulings.iter().filter_map(Ruling::breach).any(|breach| known.is(breach));
            let item = if occurs { once_in_this_seed() } else { Item::counted(0) };
            scope.add(Topic::Known, &known.to_string(), item.because(&known.reason));
        }

        scope.add_properties(&plan.scenario, rulings);
        for excuse in excuses {
            scope.add(Topic::Excused, &excuse.reason.to_string(), once_in_this_seed());
            // Lines that differ only in their times and numbers are listed once.
            if let Some(line) = &excuse.last_line {
                scope.add(Topic::LastLine, &shape(line), once_in_this_seed().because(printable(line)));
            }
        }
        scope
    }

    /// Adds whether each property was judged, and on what evidence.
    fn add_properties(&mut self, scenario: &Scenario, rulings: &[Ruling]) {
        let mut rulings = Vec::from_iter(rulings);
        // A *ruling* is the result of a property. Each failure of a program has a ruling of its own, but the property
        // counts once.
        rulings.dedup_by_key(|ruling| ruling.property);
        rulings.retain(|ruling| !NEVER_JUDGED.contains(&ruling.property));

        for ruling in rulings {
            let property = ruling.property;
            let mut item = Item::counted(ruling.is_judged().into());
            if let Some(reason) = ruling.inconclusive() {
                let remedy = "check the client and the rules for logs, or use a longer `for`";
                let why = format_args!("{property} was never judged: {reason}; {remedy}");
                item = item.if_absent(absence_of_property(scenario, property), why);
            } else {
                self.examined.add_ruling(ruling);
            }
            self.add(Topic::Property, property, item);
        }
    }

    /// Adds the properties that are off, each with the *note* (a node's report of its state) or the scenario key that
    /// would switch it on.
    pub fn add_disabled_properties(&mut self, properties: Vec<(&str, String)>) {
        for (property, remedy) in properties {
            self.add(Topic::Off, property, Item::counted(1).because(remedy));
        }
    }

    /// Adds the warnings of the checkers, each as its property and its text. They do not fail a run.
    #[cfg(not(target_family = "wasm"))]
    pub(crate) fn add_warnings(&mut self, warnings: &[(&str, &str)]) {
        for (property, warning) in warnings {
            self.add(Topic::Raft, property, Item::counted(0).if_absent(Absence::Notable, warning));
        }
    }

    /// Returns the properties that no run could judge, each with the note or the key that switches it on.
    pub fn disabled_properties(&self) -> impl Iterator<Item = (&str, &str)> {
        // A property can be off in one seed, and judged in another.
        let is_judged = |property| self.items(Topic::Property).any(|(name, item)| name == property && item.count > 0);
        self.items(Topic::Off).filter(move |(name, _)| !is_judged(*name)).map(|(name, item)| (name, item.why.as_str()))
    }

    /// Adds whether the expectations of a scenario were judged.
    pub fn add_expectations(&mut self, Expectations { results, not_applicable }: &Expectations) {
        let item = match not_applicable {
            Some(why) => {
                Item::counted(0).if_absent(Absence::Certain, format_args!("the expectations are {}", why.remark()))
            }
            None if results.is_empty() => return,
            None => Item::counted(1),
        };
        self.add(Topic::Property, EXPECTATION, item);
    }

    /// Adds the warning about a loop that never waits. `switch` has the flags that end its pauses.
    pub fn add_loop(&mut self, location: &str, switch: &str) {
        let why = format_args!(
            "the loop at {} keeps the processor busy, so raftbox pauses it for the time of its work. \
             {switch} turns the pauses off, but then a loop that waits may never end",
            printable(location)
        );
        self.add(Topic::Loop, location, Item::counted(0).if_absent(Absence::Notable, why));
    }

    /// Adds the warning that a program did not get a private file or variable.
    pub fn add_withheld(&mut self, name: &str, why: impl std::fmt::Display) {
        self.add(Topic::Withheld, name, Item::counted(0).if_absent(Absence::Notable, why));
    }

    /// Adds the items that only a cluster of programs has. `programs` is the checker that has read their output.
    pub fn add_programs(&mut self, plan: &Plan, programs: &Programs) {
        let scenario = &plan.scenario;
        self.add_log_rules(scenario, programs);
        self.add_rules_for_conditions(scenario, programs);
        self.add_skipped_checks(scenario, programs);
        self.add_unsent_admin_requests(plan, programs);
        for location in programs.paused_loops() {
            self.add_loop(location, "--set loop_pause=0s");
        }
        for path in programs.withheld_files() {
            let shown = printable(path);
            let remedy = "if a program needs it, name it in `files`";
            self.add_withheld(path, format_args!("programs do not see the hidden or ignored {shown}; {remedy}"));
        }
        for text in programs.invalid_certificates() {
            let why = format!("a certificate in {}", printable(text));
            self.add(Topic::Certificate, text, Item::counted(0).if_absent(Absence::Notable, why));
        }
        self.add_actions(scenario, programs);
    }

    /// Adds whether each log rule has matched a line.
    fn add_log_rules(&mut self, scenario: &Scenario, programs: &Programs) {
        for (key, rule, has_matched) in programs.rule_matches() {
            let absence = match key {
                // Properties depend on these rules, so each must match.
                "term" | APPLIED => Absence::Certain,
                // For this one, a match in one program is enough: another program may never lead.
                "leader" if !programs.has_matched(key) => Absence::Certain,
                "follower" if scenario.nodes == 1 => Absence::Normal,
                _ => Absence::Rare,
            };
            let why = format_args!("`log.{key}` matches no line; compare {rule:?} with the lines that --events prints");
            let item = Item::counted(has_matched.into()).if_absent(absence, why);
            self.add(Topic::LogRule, &format!("{key}: {rule}"), item);
        }
    }

    /// Requires the log rules that the scenario's conditions depend on.
    ///
    /// Without a matching line, a condition would only compare zeros.
    fn add_rules_for_conditions(&mut self, scenario: &Scenario, programs: &Programs) {
        let [has_roles, has_terms] = programs.knows_roles_and_terms();
        let has_matched = |wanted| programs.rule_matches().any(|(key, _, has_matched)| key == wanted && has_matched);
        let expected_conditions = scenario.expect.iter().flat_map(|expect| &expect.conditions);
        let conditions_in_steps = scenario.step.iter().flat_map(Step::conditions);

        for condition in expected_conditions.chain(conditions_in_steps).chain(&scenario.faults.once) {
            let mut require = |name: &str, is_known: bool, rule: &str| {
                let why =
                    format_args!("the fact \"{condition}\" needs {name}, and no line shows any; add or check {rule}");
                self.add(Topic::LogRule, name, Item::counted(is_known.into()).if_absent(Absence::Certain, why));
            };

            for quantity in condition.quantities() {
                match quantity {
                    Quantity::Node(OfNode::Commit, _) => {
                        require("commits", has_matched("commit") || programs.has_commit_facts(), "`log.commit`");
                    }
                    Quantity::Node(OfNode::Term, _) if has_matched("term") => {}
                    Quantity::Node(OfNode::Term, _) | Quantity::Winner(_) => {
                        require("terms", has_terms, "`log.leader` with {term}");
                    }
                    // raftbox knows these without any rule.
                    Quantity::Lines(_) | Quantity::Node(OfNode::Membership, _) => {}
                    _ if condition.is_about_running() => {}
                    _ => require("roles", has_roles, "`log.leader`"),
                }
            }
        }
    }

    /// Adds the parts that the checkers have left out. They do not prevent a pass, but reports name them.
    fn add_skipped_checks(&mut self, scenario: &Scenario, programs: &Programs) {
        if scenario.has_stale_reads() {
            self.add(Topic::LeftOut, "the age of reads", Item::counted(1).because("the file has `stale_reads = true`"));
        }
        if !scenario.isolation().has_real_time() {
            let why = "the file has a weaker level in `isolation`";
            self.add(Topic::LeftOut, "the order of operations in real time", Item::counted(1).because(why));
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

        // Some servers did not have to catch up. Each item counts them, and names the first one as an example.
        let absent_replicas = programs.absent_replicas();
        if let Some((node, group)) = absent_replicas.first() {
            let why = format!("S{node} applied nothing in the group {}, so it counts as no member", printable(group));
            let item = Item::counted(absent_replicas.len() as u64).because(why);
            self.add(Topic::LeftOut, "replicas without a line", item);
        }
        let unjudged = programs.unjudged_members();
        if let Some(node) = unjudged.iter().next() {
            let why = format_args!("the place of S{node} was unknown until late, so it did not have to catch up");
            self.add(Topic::LeftOut, "changing members", Item::counted(unjudged.len().into()).because(why));
        }
    }

    /// Adds the requests in the key `admin` that the run has not sent.
    fn add_unsent_admin_requests(&mut self, plan: &Plan, programs: &Programs) {
        let scenario_of_seed = std::cell::LazyCell::new(|| mix(&plan.scenario, plan.seed));
        for (_, Program { admin: entries, .. }) in plan.scenario.programs() {
            for entry in entries {
                let name = Admin::name(&entry.request, entries.iter().map(|other| other.request.as_str()));
                let was_sent = programs.reached().contains_key(&name);
                if was_sent {
                    continue;
                }

                // Each seed draws its own mix of faults, which can leave out this request on purpose.
                let is_drawn = scenario_of_seed.programs().any(|(_, program)| program.admin.contains(entry));
                let absence = if is_drawn { Absence::Missed } else { Absence::Normal };
                let why = format_args!("`admin` never sent {name}; use a shorter `every`, or a longer `for`");
                self.add(Topic::Reached, &name, Item::counted(0).if_absent(absence, why));
            }
        }
    }

    /// Adds the successful operations of clients, and the actions of the cluster, such as changes of leader.
    fn add_actions(&mut self, scenario: &Scenario, programs: &Programs) {
        let has_built_in_client = scenario.built_in_clients().next().is_some();
        let has_rule = |wanted| programs.rule_matches().any(|(key, ..)| key == wanted);
        // A server with a rule for `leader` and none for `snapshot` uses no known library, and may have no snapshots.
        let expects_snapshots = scenario.nodes > 1 && (has_rule("snapshot") || !has_rule("leader"));

        for (name, count) in programs.reached() {
            if name == SNAPSHOTS && count == 0 && !expects_snapshots {
                continue;
            }

            let is_configured_request = has_built_in_client && !OPTIONAL_ACTIONS.contains(&name.as_str());
            let item = if is_configured_request {
                let remedy = "check that request in [client] against its replies in --events";
                Item::counted(count).if_absent(Absence::Missed, format_args!("{name} never succeeded; {remedy}"))
            } else if name == SNAPSHOTS {
                let remedy = remedy_for_snapshots(scenario, programs.has_commit_facts() || has_rule("snapshot"));
                let why = format_args!("no restore was tested, because no server installed a snapshot; {remedy}");
                Item::counted(count).if_absent(Absence::Notable, why)
            } else {
                Item::counted(count).if_absent(Absence::Notable, format_args!("no seed has reached {name}"))
            };
            self.add(Topic::Reached, &name, item);
        }
    }
}

//! Runs the steps of the check of transactions, and says which keys its result is about.
//!
//! It first checks each read by itself. Then it builds the graph of dependencies, and infers further ones in rounds,
//! until the graph has a cycle or nothing is new.

use super::accesses::Accesses;
use super::anomaly::Anomaly;
use super::graph::{Commits, Graph};
use super::inference::{Inferred, Round};
use super::lists::Lists;
use super::precedence::Precedence;
use super::registers::Registers;
use super::{NEVER, Outcome, Step, Transactions, ValueId, cycle};
use crate::history::scope::{Model, Object};

pub(super) use super::registers::FirstValues;

/// The most rounds of inference. The later ones find little, and each costs as much as the first.
const ROUNDS_MAX: usize = 32;
/// The most rounds for a long history.
const ROUNDS_MIN: usize = 4;
/// The product of rounds and transactions up to which a history gets more rounds than that.
const ROUND_BUDGET: usize = 400_000;

/// A key and a value.
type Entry<'a> = (&'a [u8], &'a [u8]);

/// The result of the check.
pub(super) enum Finding<'a> {
    Anomaly(Anomaly),
    /// No anomaly was found.
    Clean {
        /// The registers that had a value before the history, each with that value.
        first_values: Vec<Entry<'a>>,
        /// A value that several writes can have given to a read, so that this read was not judged.
        repeated: Option<Entry<'a>>,
    },
    /// The caller has stopped the check.
    Stopped,
}

impl Transactions {
    /// Searches for an anomaly. It polls `should_stop` after each round.
    pub(super) fn check(&self, rule: FirstValues<'_>, should_stop: &dyn Fn() -> bool) -> Finding<'_> {
        self.search(rule, should_stop).unwrap_or_else(Finding::Anomaly)
    }

    fn search(&self, rule: FirstValues<'_>, should_stop: &dyn Fn() -> bool) -> Result<Finding<'_>, Anomaly> {
        let accesses = Accesses::of(self)?;
        let mut commits = Commits::acknowledged(self);
        let lists = Lists::new(self, &accesses, &mut commits)?;
        let mut registers = Registers::new(self, &accesses, rule);

        let mut inferred = Inferred::default();
        let mut rounds_left = (ROUND_BUDGET / self.list.len().max(1)).clamp(ROUNDS_MIN, ROUNDS_MAX);
        let mut graph = self.direct_dependencies(&lists, &registers, &mut commits)?;
        let mut in_graph = 0;
        loop {
            for dependency in &inferred.dependencies[in_graph..] {
                graph.add(dependency.from, dependency.to, dependency.reason);
            }
            in_graph = inferred.dependencies.len();
            let Some(precedence) = Precedence::of(&graph, self) else {
                return Err(Anomaly::cycle(self, cycle::shortest(&graph)));
            };
            if rounds_left == 0 {
                break;
            }
            if should_stop() {
                return Ok(Finding::Stopped);
            }
            rounds_left -= 1;

            let writers = registers.committed_writers(&commits).chain(lists.unordered_writers(&commits));
            let round = Round::new(self, &graph, &precedence, writers);
            for (read, source) in registers.settled_reads(&commits) {
                if let Some(writer) = source {
                    round.order_around_read(&mut inferred, read, writer);
                }
            }
            round.separate_writers(&mut inferred);

            if round.narrow_sources(&mut registers, &commits) {
                graph = self.direct_dependencies(&lists, &registers, &mut commits)?;
                in_graph = 0;
            } else if inferred.dependencies.len() == in_graph {
                break;
            }
        }

        let first_values = registers.first_values.iter().filter_map(|value| self.entry((*value)?)).collect();
        let repeated = lists.repeated.or_else(|| registers.repeated_value(&commits));
        Ok(Finding::Clean { first_values, repeated: repeated.and_then(|value| self.entry(value)) })
    }

    fn direct_dependencies(
        &self,
        lists: &Lists<'_>,
        registers: &Registers<'_>,
        commits: &mut Commits,
    ) -> Result<Graph, Anomaly> {
        registers.confirm_sources(commits)?;
        let mut graph = Graph::new(self, &commits.probable_times(self));
        lists.add_dependencies(&mut graph, commits);
        registers.add_dependencies(&mut graph, commits);
        Ok(graph)
    }

    fn entry(&self, value: ValueId) -> Option<Entry<'_>> {
        Some((&self.keys[self.key_of(value)].name, self.values[value].bytes.as_deref()?))
    }

    /// Returns each key, with whether an answer about it could have been wrong.
    ///
    /// That is so if a read returns a written value, or if it could have had to. It could if real time puts it after a
    /// write, or if its own transaction writes, since others can then depend on it.
    pub(super) fn objects(&self) -> Vec<Object> {
        let mut is_written = vec![false; self.values.len()];
        let mut first_write_ends = vec![NEVER; self.keys.len()];
        // For each key, the first and the last transaction that has certainly changed it.
        let mut writers = vec![None; self.keys.len()];
        for (id, transaction) in self.list.iter().enumerate().filter(|(_, one)| one.outcome != Outcome::Aborted) {
            for step in &transaction.steps {
                let (Step::Write(value) | Step::Append(value)) = *step else { continue };
                let key = self.key_of(value);
                is_written[value] = !self.is_absent(value);
                if transaction.outcome == Outcome::Committed {
                    first_write_ends[key] = first_write_ends[key].min(transaction.ended);
                    writers[key].get_or_insert([id; 2])[1] = id;
                }
            }
        }

        let mut is_observed = vec![false; self.keys.len()];
        for (id, transaction) in self.list.iter().enumerate().filter(|(_, one)| one.outcome == Outcome::Committed) {
            let writes = transaction.writes();
            for step in &transaction.steps {
                let (key, finds_write) = match *step {
                    Step::Read(value) => (self.key_of(value), is_written[value]),
                    Step::ReadList(key, ref elements) => (key, !elements.is_empty()),
                    _ => continue,
                };
                let follows_write = self.isolation.has_real_time() && first_write_ends[key] < self.earliest_time(id);
                let meets_other_writer = writes && writers[key].is_some_and(|writers| writers != [id; 2]);
                is_observed[key] |= finds_write || follows_write || meets_other_writer;
            }
        }

        let objects = self.keys.iter().zip(is_observed).map(|(key, is_observed)| Object {
            key: key.name.clone(),
            model: if key.is_list { Model::List } else { Model::Register },
            is_observed,
        });
        objects.collect()
    }

    /// Counts the compare-and-sets that have found another value. Only the check of linearizability judges them.
    pub(crate) fn mismatch_count(&self) -> usize {
        self.list.iter().filter(|transaction| matches!(transaction.steps[..], [Step::Mismatch { .. }])).count()
    }
}

//! Compares the check with a search of all orders, on small random histories.
//!
//! The histories come from a store that sometimes reads an old state, or applies only a part of a transaction. The
//! check must never accuse a history that the search accepts. With `--nocapture`, the tests print how many others it
//! misses.

use super::Isolation;
use crate::history::edn;
use crate::history::linearizability::{Initial, Options};
use xxhash_rust::xxh3::xxh3_64_with_seed;

const HISTORIES: u64 = 2000;
const KEYS: usize = 3;

/// The elements of each key. A register has one, or none if it is absent.
type State = [Vec<usize>; KEYS];

#[derive(Clone, Debug)]
enum Step {
    Read(Vec<usize>),
    Write(Vec<usize>),
    Append(usize),
    /// The expected value and the new one.
    Swap(Vec<usize>, usize),
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Outcome {
    Ok,
    Fail,
    Mismatch,
    Info,
}

#[derive(Clone, Debug)]
struct Transaction {
    steps: Vec<(usize, Step)>,
    outcome: Outcome,
    asked: usize,
    ended: usize,
}

/// A sequence of numbers that its seed determines.
struct Choices(u64);

impl Choices {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = xxh3_64_with_seed(b"next", self.0);
        usize::try_from(self.0 % limit as u64).unwrap()
    }
}

/// The kinds of histories.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Workload {
    Lists,
    /// Each value is written once, but keys are also deleted.
    Registers,
    /// Values repeat, and keys begin with some of them.
    OldRegisters,
}

fn generate(seed: u64, workload: Workload) -> (State, Vec<Transaction>) {
    let mut choices = Choices(seed);
    let has_old_data = workload == Workload::OldRegisters;
    let first: State = std::array::from_fn(|_| if has_old_data { vec![choices.below(5)] } else { Vec::new() });
    let mut states = vec![first.clone()];
    let mut last_value = 0;
    let mut history = Vec::new();
    for number in 0..2 + choices.below(5) {
        let old_state = |choices: &mut Choices| states[choices.below(states.len())].clone();
        let mut state = states.last().unwrap().clone();
        let mut view = if choices.below(3) == 0 { old_state(&mut choices) } else { state.clone() };
        let mut outcome = [Outcome::Fail, Outcome::Info].get(choices.below(8)).copied().unwrap_or(Outcome::Ok);
        let takes_effect = choices.below(8)
            < [(Outcome::Ok, 8), (Outcome::Info, 4)].iter().find(|one| one.0 == outcome).map_or(1, |one| one.1);

        let mut steps = Vec::new();
        let step_count = 1 + choices.below(4);
        for _ in 0..step_count {
            let key = choices.below(KEYS);
            last_value = if has_old_data { choices.below(5) } else { last_value + 1 };
            let step = match choices.below(12) {
                0 => Step::Read(old_state(&mut choices)[key].clone()),
                1..=5 => Step::Read(view[key].clone()),
                _ if workload == Workload::Lists => Step::Append(last_value),
                6 => Step::Write(Vec::new()),
                7..=9 if step_count == 1 => Step::Swap(old_state(&mut choices)[key].clone(), last_value),
                _ => Step::Write(vec![last_value]),
            };
            if matches!(&step, Step::Swap(expected, _) if *expected != view[key]) {
                outcome = if outcome == Outcome::Ok { Outcome::Mismatch } else { outcome };
            } else {
                change(&mut view[key], &step);
                if takes_effect && choices.below(12) > 0 {
                    change(&mut state[key], &step);
                }
            }
            steps.push((key, step));
        }
        states.push(state);

        // The remainders keep all times different.
        let moment = 20 + 4 * number;
        let asked = (moment - choices.below(8)) * 16 + number;
        let ended = (moment + choices.below(8)) * 16 + 8 + number;
        history.push(Transaction { steps, outcome, asked, ended });
    }
    (first, history)
}

fn change(value: &mut Vec<usize>, step: &Step) {
    match step {
        Step::Read(_) => {}
        Step::Write(new) => value.clone_from(new),
        Step::Append(element) => value.push(*element),
        Step::Swap(_, new) => *value = vec![*new],
    }
}

fn to_edn(history: &[Transaction], workload: Workload) -> String {
    let value = |elements: &[usize]| match elements {
        _ if workload == Workload::Lists => format!("{elements:?}"),
        [value] => value.to_string(),
        _ => "nil".into(),
    };
    let mut entries = Vec::new();
    for (process, Transaction { steps, outcome, asked, ended }) in history.iter().enumerate() {
        let step = |(key, step): &(usize, Step)| match step {
            Step::Read(elements) => format!("[:r {key} {}]", value(elements)),
            Step::Write(elements) => format!("[:w {key} {}]", value(elements)),
            Step::Append(element) => format!("[:append {key} {element}]"),
            Step::Swap(..) => unreachable!("it is a single operation"),
        };
        let fields = match &steps[..] {
            [(key, Step::Swap(expected, new))] => format!(":f :cas, :key {key}, :value [{} {new}]", value(expected)),
            [(key, Step::Write(new))] if new.is_empty() => format!(":f :delete, :key {key}"),
            [(key, Step::Write(new))] => format!(":f :write, :key {key}, :value {}", value(new)),
            [(key, Step::Read(elements))] => format!(":f :read, :key {key}, :value {}", value(elements)),
            _ => format!(":f :txn, :value [{}]", String::from_iter(steps.iter().map(step))),
        };
        let kind = format!("{outcome:?}").to_lowercase().replace("mismatch", "fail, :mismatch true");
        entries.push((asked, format!("{{:process {process}, :type :invoke, {fields}}}\n")));
        entries.push((ended, format!("{{:process {process}, :type :{kind}, {fields}}}\n")));
    }
    entries.sort();
    entries.into_iter().map(|(_, entry)| entry).collect()
}

impl Transaction {
    /// Whether its answer is right if it starts in this state.
    fn fits(&self, state: &State) -> bool {
        let mut view = state.clone();
        self.steps.iter().all(|(key, step)| {
            let fits = match step {
                Step::Read(elements) => self.outcome == Outcome::Info || view[*key] == *elements,
                Step::Swap(expected, _) => (view[*key] == *expected) != (self.outcome == Outcome::Mismatch),
                _ => true,
            };
            change(&mut view[*key], step);
            fits
        })
    }

    fn changes(&self) -> impl Iterator<Item = &(usize, Step)> {
        self.steps.iter().filter(|(_, step)| self.outcome != Outcome::Mismatch && !matches!(step, Step::Read(_)))
    }

    fn is_required(&self) -> bool {
        matches!(self.outcome, Outcome::Ok | Outcome::Mismatch)
    }
}

/// Whether the transactions that are `waiting` and `running` can go on from this state, so that all answers are right.
fn has_order(level: Isolation, state: &State, waiting: &[&Transaction], running: &[&Transaction]) -> bool {
    fn without<'a>(list: &[&'a Transaction], index: usize) -> Vec<&'a Transaction> {
        [&list[..index], &list[index + 1..]].concat()
    }
    if !waiting.iter().any(|transaction| transaction.is_required()) {
        return true;
    }

    let can_commit = |index: usize| {
        let mut state = state.clone();
        running[index].changes().for_each(|(key, step)| change(&mut state[*key], step));
        has_order(level, &state, waiting, &without(running, index))
    };
    let can_start = |index: usize| {
        let next = waiting[index];
        let must_wait = match level {
            Isolation::SnapshotIsolation => {
                let mut locked = running.iter().flat_map(|other| other.changes());
                locked.any(|(key, _)| next.changes().any(|(own, _)| own == key))
            }
            Isolation::Serializable => !running.is_empty(),
            Isolation::StrictSerializable => {
                !running.is_empty() || waiting.iter().any(|other| other.is_required() && other.ended < next.asked)
            }
        };
        !must_wait
            && next.fits(state)
            && has_order(level, state, &without(waiting, index), &[running, &[next]].concat())
    };
    (0..running.len()).any(can_commit) || (0..waiting.len()).any(can_start)
}

/// Returns the number of histories that the search rejects, and how many of them the check does not.
fn compare(workload: Workload, level: Isolation) -> (u64, u64) {
    let (mut wrong, mut missed) = (0, 0);
    for seed in 0..HISTORIES {
        let (first, history) = generate(seed, workload);
        let possible = Vec::from_iter(history.iter().filter(|transaction| transaction.outcome != Outcome::Fail));
        let is_right = has_order(level, &first, &possible, &[]);

        let text = to_edn(&history, workload);
        let recorded = edn::parse_for(&text, level).unwrap();
        let initial = if workload == Workload::OldRegisters { Initial::Unknown } else { Initial::Absent };
        let judgement = recorded.judge(Some(&initial), Options::default(), &|| false);
        assert!(recorded.unsupported().is_none(), "{:?}\n{text}", recorded.unsupported());
        let explanation =
            recorded.transactions.as_ref().zip(judgement.anomaly.as_ref()).map(|(all, one)| all.explain(one));
        assert!(
            !(is_right && judgement.is_violated()),
            "{level}, seed {seed}, from {first:?}:\n{text}{explanation:#?}"
        );

        wrong += u64::from(!is_right);
        missed += u64::from(!is_right && !judgement.is_violated());
    }
    println!("{workload:?}, {level}: {wrong} of {HISTORIES} histories are wrong, and the check misses {missed}");
    (wrong, missed)
}

#[test]
fn lists_get_the_verdicts_of_the_search() {
    for level in Isolation::ALL {
        let (wrong, missed) = compare(Workload::Lists, level);
        assert!(wrong > HISTORIES / 10 && wrong < HISTORIES * 9 / 10 && missed == 0);
    }
}

#[test]
fn registers_are_never_accused_wrongly_and_rarely_missed() {
    for level in Isolation::ALL {
        let (wrong, missed) = compare(Workload::Registers, level);
        assert!(wrong > HISTORIES / 10 && wrong < HISTORIES * 9 / 10 && missed <= wrong / 20);
    }
}

#[test]
fn repeated_values_and_unknown_old_ones_are_never_accused_wrongly() {
    compare(Workload::OldRegisters, Isolation::StrictSerializable);
}

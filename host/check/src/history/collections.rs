//! Turns the operations of sets, lists, queues and locks into operations on registers. So one checker judges and explains them all.
//!
//! | kind | becomes |
//! |---|---|
//! | list | a text, to which each element is appended |
//! | lock | a register with its owner, which changes by compare-and-set |
//! | set, queue | a register for each element |
//!
//! A read of a set shows many elements, but stays one operation: it reads the element that it has wrong, or else one that it has right.

use super::edn::Mistake;
use super::entry::{Entry, EntryType};
use super::form::Form;
use super::linearizability::Initial;
use super::pairing::{bytes, is_pair};
use std::collections::{BTreeMap, BTreeSet};

const FREE: &str = "free";
const PRESENT: &str = "present";
const QUEUED: &str = "queued";

/// An operation, by the places of its entries.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Pair {
    asked: usize,
    ended: Option<usize>,
}

/// The operations on one key.
struct Object<'a, 'b> {
    entries: &'b mut [Entry<'a>],
    key: Option<String>,
    pairs: Vec<Pair>,
}

fn text(form: &Form<'_>) -> String {
    bytes(form).map_or_else(|| form.to_string(), |bytes| String::from_utf8_lossy(&bytes).into_owned())
}

fn form(text: &str) -> Form<'static> {
    Form::Text(text.to_owned().into())
}

fn elements(form: &Form<'_>) -> Option<Vec<String>> {
    let (Form::List(all) | Form::Set(all)) = form else { return None };
    Some(all.iter().map(text).collect())
}

/// Rewrites the entries of collections. Returns the first value of all keys if the history has nothing else.
pub(super) fn rewrite(entries: &mut [Entry<'_>]) -> Result<Option<Initial>, Mistake> {
    let has_lists = entries.iter_mut().try_fold(false, |has, entry| Ok(has | unwrap_transaction(entry)?))?;
    let has_pairs = entries.iter().any(is_pair);
    let shows_collection = |entry: &Entry<'_>| match (&*entry.f, &entry.value) {
        ("acquire" | "release" | "enqueue" | "dequeue" | "drain", _) => true,
        ("read", Form::List(pair)) if has_pairs && entry.key.is_none() => {
            matches!(pair[..], [_, Form::List(_) | Form::Set(_)])
        }
        ("read", value) => entry.kind == EntryType::Ok && matches!(value, Form::List(_) | Form::Set(_)),
        _ => false,
    };
    if !has_lists && !entries.iter().any(shows_collection) {
        return Ok(None);
    }
    let (mut open, mut objects) = (BTreeMap::new(), BTreeMap::<_, Vec<Pair>>::new());
    for (place, entry) in entries.iter_mut().enumerate() {
        if let (true, None, Form::List(pair)) = (has_pairs, &entry.key, &mut entry.value)
            && pair.len() == 2
        {
            let value = pair.remove(1);
            (entry.key, entry.value) = (pair.pop(), value);
        }
        if entry.kind == EntryType::Invoke {
            let key = entry.key.as_ref().map(text);
            let pairs = objects.entry(key.clone()).or_default();
            open.insert(entry.process.clone(), (key, pairs.len()));
            pairs.push(Pair { asked: place, ended: None });
        } else if let Some((key, number)) = open.remove(&entry.process) {
            objects.entry(key).or_default()[number].ended = Some(place);
        }
    }
    let all = Vec::from_iter(objects.into_iter().map(|(key, pairs)| Object { entries, key, pairs }.rewrite(has_lists)));
    Ok(all.first().filter(|first| all.iter().all(|other| other == *first)).cloned().flatten())
}

/// Turns a transaction of one step into that step. Returns whether it appends to a list.
fn unwrap_transaction(entry: &mut Entry<'_>) -> Result<bool, Mistake> {
    let ("txn", Form::List(steps)) = (&*entry.f, &entry.value) else { return Ok(false) };
    let step = if let [Form::List(step)] = &steps[..] { &step[..] } else { &[] };
    let (f, key, value) = match step {
        [f, key, value] if f.name() == Some("append") => ("append", key, value),
        [f, key, value] if f.name() == Some("r") => ("read", key, value),
        [f, key, value] if f.name() == Some("w") => ("write", key, value),
        _ => {
            let what =
                "expected a transaction of one step, such as [[:append 7 1]] or [[:r 7 nil]]; Elle checks longer ones";
            return Err(Mistake { line: entry.line, what: what.into() });
        }
    };
    (entry.f, entry.key, entry.value) = (f.into(), Some(key.clone()), value.clone());
    Ok(f == "append")
}

impl<'a> Object<'a, '_> {
    /// Rewrites the operations, and returns the first value if they are those of a collection.
    fn rewrite(mut self, has_lists: bool) -> Option<Initial> {
        let has = |names: &[&str]| !self.named(names).is_empty();
        let is_collection =
            self.named(&["read"]).into_iter().any(|read| self.answer(read).and_then(elements).is_some());
        match () {
            () if has(&["acquire", "release"]) => return Some(self.lock()),
            () if has(&["enqueue", "dequeue", "drain"]) => self.queue(),
            () if has(&["write", "put", "cas"]) || !(is_collection || has_lists) => return None,
            () if has(&["append"]) => self.list(),
            () => self.set(),
        }
        Some(Initial::Absent)
    }

    fn named(&self, names: &[&str]) -> Vec<Pair> {
        self.pairs.iter().copied().filter(|pair| names.contains(&&*self.entries[pair.asked].f)).collect()
    }

    fn result(&self, pair: Pair) -> EntryType {
        pair.ended.map_or(EntryType::Info, |ended| self.entries[ended].kind)
    }

    fn answer(&self, pair: Pair) -> Option<&Form<'a>> {
        Some(&self.entries[pair.ended.filter(|_| self.result(pair) == EntryType::Ok)?].value)
    }

    fn argument(&self, pair: Pair) -> String {
        text(&self.entries[pair.asked].value)
    }

    /// Replaces an operation. With an element, it uses the register of that element.
    fn replace(&mut self, pair: Pair, f: &'static str, element: Option<&str>, value: Form<'a>) {
        let of = self.key.as_ref().map_or_else(String::new, |key| format!(" of {key}"));
        let key = element.map(|element| format!("element {element}{of}")).or_else(|| self.key.clone());
        for (place, value) in [pair.asked].into_iter().chain(pair.ended).zip([value.clone(), value]) {
            let entry = &mut self.entries[place];
            (entry.f, entry.key, entry.value) = (f.into(), key.as_deref().map(form), value);
        }
    }

    fn lock(&mut self) -> Initial {
        for pair in self.named(&["acquire", "release"]) {
            let entry = &self.entries[pair.asked];
            let owner =
                if entry.value == Form::Nil { "held".into() } else { format!("held by {}", self.argument(pair)) };
            let change = if entry.f == "acquire" { [FREE, &owner] } else { [&owner, FREE] };
            self.replace(pair, "cas", None, Form::List(change.map(form).into()));
        }
        Initial::Value(FREE.into())
    }

    fn list(&mut self) {
        let joined = |all: &[String]| form(&all.iter().flat_map(|one| [one, " "]).collect::<String>());
        for pair in self.named(&["append"]) {
            self.replace(pair, "append", None, joined(&[self.argument(pair)]));
        }
        for pair in self.named(&["read"]) {
            let all = self.answer(pair).and_then(elements).filter(|all| !all.is_empty());
            self.replace(pair, "read", None, all.map_or(Form::Nil, |all| joined(&all)));
        }
    }

    /// Rewrites the operations that bring elements. Returns those that may have happened, by their element.
    fn writes(&mut self, name: &str, value: &str) -> BTreeMap<String, Vec<Pair>> {
        let mut all = BTreeMap::<_, Vec<_>>::new();
        for pair in self.named(&[name]) {
            let element = self.argument(pair);
            self.replace(pair, "write", Some(&element), form(value));
            if self.result(pair) != EntryType::Fail {
                all.entry(element).or_default().push(pair);
            }
        }
        all
    }

    /// Returns the place of the first acknowledgement of these operations.
    fn acknowledged(&self, pairs: &[Pair]) -> Option<usize> {
        pairs.iter().filter(|pair| self.result(**pair) == EntryType::Ok).filter_map(|pair| pair.ended).min()
    }

    fn set(&mut self) {
        let (pairs, adds) = (self.named(&["read"]), self.writes("add", PRESENT));
        let read = |pair: &Pair| Some((*pair, self.answer(*pair).map(|all| elements(all).unwrap_or_default())?));
        let reads = Vec::from_iter(pairs.iter().filter_map(read));
        for pair in pairs {
            self.replace(pair, "read", None, Form::Nil);
        }
        // The first place after which each element must be there, with the read that has shown it.
        let mut known = BTreeMap::from_iter(
            adds.iter().filter_map(|(element, pairs)| Some((element, (self.acknowledged(pairs)?, None)))),
        );
        for (pair, all) in &reads {
            let mut seen = BTreeSet::new();
            let twice = all.iter().find(|element| !seen.insert(*element));
            let is_unknown = |element: &&String| adds.get(*element).is_none_or(|adds| Some(adds[0].asked) > pair.ended);
            if let Some(element) = twice.or_else(|| all.iter().find(is_unknown)).or(all.last()) {
                self.replace(
                    *pair,
                    "read",
                    Some(element),
                    form(if twice.is_some() { "present twice" } else { PRESENT }),
                );
            }
            for element in all {
                let own = (pair.ended.unwrap_or_default(), Some(*pair));
                known
                    .entry(element)
                    .and_modify(|first| *first = if own.0 < first.0 { own } else { *first })
                    .or_insert(own);
            }
        }
        // Each read must have the elements that were known before it. The first one that lacks any is the culprit.
        let mut by_time = Vec::from_iter(known);
        by_time.sort_by_key(|(_, (place, _))| *place);
        for (pair, all) in &reads {
            let all = BTreeSet::from_iter(all);
            let mut earlier = by_time.iter().take_while(|(_, (place, _))| *place < pair.asked);
            if let Some((element, (_, witness))) = earlier.find(|(element, _)| !all.contains(element)) {
                witness.iter().for_each(|witness| self.replace(*witness, "read", Some(element), form(PRESENT)));
                return self.replace(*pair, "read", Some(element), Form::Nil);
            }
        }
    }

    fn queue(&mut self) {
        let (pairs, enqueues) = (self.named(&["dequeue", "drain"]), self.writes("enqueue", QUEUED));
        let taken = |pair: &Pair| {
            let all = self.answer(*pair)?;
            Some((*pair, elements(all).unwrap_or_else(|| Vec::from_iter((*all != Form::Nil).then(|| text(all))))))
        };
        let (takes, mut counts) = (Vec::from_iter(pairs.iter().filter_map(taken)), BTreeMap::<_, usize>::new());
        takes.iter().flat_map(|(_, all)| all).for_each(|element| *counts.entry(element).or_default() += 1);
        let is_drain = |pair: &Pair| self.entries[pair.asked].f == "drain";
        let drains = BTreeSet::from_iter(pairs.iter().filter(|pair| is_drain(pair)).map(|pair| pair.asked));
        // Each dequeue without a result can have taken any element, and such a drain all of them.
        let unknown = pairs.iter().filter(|pair| self.result(**pair) == EntryType::Info);
        let excused =
            unknown.fold(0, |sum: usize, pair| sum.saturating_add(if is_drain(pair) { usize::MAX } else { 1 }));
        let left = enqueues.iter().filter(|(element, _)| !counts.contains_key(element));
        let mut left = Vec::from_iter(left.filter_map(|(element, pairs)| Some((self.acknowledged(pairs)?, element))));
        left.sort_unstable();
        for pair in pairs {
            self.replace(pair, "read", None, Form::Nil);
        }
        for (pair, all) in &takes {
            let offered = |element: &String| enqueues.get(element).map_or(0, Vec::len);
            let is_drain = drains.contains(&pair.asked);
            let lost = left.get(excused).filter(|(place, _)| (is_drain || all.is_empty()) && *place < pair.asked);
            match (all.iter().find(|element| counts[element] > offered(element)), lost, all.first()) {
                (_, _, Some(element)) if !is_drain && offered(element) <= 1 => {
                    self.replace(*pair, "cas", Some(element), Form::List([QUEUED, "taken"].map(form).into()));
                }
                (Some(element), ..) => {
                    self.replace(*pair, "read", Some(element), form("taken more often than queued"));
                }
                (None, Some((_, element)), _) => self.replace(*pair, "read", Some(element), Form::Nil),
                (None, None, _) => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::edn;
    use super::super::judgement::judge;
    use super::super::linearizability::{Options, Verdict};
    use proptest::prelude::*;

    /// Judges entries such as `0 invoke add 1`, with `;` between them. `add 1 = 1` is an operation of process 9 with its answer.
    fn holds(entries: &str) -> bool {
        let entry = |process: &str, kind: &str, call: &str| {
            let (f, value) = call.split_once(' ').unwrap_or((call, "nil"));
            format!("{{:process {process}, :type :{kind}, :f :{f}, :value {value}}}\n")
        };
        let line = |line: &str| match (line.split_once(" = "), &Vec::from_iter(line.splitn(3, ' '))[..]) {
            (Some((call, answer)), [f, ..]) => entry("9", "invoke", call) + &entry("9", "ok", &format!("{f} {answer}")),
            (_, words) => entry(words[0], words[1], words[2]),
        };
        let recorded = edn::parse(&entries.split("; ").map(line).collect::<String>()).unwrap();
        let judged = judge(&recorded.history, recorded.failed(), recorded.initial(), Options::default(), &|| false);
        judged.checked.report.verdict == Verdict::Linearizable
    }

    #[test]
    fn each_kind_has_its_violations_and_its_correct_twins() {
        for (start, right, wrong) in [
            ("add 1 = 1; add 2 = 2", "read = #{1 2}", "read = #{1}"),
            ("add 1 = 1", "read = [1]", "read = [1 1]"),
            ("add 1 = 1; 0 invoke add 2; 0 fail add 2", "read = #{1}", "read = #{2 1}"),
            ("add 1 = 1; 0 invoke add 2; 0 info add 2", "read = #{1}; read = #{1 2}", "read = #{2 1}; read = #{1}"),
            ("add [a 1] = [a 1]; add [b 2] = [b 2]", "read [a nil] = [a #{1}]", "read [a nil] = [a #{2}]"),
            ("append 1 = 1; append 2 = 2", "read = [1 2]", "read = [2 1]"),
            (
                "txn [[:append 7 1]] = [[:append 7 1]]",
                "txn [[:r 7 nil]] = [[:r 7 [1]]]",
                "txn [[:r 7 nil]] = [[:r 7 nil]]",
            ),
            ("acquire = nil", "release = nil; acquire = nil", "acquire = nil"),
            ("acquire 1 = 1", "release 1 = 1", "release 2 = 2"),
            ("enqueue 1 = 1; enqueue 2 = 2; dequeue = 2", "dequeue = 1; dequeue = nil", "dequeue = 2"),
            ("enqueue 1 = 1; enqueue 2 = 2", "drain = [2 1]", "drain = [2]"),
            ("enqueue 1 = 1; dequeue = 1", "drain = []", "drain = [1]"),
            ("enqueue 1 = 1; enqueue 1 = 1; dequeue = 1", "dequeue = 1", "dequeue = 1; dequeue = 1"),
            ("enqueue 1 = 1; 0 invoke dequeue", "dequeue = nil", "enqueue 2 = 2; dequeue = nil"),
            ("enqueue 1 = 1", "dequeue = 1", "dequeue = 3"),
        ] {
            assert_eq!([right, wrong].map(|end| holds(&format!("{start}; {end}"))), [true, false], "{start}; {wrong}");
        }
    }

    #[test]
    fn a_longer_transaction_is_refused() {
        let mistake = edn::parse("{:process 0, :type :invoke, :f :txn, :value [[:r 1 nil] [:r 2 nil]]}").unwrap_err();
        assert!(mistake.what.contains("one step"), "{mistake:?}");
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..ProptestConfig::with_cases(500) })]

        /// The reference reads each element of a set as a register of its own.
        #[test]
        fn a_set_has_the_verdict_of_its_elements(steps in prop::collection::vec((0..3_usize, 0..2_u8, 0..8_u8), 1..14)) {
            let (mut open, mut whole, mut single) = ([None; 3], vec!["add 7 = 7; read = #{7}".to_owned()], [vec![], vec![]]);
            for (process, element, choice) in steps {
                let (kind, (element, is_add)) = match open[process].take() {
                    Some(call) => (["ok", "ok", "ok", "fail"][usize::from(choice / 2 % 4)], call),
                    None => ("invoke", *open[process].insert((element, choice < 4))),
                };
                let has = |own: u8| kind == "ok" && choice >> own & 1 == 1;
                let all = Vec::from_iter((0..2).filter(|own| has(*own)).map(|own| own.to_string())).join(" ");
                let call = if is_add { format!("add {element}") } else if kind == "ok" { format!("read #{{7 {all}}}") } else { "read".into() };
                whole.push(format!("{process} {kind} {call}"));
                for (own, entries) in (0..2).zip(&mut single).filter(|(own, _)| !is_add || *own == element) {
                    entries.push(format!("{process} {kind} {}", if is_add { "write 1" } else if has(own) { "read 1" } else { "read 0" }));
                }
            }
            let expected = single.iter().all(|entries| holds(&[&["write 0 = 0".to_owned()], &entries[..]].concat().join("; ")));
            prop_assert_eq!(holds(&whole.join("; ")), expected, "{:?}", whole);
        }
    }
}

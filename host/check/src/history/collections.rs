//! Turns the operations of sets, lists, queues and locks into operations on registers. So one checker judges and explains them all.
//!
//! | kind | becomes |
//! |---|---|
//! | list | a text, to which each element is appended |
//! | lock | a register with its owner, which changes by compare-and-set |
//! | set, queue, long list | a register for each element |
//!
//! Registers of single elements cannot express a whole set or queue. So `growing` and `queue` decide, and the registers show their result: a
//! wrong answer becomes an impossible read of the element that it has wrong. Any other answer reads an element that it has right.

mod growing;
mod queue;
#[cfg(test)]
mod tests;

use super::entry::{Entry, EntryType};
use super::form::{Form, Mistake, quoted, text};
use super::pairing::Pair;
use super::scope::{Model, Object};
use super::{Answer, Call, Operation};
use raftbox_event::sorted::SharedSort as _;
use std::collections::BTreeMap;

/// The first value of a lock.
pub(super) const FREE: &str = "free";
const PRESENT: &str = "present";
const QUEUED: &str = "queued";
const TAKEN: &str = "taken";
/// The starts of the value of a held lock, and of the key of an element.
const HELD: &str = "held";
const ELEMENT: &str = "element ";

/// The end of an operation without a result.
const NEVER: usize = usize::MAX;

/// The most elements of a list that becomes a text. A short text explains a violation better, but its cost is quadratic. Tests cover both forms.
const TEXT_MAX: usize = if cfg!(test) { 2 } else { 100 };

/// The collections of a history.
#[derive(Clone, Debug, Default)]
pub(super) struct Collections {
    pub(super) objects: Vec<Object>,
    /// The model of each request, by its place from 0. Empty without collections.
    pub(super) models: Vec<Model>,
    /// The key of a queue that has too many possible orders.
    pub(super) undecided: Option<Vec<u8>>,
}

/// The operations of a set, a list or a queue, with numbers for the elements.
#[derive(Default)]
struct Elements {
    all: Vec<Element>,
    numbers: BTreeMap<String, usize>,
    /// In the order of their ends.
    outputs: Vec<Output>,
}

struct Element {
    name: String,
    /// The start and the end of each operation that may have added it.
    adds: Vec<(usize, usize)>,
    /// The number of times that answers have it.
    shown: usize,
}

/// A read, dequeue or drain that succeeded.
struct Output {
    pair: Pair,
    ended: usize,
    elements: Vec<usize>,
    finds_empty: bool,
}

/// An answer that no order explains, as an impossible read of one element.
struct Flaw {
    culprit: Pair,
    element: usize,
    /// `None` if the answer lacks the element.
    state: Option<String>,
    /// An earlier read that has the element.
    witness: Option<Pair>,
}

impl Flaw {
    fn impossible(culprit: Pair, element: usize, state: impl Into<String>) -> Self {
        Self { culprit, element, state: Some(state.into()), witness: None }
    }
}

impl Element {
    fn is_repeated(&self) -> bool {
        self.adds.len() > 1
    }

    fn acknowledged(&self) -> usize {
        self.adds.iter().map(|(_, end)| *end).fold(NEVER, usize::min)
    }
}

impl Elements {
    fn number(&mut self, form: &Form<'_>) -> usize {
        *self.numbers.entry(name(form)).or_insert_with_key(|name| {
            self.all.push(Element { name: name.clone(), adds: Vec::new(), shown: 0 });
            self.all.len() - 1
        })
    }

    /// Whether an answer has an element, or was requested after an element was acknowledged.
    fn are_observed(&self) -> bool {
        let first = self.all.iter().map(Element::acknowledged).fold(NEVER, usize::min);
        self.outputs.iter().any(|output| !output.elements.is_empty() || output.pair.asked > first)
    }
}

/// Returns the name of an element. Names with spaces between them can be split in only one way.
fn name(form: &Form<'_>) -> String {
    let text = text(form);
    if text.is_empty() || text.contains([' ', '"']) { quoted(&text) } else { text }
}

fn shows_elements(entry: &Entry<'_>) -> bool {
    entry.kind == EntryType::Ok && entry.is_read() && matches!(entry.value, Form::List(_) | Form::Set(_))
}

fn writes_list(entry: &Entry<'_>) -> bool {
    entry.operation() == "write" && matches!(entry.value, Form::List(_) | Form::Set(_))
}

/// Returns the names of the operations of a collection. The first one adds an element.
fn operations(model: Model) -> &'static [&'static str] {
    match model {
        Model::Set => &["add", "read", "get"],
        Model::List => &["append", "read", "get"],
        Model::Queue => &["enqueue", "dequeue", "drain"],
        Model::Lock => &["acquire", "release"],
        Model::Register | Model::VersionedRegister => &[],
    }
}

/// Rewrites the entries of collections. `has_lists`: whether transactions append.
pub(super) fn rewrite(entries: &mut [Entry<'_>], pairs: &[Pair], has_lists: bool) -> Result<Collections, Mistake> {
    // If registers hold lists, the answer to a read does not show that its key is a set.
    let holds_lists = entries.iter().any(writes_list);
    let (mut found, has_elements) = (Collections::default(), has_lists || entries.iter().any(shows_elements));
    let has = |model| entries.iter().any(|entry| operations(model).contains(&&*entry.f));
    if !has_elements && !has(Model::Queue) && !has(Model::Lock) {
        return Ok(found);
    }
    found.models = vec![Model::Register; entries.len()];
    let mut keys = Vec::from_iter(pairs.iter().map(|pair| (entries[pair.asked].key(), *pair)));
    keys.shared_sort();
    for group in keys.chunk_by(|one, next| one.0 == next.0) {
        let ((key, first), pairs) = (&group[0], &Vec::from_iter(group.iter().map(|(_, pair)| *pair)));
        let mut collection = Collection { key: entries[first.asked].key.as_ref().map(text), entries, pairs };
        let Some(model) = collection.model(has_elements, holds_lists)? else { continue };
        pairs.iter().for_each(|pair| found.models[pair.asked] = model);
        let is_observed = if model == Model::Lock {
            collection.lock()?;
            pairs.len() > 1 && pairs.iter().any(|pair| collection.answer(*pair).is_some())
        } else {
            let elements = collection.elements(model)?;
            if collection.rewrite(model, &elements).is_err() {
                found.undecided = Some(key.clone());
            }
            elements.are_observed()
        };
        found.objects.push(Object { key: key.clone(), model, is_observed });
    }
    Ok(found)
}

/// The released `Operation` has no field for its kind of collection. So these methods infer that from the values that this module wrote.
#[doc(hidden)]
impl Operation {
    /// Returns the name that its client used, if it changes a set, a queue or a lock. Also returns the reason why no order can have it.
    #[must_use]
    pub fn on_collection(&self) -> Option<(String, &'static str)> {
        let (old, new) = match &self.call {
            Call::Put(new) => ("", str::from_utf8(new).ok()?),
            Call::CompareAndSet(Some(old), new) => (str::from_utf8(old).ok()?, str::from_utf8(new).ok()?),
            _ => return None,
        };
        let is_element = self.key.starts_with(ELEMENT.as_bytes());
        let owner = |value: &str| value.strip_prefix(HELD).map(|owner| raftbox_event::printable(owner).into_owned());
        Some(match (old, new) {
            // Only a register answers in this way.
            _ if matches!(self.answered, Some((_, Answer::Swapped(false)))) => return None,
            ("", PRESENT) if is_element => ("add".into(), ""),
            ("", QUEUED) if is_element => ("enqueue".into(), ""),
            (QUEUED, TAKEN) if is_element => ("dequeue".into(), "that element was dequeued twice"),
            (FREE, held) => (format!("acquire{}", owner(held)?), "the lock was not free"),
            (held, FREE) => (format!("release{}", owner(held)?), "that owner did not hold the lock"),
            _ => return None,
        })
    }

    /// Whether its answer only says that it is done.
    #[doc(hidden)]
    #[must_use]
    pub fn is_acknowledged(&self) -> bool {
        self.answered.as_ref().is_some_and(|(_, answer)| *answer == Answer::Done || self.on_collection().is_some())
    }

    /// Returns its call and its answer, in the words of its client.
    #[must_use]
    pub fn words(&self) -> (String, Option<String>) {
        let answer = self.answered.as_ref().map(|(_, answer)| answer);
        match self.on_collection() {
            Some((call, _)) => (call, answer.map(|_| Answer::Done.to_string())),
            None => (self.call.to_string(), answer.map(Answer::to_string)),
        }
    }
}

/// Turns a transaction of one step into that step. Returns whether it appends to a list.
pub(super) fn unwrap_transaction(entry: &mut Entry<'_>) -> Result<bool, Mistake> {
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

/// The operations on one key.
struct Collection<'a, 'b> {
    entries: &'b mut [Entry<'a>],
    key: Option<String>,
    pairs: &'b [Pair],
}

impl<'a> Collection<'a, '_> {
    /// Returns the model; `None` for a register. `has_elements`: whether the history has sets or lists.
    fn model(&self, has_elements: bool, holds_lists: bool) -> Result<Option<Model>, Mistake> {
        let requests = || self.pairs.iter().map(|pair| &self.entries[pair.asked]);
        let answers = || self.pairs.iter().filter_map(|pair| Some((pair, self.answer(*pair)?)));
        let has = |names: &[&str]| requests().any(|request| names.contains(&&*request.f));
        let foreign = |model| requests().find(|request| !operations(model).contains(&&*request.f));
        let growing = if has(&["append"]) { Model::List } else { Model::Set };
        let is_silent = |(pair, answer): (&Pair, &Entry<'_>)| {
            answer.value == Form::Nil || !answer.is_read() && answer.value == self.entries[pair.asked].value
        };
        let model = if has(operations(Model::Lock)) {
            Model::Lock
        } else if has(operations(Model::Queue)) {
            Model::Queue
        } else if has(&["write", "put", "cas"]) || (holds_lists && !has(&["add", "append"])) {
            // A register can have a list as its value.
            return Ok(None);
        } else if answers().any(|(_, answer)| shows_elements(answer))
            || (has_elements && foreign(growing).is_none() && answers().all(is_silent))
        {
            growing
        } else {
            return Ok(None);
        };
        let Some(request) = foreign(model) else { return Ok(Some(model)) };
        let (kind, known) = (model.name(), operations(model).join(", "));
        Err(request.mistake(format!("this {kind} has no operation :{}; supported are {known}", request.f)))
    }

    fn result(&self, pair: Pair) -> EntryType {
        pair.ended.map_or(EntryType::Info, |ended| self.entries[ended].kind)
    }

    fn answer(&self, pair: Pair) -> Option<&Entry<'a>> {
        Some(&self.entries[pair.ended?]).filter(|answer| answer.kind == EntryType::Ok)
    }

    fn adds(&self, pair: Pair, model: Model) -> bool {
        self.entries[pair.asked].f == operations(model)[0]
    }

    fn elements(&self, model: Model) -> Result<Elements, Mistake> {
        let mut found = Elements::default();
        for &pair in self.pairs.iter().filter(|pair| self.adds(**pair, model)) {
            let (request, answer) = (&self.entries[pair.asked], self.answer(pair));
            if request.value == Form::Nil {
                return Err(request.mistake(format!("this :{} has no value", request.f)));
            }
            answer.map_or(Ok(()), |answer| answer.confirms(request))?;
            if self.result(pair) != EntryType::Fail {
                let number = found.number(&request.value);
                found.all[number].adds.push((pair.asked, answer.and(pair.ended).unwrap_or(NEVER)));
            }
        }
        for &pair in self.pairs.iter().filter(|pair| !self.adds(**pair, model)) {
            let Some((answer, ended)) = self.answer(pair).zip(pair.ended) else { continue };
            let forms = match (&answer.value, answer.f == "dequeue") {
                (Form::Nil, _) => &[],
                (one, true) if found.numbers.contains_key(&name(one)) => std::slice::from_ref(one),
                (Form::Keyword("empty"), true) => &[],
                (Form::List(all), _) => &all[..],
                (Form::Set(all), _) if model != Model::List => all,
                (one, true) => std::slice::from_ref(one),
                (other, false) => {
                    let what = format!("expected the elements of this {}, for example [1 2]", model.name());
                    return Err(answer.mistake(format!("{what}, but found {}", other.shown())));
                }
            };
            let elements = Vec::from_iter(forms.iter().map(|form| found.number(form)));
            elements.iter().for_each(|element| found.all[*element].shown += 1);
            found.outputs.push(Output { pair, ended, finds_empty: forms.is_empty() || answer.f == "drain", elements });
        }
        found.outputs.shared_sort_by_key(|output| output.ended);
        Ok(found)
    }

    /// Replaces an operation. With an element, it uses the register of that element.
    fn replace(&mut self, pair: Pair, f: &'static str, element: Option<&str>, value: Form<'a>) {
        let of = self.key.as_ref().map_or_else(String::new, |key| format!(" of {key}"));
        let key = element.map(|element| format!("{ELEMENT}{element}{of}")).or_else(|| self.key.clone());
        self.entries[pair.asked].key = key.map(Form::text);
        for (place, value) in [pair.asked].into_iter().chain(pair.ended).zip([value.clone(), value]) {
            let entry = &mut self.entries[place];
            (entry.f, entry.value, entry.unequal) = (f.into(), value, false);
        }
    }

    fn lock(&mut self) -> Result<(), Mistake> {
        let has_owners = self.pairs.iter().any(|pair| self.entries[pair.asked].value != Form::Nil);
        for &pair in self.pairs {
            let request = &self.entries[pair.asked];
            if has_owners && request.value == Form::Nil {
                return Err(
                    request.mistake(format!("this :{} has no owner, but others of this lock have one", request.f))
                );
            }
            let answer = self.answer(pair).filter(|answer| !answer.has_unchecked_value(request));
            answer.map_or(Ok(()), |answer| answer.confirms(request))?;
            let owner = if has_owners { format!("{HELD} by {}", text(&request.value)) } else { HELD.into() };
            let change = if request.f == "acquire" { [FREE, &owner] } else { [&owner, FREE] };
            self.replace(pair, "cas", None, Form::List(change.map(Form::text).into()));
        }
        Ok(())
    }

    fn flaw(&self, model: Model, elements: &Elements) -> Result<Option<Flaw>, queue::Undecided> {
        if model != Model::Queue {
            return Ok(growing::flaw(elements, model == Model::List));
        }
        let unknown =
            self.pairs.iter().filter(|pair| !self.adds(**pair, model) && self.result(**pair) == EntryType::Info);
        let most = |pair: &Pair| (pair.asked, if self.entries[pair.asked].f == "drain" { usize::MAX } else { 1 });
        queue::flaw(elements, &Vec::from_iter(unknown.map(most)))
    }

    /// Rewrites a set, a list or a queue.
    fn rewrite(&mut self, model: Model, elements: &Elements) -> Result<(), queue::Undecided> {
        let Elements { all, outputs, .. } = elements;
        let is_short = model == Model::List && all.len() <= TEXT_MAX;
        let flaw = if is_short { Ok(None) } else { self.flaw(model, elements) };
        // Only a search can order equal elements of a list.
        let needs_search = model == Model::List && matches!(flaw, Ok(None)) && all.iter().any(Element::is_repeated);
        let is_text = is_short || needs_search;
        let there = || Form::text(if model == Model::Queue { QUEUED } else { PRESENT });
        for &pair in self.pairs {
            match self.adds(pair, model).then(|| name(&self.entries[pair.asked].value)) {
                Some(name) if is_text => self.replace(pair, "append", None, Form::text(name + " ")),
                Some(name) => self.replace(pair, "write", Some(&name), there()),
                None => self.replace(pair, "read", None, Form::Nil),
            }
        }
        let is_swapped = |element: usize| model == Model::Queue && !all[element].is_repeated();
        for Output { pair, elements, .. } in outputs {
            let Some(&last) = elements.last() else { continue };
            if is_text {
                let text: String = elements.iter().flat_map(|element| [&all[*element].name, " "]).collect();
                self.replace(*pair, "read", None, Form::text(text));
            } else if is_swapped(last) {
                self.replace(*pair, "cas", Some(&all[last].name), Form::List(vec![there(), Form::text(TAKEN)]));
            } else {
                self.replace(*pair, "read", Some(&all[last].name), there());
            }
        }
        let Some(Flaw { culprit, element, state, witness }) = flaw? else { return Ok(()) };
        // Two dequeues of one element already contradict each other, and the explanation names both.
        let takers =
            Vec::from_iter(outputs.iter().filter(|output| output.elements == [element]).map(|output| output.pair));
        if !(is_swapped(element) && takers.len() > 1 && takers.contains(&culprit)) {
            witness.iter().for_each(|witness| self.replace(*witness, "read", Some(&all[element].name), there()));
            self.replace(culprit, "read", Some(&all[element].name), state.map_or(Form::Nil, Form::text));
        }
        Ok(())
    }
}

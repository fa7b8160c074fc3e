//! Describes a *scope*, the record of what a search has really tested: the faults that happened, the properties that
//! were judged, and the limits of a result.
//!
//! A full report has an overview, then the exceptions that qualify a pass, and then the *gaps*, which were asked for
//! and never happened. `brief` shortens the same lines for one screen.
//!
//! ```text
//! faults: crash 12, partition 7; never: pause                                      overview
//! judged: 14 properties                                                            overview
//! excused: 6 failures (exit), first in seed 4; `excuses = false` reports them      exception
//! warning: the fault `pause` never happened: no seed drew it; ...                  gap
//! ```

use super::{Item, Scope, Topic};

/// The most properties that a line names.
const NAMED_MAX: usize = 10;

fn join_names(items: &[(&str, &Item)]) -> String {
    Vec::from_iter(items.iter().map(|(name, _)| *name)).join(", ")
}

impl Scope {
    /// Returns the faults and moves that happened and the judged properties in a few words, each with its label.
    #[must_use]
    pub fn overview(&self) -> Vec<(&'static str, String)> {
        let mut lines = Vec::new();
        for (label, topic) in [("faults", Topic::Fault), ("moves", Topic::Move), ("judged", Topic::Property)] {
            if self.total(topic).is_some() {
                lines.push((label, self.summarize_topic(topic)));
            }
        }
        lines.extend(self.situation_line().map(|line| ("kept", line)));
        lines
    }

    /// Says how many runs of a *kept file*, a regression test, have reached the conditions of its original failure.
    /// Returns `None` if none has.
    #[must_use]
    pub fn situation_line(&self) -> Option<String> {
        let (situation, item) = self.items(Topic::Situation).find(|(_, item)| item.count > 0)?;
        Some(format!("the situation ({situation}) was reached in {} of {} seeds", item.count, self.runs))
    }

    fn summarize_topic(&self, topic: Topic) -> String {
        let (happened, absent): (Vec<_>, Vec<_>) = self.items(topic).partition(|(_, item)| item.count > 0);
        if happened.is_empty() {
            return "none".into();
        }

        let text = if matches!(topic, Topic::Fault | Topic::Move) {
            Vec::from_iter(happened.iter().map(|(name, item)| format!("{name} {}", item.count))).join(", ")
        } else if happened.len() > NAMED_MAX {
            format!("{} properties", happened.len())
        } else {
            join_names(&happened)
        };
        if absent.is_empty() { text } else { format!("{text}; never: {}", join_names(&absent)) }
    }

    /// Returns one line with the properties that were off, grouped by the note or key that would switch them on.
    pub(super) fn unjudged_line(&self) -> Option<String> {
        // Unlike a map, a list keeps the groups in the order of their first properties.
        let mut groups: Vec<(&str, Vec<&str>)> = Vec::new();
        for (property, remedy) in self.disabled_properties() {
            match groups.iter_mut().find(|(group_remedy, _)| *group_remedy == remedy) {
                Some((_, properties)) => properties.push(property),
                None => groups.push((remedy, vec![property])),
            }
        }
        if groups.is_empty() {
            return None;
        }

        let parts = groups.iter().map(|(remedy, properties)| format!("{} (add {remedy})", properties.join(", ")));
        Some(format!("not judged: {}", Vec::from_iter(parts).join("; ")))
    }

    /// Returns the sentences that qualify a result: choices of the build, known and excused failures, and the parts
    /// that were left out or not judged.
    #[must_use]
    pub fn exceptions(&self) -> Vec<String> {
        let mut lines = Vec::from_iter(self.build_lines());
        for (name, item) in self.items(Topic::Known) {
            let (outcome, detail) = self.known_failure(name, item);
            lines.push(outcome + &detail);
        }
        lines.extend(self.excuse_lines());
        lines.extend(self.last_lines());
        lines.extend(self.left_out_lines());
        lines.extend(self.unjudged_line());
        lines.extend(self.examined.unjudged_groups());
        lines
    }

    /// Returns a sentence for each reason why failures do not count.
    pub fn excuse_lines(&self) -> impl Iterator<Item = String> {
        self.items(Topic::Excused).map(|(reason, item)| self.excuse_line(reason, item))
    }

    /// Returns a sentence for each different last line of the excused exits.
    pub fn last_lines(&self) -> impl Iterator<Item = String> {
        self.items(Topic::LastLine).map(|(_, item)| {
            let exits =
                if item.count == 1 { "an excused exit".into() } else { format!("{} excused exits", item.count) };
            format!("last line of {exits}{}: {}", self.first_seed_of(item), item.why)
        })
    }

    /// Returns the words that name the first seed with an item, unless there is only one run.
    fn first_seed_of(&self, item: &Item) -> String {
        match item.seed {
            Some(seed) if self.runs != 1 => format!(", first in seed {seed}"),
            _ => String::new(),
        }
    }

    /// Describes the failures that do not count for one reason, and the way to make them count.
    fn excuse_line(&self, reason: &str, item: &Item) -> String {
        let count = item.count;
        let noun = if count == 1 { "failure" } else { "failures" };
        let pronoun = if count == 1 { "it" } else { "them" };
        let example = self.first_seed_of(item);
        // For an excuse, `why` has the flag that turns it off, unless that is the usual key.
        let switch = if item.why.is_empty() { "excuses = false" } else { &item.why };
        format!("excused: {count} {noun} ({reason}){example}; `{switch}` reports {pronoun}")
    }

    pub(super) fn left_out_lines(&self) -> impl Iterator<Item = String> {
        self.items(Topic::LeftOut).map(|(name, Item { count, why, .. })| format!("left out: {name} ({count}): {why}"))
    }

    pub(super) fn build_lines(&self) -> impl Iterator<Item = String> {
        self.items(Topic::Build).map(|(choice, _)| format!("built with {choice}"))
    }

    /// Describes a failure that the user's file accepts, in two parts: whether it occurred, and the rest of the
    /// sentence.
    pub(super) fn known_failure(&self, name: &str, item: &Item) -> (String, String) {
        let Item { count, seed: first_seed, why, .. } = item;
        match first_seed {
            None => {
                let remedy = " here; if no long search shows it, remove it, or compare it with the failures";
                (format!("known: {name} did not occur"), remedy.into())
            }
            Some(_) if self.runs == 1 => (format!("known: {name}"), format!(": {why}")),
            Some(seed) => {
                let outcome = format!("known: {name} in {count} of {} seeds, first in seed {seed}", self.runs);
                (outcome, format!(": {why}"))
            }
        }
    }

    /// Returns the overview, the exceptions and the gaps.
    #[must_use]
    pub fn lines(&self) -> Vec<String> {
        let overview = self.overview().into_iter().map(|(label, text)| format!("{label}: {text}"));
        overview.chain(self.exceptions()).chain(self.gaps().iter().map(ToString::to_string)).collect()
    }
}

//! Describes a scope to people.

use super::{Item, Scope, Topic};

/// The most properties that a line names.
const NAMED_MAX: usize = 10;

fn names(items: &[(&str, &Item)]) -> String {
    Vec::from_iter(items.iter().map(|(name, _)| *name)).join(", ")
}

impl Scope {
    /// Returns the faults that happened and the judged properties in a few words, each with its label.
    #[must_use]
    pub fn overview(&self) -> Vec<(&'static str, String)> {
        let line = |(label, topic)| {
            self.total(topic)?;
            let (some, none): (Vec<_>, Vec<_>) = self.of(topic).partition(|(_, item)| item.count > 0);
            let text = match topic {
                _ if some.is_empty() => return Some((label, "none".into())),
                Topic::Fault => {
                    Vec::from_iter(some.iter().map(|(name, item)| format!("{name} {}", item.count))).join(", ")
                }
                _ if some.len() > NAMED_MAX => format!("{} properties", some.len()),
                _ => names(&some),
            };
            Some((label, if none.is_empty() { text } else { format!("{text}; never: {}", names(&none)) }))
        };
        [("faults", Topic::Fault), ("judged", Topic::Property)].into_iter().filter_map(line).collect()
    }

    /// Returns one line with the properties that were off, and what switches them on.
    pub(super) fn off_line(&self) -> Option<String> {
        let mut groups: Vec<(&str, Vec<&str>)> = Vec::new();
        for (property, needs) in self.off() {
            match groups.iter_mut().find(|(known, _)| *known == needs) {
                Some((_, properties)) => properties.push(property),
                None => groups.push((needs, vec![property])),
            }
        }
        let parts =
            Vec::from_iter(groups.iter().map(|(needs, properties)| format!("{} (add {needs})", properties.join(", "))));
        (!parts.is_empty()).then(|| format!("not judged: {}", parts.join("; ")))
    }

    /// Returns a sentence for each choice of the build, known failure, ground of excuses and part that was left out, and for the properties that were off.
    #[must_use]
    pub fn exceptions(&self) -> Vec<String> {
        let excused = self.of(Topic::Excused).map(|(ground, Item { count, seed, why, .. })| {
            let example =
                seed.filter(|_| self.runs != 1).map_or(String::new(), |seed| format!(", first in seed {seed}"));
            let (noun, pronoun) = if *count == 1 { ("failure", "it") } else { ("failures", "them") };
            let switch = if why.is_empty() { "excuses = false" } else { why };
            format!("excused: {count} {noun} ({ground}){example}; `{switch}` reports {pronoun}")
        });
        self.builds_and_known()
            .chain(excused)
            .chain(self.left_out())
            .chain(self.off_line())
            .chain(self.examined.unjudged_groups())
            .collect()
    }

    pub(super) fn left_out(&self) -> impl Iterator<Item = String> {
        self.of(Topic::LeftOut).map(|(name, Item { count, why, .. })| format!("left out: {name} ({count}): {why}"))
    }

    pub(super) fn builds_and_known(&self) -> impl Iterator<Item = String> {
        let known = self.of(Topic::Known).map(|(name, Item { count, seed, why, .. })| match seed {
            None => format!("known: {name} did not occur; remove it if it is fixed, or compare it with the messages of failing seeds"),
            Some(_) if self.runs == 1 => format!("known: {name}: {why}"),
            Some(seed) => format!("known: {name} in {count} of {} seeds, first in seed {seed}: {why}", self.runs),
        });
        let build = self.of(Topic::Build).map(|(choice, _)| format!("built with {choice}"));
        build.chain(known)
    }

    /// Returns the overview, the exceptions and the gaps.
    #[must_use]
    pub fn lines(&self) -> Vec<String> {
        let overview = self.overview().into_iter().map(|(label, text)| format!("{label}: {text}"));
        overview.chain(self.exceptions()).chain(self.gaps().iter().map(ToString::to_string)).collect()
    }
}

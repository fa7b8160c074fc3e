//! Describes the limits of a result for the command line, whose short output must fit one screen.
//!
//! The limits come from the [`Scope`], the record of what a search has really tested. They are the parts that were left
//! out or not judged, and the [`Gap`]s: things that were asked for and never happened. Where it can, each [`Limit`]
//! also has a short form, which the printer takes if the screen is full:
//!
//! ```text
//! sentences   warning: the fault `pause` never happened: no seed drew it; ...
//!             warning: the fault `clog` never happened: no seed drew it; ...
//! names       never happened: faults.pause, faults.clog
//! ```

use super::{ALL_FAULTS, Gap, Scope, Topic};

/// A limit of a result that does not prevent a pass, or several limits of one kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limit {
    /// Its sentences.
    pub sentences: Vec<String>,
    /// One sentence that only names the same things, if there is such a form.
    pub names: Option<String>,
}

impl Limit {
    fn without_short_form(sentence: String) -> Self {
        Self { sentences: vec![sentence], names: None }
    }
}

/// Returns the name of a gap. A kind of random fault gets its full key, such as `faults.pause`, because a scripted
/// `pause` may have happened.
fn short_name(gap: &Gap) -> String {
    let is_kind = gap.topic == Topic::Fault && gap.name != ALL_FAULTS;
    if is_kind { format!("faults.{}", gap.name) } else { gap.name.clone() }
}

impl Scope {
    /// Returns the limits of its result, other than excused failures. `warnings` has the gaps to include.
    #[must_use]
    pub fn limits(&self, warnings: &[Gap]) -> Vec<Limit> {
        let mut limits = Vec::from_iter(self.build_lines().map(Limit::without_short_form));
        for (name, item) in self.items(Topic::Known) {
            let (outcome, detail) = self.known_failure(name, item);
            limits.push(Limit { sentences: vec![format!("{outcome}{detail}")], names: Some(outcome) });
        }
        limits.extend(self.left_out_lines().map(Limit::without_short_form));

        if let Some(sentence) = self.unjudged_line() {
            let properties = Vec::from_iter(self.disabled_properties().map(|(property, _)| property));
            let names = Some(format!("not judged: {}", properties.join(", ")));
            limits.push(Limit { sentences: vec![sentence], names });
        }
        limits.extend(self.examined.unjudged_groups().into_iter().map(Limit::without_short_form));

        // The name of such a gap says what is missing. Other gaps need their message.
        let (named, others): (Vec<&Gap>, Vec<&Gap>) = warnings
            .iter()
            .partition(|gap| matches!(gap.topic, Topic::Fault | Topic::Rate | Topic::Reached | Topic::Move));
        if !named.is_empty() {
            let names = Vec::from_iter(named.iter().copied().map(short_name));
            limits.push(Limit {
                sentences: named.iter().map(ToString::to_string).collect(),
                names: Some(format!("never happened: {}", names.join(", "))),
            });
        }
        limits.extend(others.iter().map(|gap| Limit::without_short_form(gap.to_string())));
        limits
    }

    /// Returns the properties whose checkers have examined something.
    #[must_use]
    pub fn judged_properties(&self) -> Vec<&str> {
        self.items(Topic::Property).filter(|(_, item)| item.count > 0).map(|(name, _)| name).collect()
    }
}

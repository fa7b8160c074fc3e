//! The result for a property in a run.
//!
//! Each checker ends with a [`Ruling`]: a [`Status`], and its *evidence*, the number of steps that it has examined.
//! Evidence tells a real pass from an empty one. For example, `snapshot-safety` holds in a run without snapshots, but
//! it is not [judged](Ruling::is_judged) there.
//!
//! A ruling does not decide whether the run fails, because a scenario can expect a violation.

use crate::Breach;

/// A property with its result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ruling {
    /// The name of the property.
    pub property: &'static str,
    /// The result.
    pub status: Status,
    /// The evidence for that result: for each Raft group, the number of steps or answers that the checker has examined.
    /// The name is empty for the whole cluster, and for its only group if that has no name.
    pub examined: Vec<(String, u64)>,
}

/// Whether a property held.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Status {
    /// The checker has seen all that it needs, and no violation. It can have had nothing to
    /// [examine](Ruling::examined).
    Held,
    /// It was violated.
    Violated(Box<Breach>),
    /// The run lacks the events that would show whether it held.
    Unobserved(Missing),
    /// The checker could not decide, for this reason.
    Unknown(String),
}

/// The thing that a property needs, and a run lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Missing {
    /// Any event of a kind, such as a "commit".
    Any(String),
    /// One specific event, such as the "end of the run".
    The(String),
    /// Accurate clocks. The text describes their fault.
    Clocks(String),
}

impl Missing {
    pub(crate) fn any(noun: &str) -> Self {
        Self::Any(noun.to_owned())
    }
}

impl Ruling {
    /// Creates the ruling on a property.
    #[must_use]
    pub fn new(property: &'static str, status: Status) -> Self {
        Self { property, status, examined: Vec::new() }
    }

    /// Sets the evidence: the number of steps that the checker has examined.
    pub(crate) fn after_examining(self, count: usize) -> Self {
        Self { examined: vec![(String::new(), count as u64)], ..self }
    }

    /// Names the Raft group of its evidence.
    pub(crate) fn in_group(mut self, name: &str) -> Self {
        for (group, _) in &mut self.examined {
            name.clone_into(group);
        }
        self
    }

    /// Sets the counts of an inconclusive ruling to 0: its checker has not seen enough for them to be evidence.
    fn clear_inconclusive_evidence(&mut self) {
        if matches!(self.status, Status::Unobserved(_) | Status::Unknown(_)) {
            for (_, count) in &mut self.examined {
                *count = 0;
            }
        }
    }

    /// Whether the property was violated, or has held for something that its checker has examined.
    #[must_use]
    pub fn is_judged(&self) -> bool {
        let has_evidence = self.examined.iter().any(|(_, count)| *count > 0);
        self.is_violated() || (self.status == Status::Held && has_evidence)
    }

    /// Returns the violation, if there is one.
    #[must_use]
    pub fn breach(&self) -> Option<&Breach> {
        if let Status::Violated(breach) = &self.status { Some(breach) } else { None }
    }

    /// Whether the property was violated.
    #[must_use]
    pub fn is_violated(&self) -> bool {
        self.breach().is_some()
    }

    /// Why the result is inconclusive, for example "no commit was observed"; `None` if it is not.
    #[must_use]
    pub fn inconclusive(&self) -> Option<String> {
        Some(match &self.status {
            Status::Held | Status::Violated(_) => return None,
            Status::Unobserved(Missing::Any(noun)) => format!("no {noun} was observed"),
            Status::Unobserved(Missing::The(noun)) => format!("the {noun} was not observed"),
            Status::Unobserved(Missing::Clocks(fault)) => format!("this needs accurate clocks, but {fault}"),
            Status::Unknown(why) => why.clone(),
        })
    }
}

impl From<Breach> for Status {
    fn from(breach: Breach) -> Self {
        Self::Violated(Box::new(breach))
    }
}

/// A tested property without a violation has held.
impl From<Option<Breach>> for Status {
    fn from(breach: Option<Breach>) -> Self {
        breach.map_or(Self::Held, Self::from)
    }
}

/// Merges the ruling of a further Raft group or source into a list that has one ruling for each property.
pub(crate) fn add_ruling(rulings: &mut Vec<Ruling>, mut ruling: Ruling) {
    // Otherwise the count of an inconclusive group would pass as evidence for the status of another group.
    ruling.clear_inconclusive_evidence();
    let Some(merged) = rulings.iter_mut().find(|existing| existing.property == ruling.property) else {
        return rulings.push(ruling);
    };
    merged.clear_inconclusive_evidence();

    // The earliest violation counts. A rule that has held in one group need not be observed in the others.
    let replaces_status = match (&ruling.status, &merged.status) {
        (Status::Violated(new), Status::Violated(old)) => new.event < old.event,
        (Status::Violated(_), _) | (Status::Held, Status::Unobserved(_)) => true,
        _ => false,
    };
    if replaces_status {
        merged.status = ruling.status;
    }
    merged.examined.extend(ruling.examined);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_inconclusive_group_gives_no_evidence_in_either_order() {
        let inconclusive = Ruling::new("rule", Status::Unobserved(Missing::any("commit"))).after_examining(5);
        for count in [0, 1] {
            let held = Ruling::new("rule", Status::Held).after_examining(count);
            for [first, second] in [[&inconclusive, &held], [&held, &inconclusive]] {
                let mut rulings = vec![first.clone()];
                add_ruling(&mut rulings, second.clone());
                assert_eq!(rulings[0].is_judged(), count > 0, "{rulings:?}");
            }
        }
    }
}

//! The result for a property in a run.

use crate::Breach;

/// A property with its result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ruling {
    /// The name of the property.
    pub property: &'static str,
    /// The result.
    pub status: Status,
}

/// Whether a property held.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Status {
    /// It held, and the run has the events to show that.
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
    /// One certain fact, such as the "end of the run".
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
        Self { property, status }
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

/// Adds the ruling of a further group or source. The earliest violation of a rule counts, and a rule has held if any of them has tested it.
pub(crate) fn add_ruling(rulings: &mut Vec<Ruling>, ruling: Ruling) {
    let Some(known) = rulings.iter_mut().find(|known| known.property == ruling.property) else {
        return rulings.push(ruling);
    };
    let is_stronger = match (&ruling.status, &known.status) {
        (Status::Violated(new), Status::Violated(old)) => new.event < old.event,
        (Status::Violated(_), _) | (Status::Held, Status::Unobserved(_)) => true,
        _ => false,
    };
    if is_stronger {
        *known = ruling;
    }
}

//! The ways to choose where the goroutines of a simulated program are interrupted, and their names in `--interrupt`.
//!
//! A *point* is a moment at which raftbox can interrupt a goroutine, and let another one run.

use std::fmt;
use std::str::FromStr;

/// The way in which a run chooses its interruptions. No single one finds all bugs, so seeds take them in turn.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Strategy {
    /// A goroutine runs until it waits.
    #[default]
    None,
    /// One in this many points, at random.
    OneIn(u32),
    /// A few goroutines lose their priority at a random point. For a while they then give way at each point.
    Priorities,
    /// The call sites are divided into groups, and the run interrupts at those of one group. The next seeds with this
    /// strategy take the other groups.
    Sites,
    /// The run interrupts at the second of two uses of the same object.
    Pairs,
}

/// The strategies of consecutive seeds. A change of this list changes the runs of seeds.
const CYCLE: [Strategy; 8] = {
    use Strategy::{None, OneIn, Pairs, Priorities, Sites};
    [None, OneIn(2), Sites, Priorities, OneIn(5), Pairs, Sites, OneIn(32)]
};
/// The distance between two seeds with [`Strategy::Sites`].
pub const SITES_EVERY: u64 = 4;

const NAMES: [(&str, Strategy); 4] = [
    ("none", Strategy::None),
    ("priorities", Strategy::Priorities),
    ("sites", Strategy::Sites),
    ("pairs", Strategy::Pairs),
];

impl Strategy {
    /// Returns the strategy of a seed.
    #[must_use]
    pub fn of(seed: u64) -> Self {
        CYCLE[(seed % 8) as usize]
    }
}

/// A point of a run: a goroutine, and the number among its points, from 1.
pub type PointId = (u64, u64);

/// The interruptions that a user asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Choice {
    /// Those that the seed draws in this way.
    Drawn(Strategy),
    /// Exactly these.
    At(Vec<PointId>),
}

impl FromStr for Choice {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if let Some((_, strategy)) = NAMES.iter().find(|(name, _)| *name == text) {
            return Ok(Self::Drawn(*strategy));
        }
        if let Some(Ok(count @ 1..)) = text.strip_prefix("1/").map(str::parse) {
            return Ok(Self::Drawn(Strategy::OneIn(count)));
        }

        let expected =
            "expected none, priorities, sites, pairs, a rate such as 1/5, or a list from --shrink such as 7:3,8:1";
        let points: Option<Vec<PointId>> = text.split(',').map(parse_point).collect();
        points.map(Self::At).ok_or_else(|| expected.into())
    }
}

/// Parses `7:3`, the third point of goroutine 7.
fn parse_point(text: &str) -> Option<PointId> {
    let (goroutine, number) = text.split_once(':')?;
    Some((goroutine.parse().ok()?, number.parse().ok()?))
}

impl fmt::Display for Choice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Drawn(Strategy::OneIn(count)) => write!(f, "1/{count}"),
            Self::Drawn(strategy) => {
                let (name, _) = NAMES.iter().find(|(_, named)| named == strategy).expect("the others have names");
                f.write_str(name)
            }
            Self::At(points) if points.is_empty() => Self::Drawn(Strategy::None).fmt(f),
            Self::At(points) => {
                let texts = Vec::from_iter(points.iter().map(|(goroutine, number)| format!("{goroutine}:{number}")));
                f.write_str(&texts.join(","))
            }
        }
    }
}

raftbox_event::as_text!(Choice, "a text in quotation marks");

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_choice_is_read_as_it_is_printed() {
        for text in ["none", "priorities", "sites", "pairs", "1/5", "7:3", "7:3,8:1"] {
            assert_eq!(text.parse::<Choice>().unwrap().to_string(), text);
        }
        for text in ["", "5", "1/0", "2/3", "7:", "7:3,", "pair"] {
            assert!(text.parse::<Choice>().is_err(), "{text}");
        }
    }
}

//! The ways to choose where goroutines are interrupted, and their names. A *point* is a moment at which raftbox can interrupt one.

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
    /// The call sites of one group. The next seeds with this strategy take the other groups.
    Sites,
    /// The second one of two uses of the same object.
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
        let named = NAMES.iter().find(|(name, _)| *name == text).map(|(_, strategy)| *strategy);
        let rate = || text.strip_prefix("1/")?.parse().ok().filter(|count| *count > 0).map(Strategy::OneIn);
        let point =
            |text: &str| text.split_once(':').and_then(|(task, number)| task.parse().ok().zip(number.parse().ok()));
        let list = || text.split(',').map(point).collect::<Option<_>>().map(Self::At);
        let expected =
            "expected none, priorities, sites, pairs, a rate such as 1/5, or a list from --shrink such as 7:3,8:1";
        named.or_else(rate).map(Self::Drawn).or_else(list).ok_or_else(|| expected.into())
    }
}

impl fmt::Display for Choice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Drawn(Strategy::OneIn(count)) => write!(f, "1/{count}"),
            Self::Drawn(strategy) => {
                NAMES.iter().filter(|(_, one)| one == strategy).try_for_each(|(name, _)| f.write_str(name))
            }
            Self::At(points) if points.is_empty() => Self::Drawn(Strategy::None).fmt(f),
            Self::At(points) => f.write_str(
                &points.iter().map(|(task, number)| format!("{task}:{number}")).collect::<Vec<_>>().join(","),
            ),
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

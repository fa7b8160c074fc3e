//! The fault `long`: one fault that outlasts the leases of a service, and its limits on retries.
//!
//! The other faults of `chaos` last a few elections. But leases and retries have their own times, often many seconds.
//! So a seed with this fault chooses one kind and one duration, and its run grows to make room for them:
//!
//! ```text
//! in the scenario                  the seed draws     in its plan
//! kinds = all four                 stall
//! lasts = ["2s", "32s"]            12s
//! ramp_from = "1s"                                    stalls of 1333ms, 4s and 12s
//! for = "8s", settle = "20s"                          for = "23483ms", settle = "24s"
//! ```
//!
//! Longer is not always worse. A fault must outlast a lease, but a client may notice the damage only if it still holds
//! that lease afterwards. So shorter faults of the same kind come first, as a *ramp*.
//!
//! [`crate::swarm`] decides which seeds have it, and the scheduler of `raftbox-sim` draws its start and its victim.

use crate::faults::LongFault;
use crate::keyword::keywords;
use crate::mistake::{Checked, describe_unknown, wrong_key};
use crate::{FaultKind, Scenario};
use raftbox_event::NodeId;
use raftbox_event::draw::Draw;
use raftbox_event::units::{Range, Span, Spans};

/// The kinds that can be long. Seeds take them in this order.
const KINDS: [FaultKind; 4] = [FaultKind::Stall, FaultKind::Partition, FaultKind::Pause, FaultKind::Crash];

/// The last of this many long faults hits a random server. The others aim at the leader, which alone runs the timers of
/// most services, and then also becomes a member that lags. The number is coprime to that of the kinds.
const AIM_PERIOD: u64 = 5;

/// Each fault of a ramp is this many times as long as the one before. The ramp then adds at most half of the cost.
const RAMP_FACTOR: u64 = 3;
/// After the fault, the window goes on for this many times its `every`, so that clients meet the recovered server.
const INTERVALS_AFTER: u64 = 2;
/// `settle` is at least this many times the duration. A server that doubles its pauses between retries can wait about
/// as long again as the fault has lasted, and so can TCP.
const SETTLE_FACTOR: u64 = 2;
const MILLISECOND: u64 = 1_000;

keywords! {
    /// A part of a run, by the key that sets its length.
    Period, "period" {
        /// The time with faults.
        For = "for",
        /// The time to recover.
        Settle = "settle",
    }
}

pub(crate) fn all_kinds() -> Vec<String> {
    KINDS.map(|kind| kind.key().to_owned()).into()
}

/// Checks that a kind can be long. `key` is the key that names it.
pub(crate) fn check_kind(key: &str, kind: &str) -> Checked {
    let known = KINDS.map(FaultKind::key);
    if known.contains(&kind) { Ok(()) } else { wrong_key(key, describe_unknown("long fault", kind, &known)) }
}

impl LongFault {
    pub(crate) fn check(&self) -> Checked {
        if self.kinds.is_empty() {
            return wrong_key("long", "kinds is empty; expected a list such as [\"stall\"]");
        }
        self.kinds.iter().try_for_each(|kind| check_kind("long", kind))
    }

    /// Returns it with one kind, one aim and one duration, or `None` if the scenario rules out all its kinds.
    ///
    /// Kinds and aims take turns, so that a short search has each. `turn` counts the earlier seeds with this fault.
    pub(crate) fn choose(&self, scenario: &Scenario, turn: u64, draw: Draw) -> Option<Self> {
        let first = usize::try_from(turn.checked_rem(self.kinds.len() as u64)?).expect("it is below a length");
        let kind = self.kinds[first..].iter().chain(&self.kinds[..first]).find(|key| scenario.allows_long(key))?;

        let duration = draw_duration(self.lasts.range(), draw);
        Some(Self {
            kinds: vec![kind.clone()],
            lasts: Spans::micros(duration, duration),
            at_leader: self.at_leader.or(Some(turn % AIM_PERIOD != AIM_PERIOD - 1)),
            ..self.clone()
        })
    }

    /// Returns the durations of its ramp, and then its own.
    #[must_use]
    pub fn durations(&self) -> Vec<u64> {
        let shorter = |duration: &u64| {
            let third = duration / RAMP_FACTOR / MILLISECOND * MILLISECOND;
            self.ramp_from.is_some_and(|shortest| third >= shortest.0.max(MILLISECOND)).then_some(third)
        };
        let mut durations = Vec::from_iter(std::iter::successors(Some(self.lasts.high.0), shorter));
        durations.reverse();
        durations
    }

    /// Returns its first kind. In the mix of a seed, that is the only one.
    #[must_use]
    pub fn kind(&self) -> Option<FaultKind> {
        FaultKind::from_key(self.kinds.first()?)
    }
}

/// Draws a duration, in whole milliseconds above the shortest. Each doubling is equally likely, so 2 to 4 s is as
/// frequent as 16 to 32 s. Long runs are costly, and the limits of a service can have any order of magnitude.
fn draw_duration(Range { low, high }: Range, mut draw: Draw) -> u64 {
    let shortest = low.max(MILLISECOND);
    let doublings = (0..).take_while(|doublings| shortest << doublings < high).count() as u64;
    let start = (shortest << draw.below(doublings)).min(high);
    let end = (2 * start).min(high);
    start + draw.below((end - start) / MILLISECOND + 1) * MILLISECOND
}

impl Scenario {
    /// Returns the servers that a long fault of this kind may hit.
    #[must_use]
    pub fn victims_of_long(&self, kind: FaultKind) -> Vec<NodeId> {
        let has_effect = kind != FaultKind::Partition || self.nodes > 1;
        let is_exposed = |node: &NodeId| self.allows(*node, FaultKind::Long) && self.allows(*node, kind);
        (1..=self.nodes).filter(|node| has_effect && is_exposed(node)).collect()
    }

    fn allows_long(&self, key: &str) -> bool {
        FaultKind::from_key(key).is_some_and(|kind| !self.victims_of_long(kind).is_empty())
    }

    /// Whether some kind of its long fault has a victim.
    #[must_use]
    pub fn allows_a_long_fault(&self) -> bool {
        self.faults.long.iter().flat_map(|long| &long.kinds).any(|key| self.allows_long(key))
    }

    /// Keeps the long fault from extending a period, because the user has chosen its length.
    pub fn fix_period(&mut self, period: Period) {
        if let Some(long) = &mut self.faults.long {
            long.extends.retain(|other| *other != period);
        }
    }

    /// Makes room for the long fault of a seed, if that has one. A second call changes nothing.
    pub(crate) fn extend_for_long_fault(&mut self, seed: u64) {
        let Some(Span(every)) = self.faults.long.as_ref().map(|long| long.every) else { return };
        let Some(long) = crate::swarm::mix(self, seed).faults.long else { return };
        let LongFault { lasts, extends, .. } = &long;

        if extends.contains(&Period::For) && self.faults.until.0 == 0 {
            let longest_gap = every * 3 / 2;
            let length: u64 = long.durations().iter().map(|duration| longest_gap + duration).sum();
            let end = self.faults.from.0 + length + INTERVALS_AFTER * every;
            self.duration = self.duration.max(Span(end.next_multiple_of(MILLISECOND)));
        }
        if extends.contains(&Period::Settle) {
            self.settle = self.settle.max(Span(SETTLE_FACTOR * lasts.high.0));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::Plan;
    use crate::situation::Situation;
    use crate::swarm::mix;

    fn chaos(keys: &str, pace: &str) -> Scenario {
        let text = format!("nodes = 3\nprofile = 'chaos'\nprogram.go = '.'\nclient.protocol = 'http'\n{keys}");
        Scenario::read_paced("a", &text, None, pace.parse().unwrap()).unwrap()
    }

    /// Returns the seeds below `end` that have a long fault, each with it.
    fn long_faults(scenario: &Scenario, end: u64) -> Vec<(u64, LongFault)> {
        (0..end).filter_map(|seed| Some((seed, mix(scenario, seed).faults.long?))).collect()
    }

    fn kinds(keys: &str) -> String {
        let faults = long_faults(&chaos(keys, "200ms"), 40);
        Vec::from_iter(faults.iter().map(|(seed, long)| format!("{seed} {}", long.kinds.join("+")))).join(", ")
    }

    #[test]
    fn forty_seeds_have_each_kind_that_is_not_ruled_out() {
        assert_eq!(kinds(""), "6 stall, 17 partition, 28 pause, 39 crash");
        assert_eq!(kinds("faults.stall = false"), "6 partition, 17 partition, 28 pause, 39 crash");
        assert_eq!(kinds("program.without = ['crash', 'pause']"), "6 stall, 17 partition, 28 stall, 39 stall");
        assert_eq!(kinds("faults.long.kinds = ['pause']"), "6 pause, 17 pause, 28 pause, 39 pause");
        assert_eq!(kinds("faults.long.kinds = ['pause']\nfaults.pause = false"), "");
        assert_eq!(kinds("faults.long = false"), "");
    }

    #[test]
    fn each_kind_also_hits_a_random_server() {
        let faults = long_faults(&chaos("", "200ms"), 220).into_iter();
        let at_members = faults.filter(|(_, long)| long.at_leader == Some(false)).map(|(_, long)| long.kinds.concat());
        assert_eq!(Vec::from_iter(at_members), ["stall", "partition", "pause", "crash"]);
    }

    #[test]
    fn its_seeds_have_little_else_and_all_others_keep_their_mix() {
        let (with, without) = (chaos("", "200ms"), chaos("faults.long = false", "200ms"));
        for seed in 0..200 {
            let mut mixed = mix(&with, seed);
            if mixed.faults.long.is_some() {
                assert!(mixed.faults.intervals_mut().len() <= 2, "seed {seed} can only end with a move");
            } else {
                mixed.faults.without = vec!["long".into()];
                assert_eq!(mixed, mix(&without, seed), "seed {seed}");
            }
        }
    }

    #[test]
    fn shorter_faults_lead_up_to_it() {
        let durations = |keys: &str, pace| mix(&chaos(keys, pace), 6).faults.long.unwrap().durations();
        assert_eq!(durations("faults.long.lasts = '12s'", "100ms"), [1_333_000, 4_000_000, 12_000_000]);
        assert_eq!(durations("faults.long.lasts = '12s'", "1600ms"), [12_000_000]);
        assert_eq!(durations("faults.long = { lasts = '5ms', ramp_from = '0s' }", "100ms"), [1_000, 5_000]);
    }

    #[test]
    fn quick_elections_do_not_shorten_it() {
        for (pace, shortest, longest) in [("100ms", 2, 32), ("200ms", 2, 32), ("1600ms", 10, 32), ("6400ms", 42, 86)] {
            let faults = long_faults(&chaos("", pace), 2_000);
            let seconds = Vec::from_iter(faults.iter().map(|(_, long)| long.lasts.high.0 / 1_000_000));
            assert!(seconds.iter().all(|seconds| (shortest..=longest).contains(seconds)), "{pace}: {seconds:?}");
            assert!(seconds.iter().any(|seconds| *seconds > longest * 9 / 10), "{pace}: {seconds:?}");
        }
    }

    #[test]
    fn only_its_seeds_get_more_time_and_only_where_the_user_has_chosen_none() {
        let lengths = |keys: &str, pace, seed| {
            let plan = Plan::of_seed(chaos(&format!("faults.long.lasts = '30s'\n{keys}"), pace), seed);
            assert_eq!(Plan::of_seed(plan.scenario.clone(), seed), plan);
            format!("{} {}", plan.scenario.duration, plan.scenario.settle)
        };
        assert_eq!(lengths("", "300ms", 0), "8300ms 20s");
        assert_eq!(lengths("", "300ms", 6), "51944ms 1m");
        assert_eq!(lengths("for = '9s'", "300ms", 6), "9s 1m");
        assert_eq!(lengths("settle = '5s'", "300ms", 6), "51944ms 5s");
        assert_eq!(lengths("", "3s for 20s", 6), "23s 1m", "costly servers keep their short faults");
    }

    #[test]
    fn each_seed_of_a_situation_has_the_same_long_fault() {
        let mut scenario = chaos("", "200ms");
        let original = mix(&scenario, 17).faults.long.unwrap();
        Situation::of_seed(&scenario, 17).apply(&mut scenario);
        let faults = long_faults(&scenario, 8);
        assert!(faults.len() == 8 && faults.iter().all(|(_, long)| *long == original), "{faults:?}");
    }

    #[test]
    fn a_kind_that_cannot_be_long_is_a_mistake() {
        for (kinds, reason) in [("['rot']", "there is no long fault \"rot\""), ("[]", "kinds is empty")] {
            let text = format!("program.go = '.'\nfaults.long = {{ every = '1s', lasts = '9s', kinds = {kinds} }}");
            assert!(Scenario::read("a", &text, None).unwrap_err().to_string().contains(reason), "{kinds}");
        }
    }
}

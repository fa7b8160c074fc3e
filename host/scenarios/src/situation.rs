//! A *situation*: the few faults under which a bug shows, in a form that an edit of the code does not disturb.
//!
//! A failing seed depends on exact times, which each edit shifts. A situation has no times. It names moves, which are
//! sequences of faults that wait for states and roles, and kinds of random faults. Each seed then draws its own times,
//! victims and schedule.
//!
//! With `swarm`, each seed of a scenario draws a [mix](crate::swarm). A situation takes the place of that draw, so all
//! its seeds have the same mix. The manual is generated from the comments of the fields.

use crate::mistake::{Checked, describe_unknown, wrong_key};
use crate::moves::{EACH_LEADS, Move};
use crate::swarm::{make_quick, mix};
use crate::{FaultKind, Faults, NameRule, Scenario, Setting, long_fault};
use raftbox_event::names;
use raftbox_event::units::{Ratio, Span, Spans};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;
use std::ops::Not;

/// The table `[kept.situation]`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[allow(clippy::struct_excessive_bools, reason = "they are independent keys")]
pub struct Situation {
    /// The moves. A seed must complete one of them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub moves: Vec<String>,
    /// The other kinds of random faults. Each must have an effect in a seed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub faults: Vec<String>,
    /// Further kinds, which some failing seeds have lacked. They need not have an effect. All other kinds are left out.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub optional_faults: Vec<String>,
    /// The numbers of the steps that must have an effect, from 1. A step that only the bug allows, such as the election
    /// of a node with an old log, is not among them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<u32>,
    /// The faults come this many times as often as in the scenario.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub density: Option<u32>,
    /// Replaces the fault window of the scenario.
    #[serde(rename = "for", skip_serializing_if = "Option::is_none")]
    pub duration: Option<Span>,
    /// Whether the network still loses, duplicates, reorders and damages messages at the rates of the scenario.
    #[serde(skip_serializing_if = "Not::not")]
    pub lossy: bool,
    /// Whether messages and syncs take times at the short end of their ranges.
    #[serde(skip_serializing_if = "Not::not")]
    pub quick: bool,
    /// The factor of `faults.client_slowdown`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_slowdown: Option<u32>,
    /// The factor of `faults.client_stretch`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_stretch: Option<u32>,
    /// The number of `faults.client_rush`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_rush: Option<u32>,
    /// Replaces `faults.write_before_heal`.
    #[serde(skip_serializing_if = "Not::not")]
    pub write_before_heal: bool,
    /// The number of `faults.flood`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub flood: Option<u32>,
    /// The only kind that the fault `long` takes, such as `"stall"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub long_kind: Option<String>,
    /// Whether the fault `long` aims at the leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub long_at_leader: Option<bool>,
    /// The duration of the fault `long`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub long_lasts: Option<Span>,
    /// Replaces `disk.survive`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub survive: Option<Ratio>,
    /// Replaces `disk.names`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub names: Option<NameRule>,
    /// Whether the operator gives up changes of members.
    #[serde(skip_serializing_if = "Not::not")]
    pub gives_up: bool,
    /// The values of the settings that seeds would draw.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub settings: BTreeMap<String, Setting>,
}

impl Situation {
    /// Returns the mix that a seed has drawn, without its moves.
    #[must_use]
    pub fn of_seed(scenario: &Scenario, seed: u64) -> Self {
        let mut mixed = mix(scenario, seed);

        // A burst only adds faults of other kinds, and a higher density does that too.
        let is_listed = |kind: &&FaultKind| !matches!(kind, FaultKind::Moves | FaultKind::Burst);
        let kinds = FaultKind::ALL.iter().filter(is_listed).filter(|kind| mixed.faults.has(**kind));
        let faults = kinds.map(|kind| kind.key().to_owned()).collect();

        let mut settings = std::mem::take(&mut mixed.node);
        settings.retain(|key, setting| scenario.node.get(key) != Some(setting));

        let long = mixed.faults.long.take();
        Self {
            faults,
            long_kind: long.as_ref().map(|long| long.kinds.concat()),
            long_at_leader: long.as_ref().and_then(|long| long.at_leader),
            long_lasts: long.as_ref().map(|long| long.lasts.high),
            density: mixed.faults.density.first().copied(),
            lossy: mixed.network.rates_mut().iter().any(|rate| !rate.is_never()),
            quick: mixed.network.latency != scenario.network.latency,
            client_slowdown: mixed.faults.client_slowdown.first().copied().filter(|factor| *factor > 1),
            client_stretch: mixed.faults.client_stretch.filter(|factor| *factor > 1),
            client_rush: mixed.faults.client_rush.first().copied().filter(|count| *count > 0),
            write_before_heal: mixed.faults.write_before_heal && scenario.registers_of(1).is_some(),
            flood: mixed.faults.flood.first().copied(),
            survive: Some(mixed.disk.survive).filter(|survive| *survive != scenario.disk.survive),
            // A seed changes no key of the operator except `gives_up`.
            gives_up: mixed.operator != scenario.operator,
            settings,
            ..Self::default()
        }
    }

    /// Replaces the random faults of a scenario.
    pub fn apply(&self, scenario: &mut Scenario) {
        let faults = &mut scenario.faults;
        faults.swarm = false;
        faults.density = Vec::from_iter(self.density);
        faults.client_slowdown = Vec::from_iter(self.client_slowdown);
        faults.client_stretch = self.client_stretch;
        faults.client_rush = Vec::from_iter(self.client_rush);
        faults.write_before_heal = self.write_before_heal;
        faults.flood = Vec::from_iter(self.flood);
        for kind in FaultKind::ALL.iter().filter(|kind| !self.has(**kind)) {
            faults.leave_out(*kind);
        }
        if let Some(long) = &mut faults.long {
            if let Some(kind) = &self.long_kind {
                long.kinds = vec![kind.clone()];
            }
            long.at_leader = self.long_at_leader.or(long.at_leader);
            if let Some(Span(duration)) = self.long_lasts {
                long.lasts = Spans::micros(duration, duration);
            }
        }
        if let Some(moves) = &mut faults.moves {
            moves.only.clone_from(&self.moves);
        }

        if !self.lossy {
            scenario.network.make_reliable();
        }
        if self.quick {
            make_quick(scenario);
        }
        if self.gives_up
            && let Some(operator) = &mut scenario.operator
        {
            operator.gives_up = Some(true);
        }

        scenario.duration = self.duration.unwrap_or(scenario.duration);
        scenario.disk.survive = self.survive.unwrap_or(scenario.disk.survive);
        scenario.disk.names = self.names.or(scenario.disk.names);
        for (key, setting) in &self.settings {
            scenario.pin_setting(key, setting.clone());
        }
    }

    fn has(&self, kind: FaultKind) -> bool {
        match kind {
            FaultKind::Moves => !self.moves.is_empty(),
            _ => self.faults.iter().chain(&self.optional_faults).any(|key| key == kind.key()),
        }
    }

    /// Returns the moves of which a seed must complete one. `each-leads` follows the others, and only shows their
    /// damage.
    #[must_use]
    pub fn main_moves(&self) -> Vec<&str> {
        let mut moves = Vec::from_iter(self.moves.iter().map(String::as_str));
        if moves.iter().any(|name| *name != EACH_LEADS.name) {
            moves.retain(|name| *name != EACH_LEADS.name);
        }
        moves
    }

    /// Checks that its moves and kinds exist.
    pub(crate) fn check(&self) -> Checked {
        if let Some(why) = self.moves.iter().find_map(|name| Move::named(name).err()) {
            return wrong_key("moves", why);
        }
        self.long_kind.iter().try_for_each(|kind| long_fault::check_kind("long_kind", kind))?;
        for (list, kinds) in [("faults", &self.faults), ("optional_faults", &self.optional_faults)] {
            for key in kinds {
                match FaultKind::from_key(key) {
                    None => return wrong_key(list, describe_unknown("random fault", key, Faults::KINDS)),
                    Some(FaultKind::Moves) => return wrong_key(list, "name the moves in the key `moves` instead"),
                    Some(_) => {}
                }
            }
        }
        Ok(())
    }
}

/// Describes its faults, such as `the move catch-up` or `the faults crash and compact, 4 times as often`.
impl fmt::Display for Situation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut parts = Vec::new();
        for (noun, items) in [("move", &self.moves), ("fault", &self.faults)] {
            match items.as_slice() {
                [] => {}
                [only] => parts.push(format!("the {noun} {only}")),
                _ => parts.push(format!("the {noun}s {}", names(items))),
            }
        }
        if !self.optional_faults.is_empty() {
            parts.push(format!("sometimes {}", names(&self.optional_faults)));
        }
        if let (true, Some(kind), Some(duration)) = (self.has(FaultKind::Long), &self.long_kind, self.long_lasts) {
            parts.push(format!("with a {kind} of {duration}"));
        }
        if let Some(factor @ 2..) = self.density {
            parts.push(format!("{factor} times as often"));
        }
        if !self.steps.is_empty() {
            parts.push(format!("its steps {}", names(&self.steps)));
        }
        if self.lossy {
            parts.push("an unreliable network".into());
        }

        if parts.is_empty() { f.write_str("no random fault of its own") } else { f.write_str(&parts.join(", ")) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_seeds_of_a_situation_have_the_kinds_and_settings_of_one_seed() {
        let chaos = Scenario::built_in("chaos", None).unwrap();
        let situation = Situation { density: Some(4), ..Situation::of_seed(&chaos, 7) };
        let mut scenario = chaos.clone();
        situation.apply(&mut scenario);
        scenario.check().unwrap();

        for seed in 0..20 {
            let drawn = Situation::of_seed(&scenario, seed);
            assert_eq!((&drawn.faults, drawn.density), (&situation.faults, Some(4)));
            assert_eq!(mix(&scenario, seed).node, mix(&chaos, 7).node);
        }
        assert_ne!(Situation::of_seed(&chaos, 8).faults, situation.faults);
    }

    #[test]
    fn a_situation_has_its_own_load_at_any_pace() {
        let text = "program.go = '.'\nclient.protocol = 'http'\nprofile = 'chaos'";
        let slow = Scenario::read_paced("a", text, None, "1600ms".parse().unwrap()).unwrap();
        let load_of = |situation: Situation| {
            let mut scenario = slow.clone();
            situation.apply(&mut scenario);
            (scenario.faults.client_stretch, scenario.faults.client_rush)
        };
        assert_eq!(load_of(Situation::default()), (None, Vec::new()));
        assert_eq!(load_of(Situation::of_seed(&slow, 0)), (Some(8), mix(&slow, 0).faults.client_rush));
    }
}

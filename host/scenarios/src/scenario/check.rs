//! Finds the values of a parsed scenario that are out of range, or do not fit together.
//!
//! Each check returns its first mistake, with the path of the wrong key. Most tables check themselves.

use crate::judgement::Known;
use crate::mistake::{Checked, wrong_key};
use crate::step::Step;
use crate::{CLIENTS_MAX, NODES_MAX, Scenario, version};

impl Scenario {
    /// Checks a scenario that a user has just written. It also refuses values that release 0.1.3 ignored, and that
    /// stored runs can therefore have.
    ///
    /// # Errors
    /// The first mistake.
    pub fn check_new(&self) -> Checked {
        self.check()?;
        self.check_other_clients()?;
        Known::check(&self.known)?;
        if self.expect.is_some() && !self.known.is_empty() {
            return wrong_key("known", "[expect] demands an exact result; use its `violates`, or remove it");
        }
        #[cfg(not(target_family = "wasm"))]
        self.check_texts()?;
        self.check_schedule()
    }

    /// Checks whether the values are valid together.
    ///
    /// # Errors
    /// The first mistake.
    pub fn check(&self) -> Checked {
        if !(1..=NODES_MAX).contains(&self.nodes) {
            return wrong_key("nodes", format!("nodes is {}; expected 1 to {NODES_MAX}", self.nodes));
        }
        if let Some(voters) = self.voters.filter(|voters| !(1..=self.nodes).contains(voters)) {
            return wrong_key("voters", format!("voters is {voters}; expected 1 to {} (nodes)", self.nodes));
        }
        if self.duration.0 == 0 {
            return wrong_key("for", "for is 0s; expected a longer time");
        }

        if !(1..=CLIENTS_MAX).contains(&self.clients.count) && !self.has_programs() {
            return wrong_key("clients.count", format!("count is {}; expected 1 to {CLIENTS_MAX}", self.clients.count));
        }
        self.clients.check()?;
        if !(1 << 20..=256 << 20).contains(&self.arena.0) {
            return wrong_key("arena", format!("arena is {}; expected 1MiB to 256MiB", self.arena));
        }

        self.clock.check(self.has_programs())?;
        self.check_programs()?;
        self.disk.check(self.nodes, self.has_programs())?;

        for (key, setting) in &self.node {
            version::check_setting("node", key, setting)?;
        }
        version::check_draws(&self.draw)?;
        self.check_versions()?;

        // The remaining keys name nodes and clients, which must exist.
        if let Some(expect) = &self.expect {
            for condition in &expect.conditions {
                condition.check_kind(self.has_programs()).or_else(|what| wrong_key("expect", what))?;
            }
            expect.check(self.nodes, self.client_count()).or_else(|what| wrong_key("expect", what))?;
        }
        self.faults.check(self.nodes, self.has_programs())?;
        if let Some(condition) = &self.faults.once {
            let checked =
                condition.check_kind(self.has_programs()).and(condition.check(self.nodes, self.client_count()));
            checked.or_else(|what| wrong_key("faults.once", what))?;
        }
        self.check_steps("step", &self.step)?;
        for (number, link) in self.network.link.iter().enumerate() {
            for name in [link.from, link.to] {
                name.check(self.nodes, self.client_count())
                    .or_else(|what| wrong_key(format!("network.link.{number}"), what))?;
            }
        }
        Ok(())
    }

    /// Checks a list of steps against this scenario. `key` is the path of the list: `step` for the scenario's own.
    ///
    /// # Errors
    /// The first wrong step.
    pub fn check_steps(&self, key: &str, steps: &[Step]) -> Checked {
        for (index, step) in steps.iter().enumerate() {
            let refuse = |what: String| wrong_key(format!("{key}.{index}"), format!("step {}: {what}", index + 1));
            if key != "step" && step.when.follows() {
                return refuse("only steps of a scenario take \"then\" or \"once\"; use \"at\" or \"after\"".into());
            }
            step.check(self).or_else(refuse)?;
        }
        Ok(())
    }
}

//! Judges a run of programs that is still going on, and says which of its violations the rest cannot change.
//!
//! The rulings on a part of a run are provisional. A later event can withdraw a violation, or reveal an earlier one:
//!
//! ```text
//! put 1 begins, get -> 1, S2 panics     the panic is certain, but it need not be the first violation
//! put 1 is rejected                     now the get is wrong, and it came before the panic
//! ```
//!
//! So an [`Interim`] answers two questions. It says no unless it knows the checker behind a violation.
//!
//! | violation | is certain |
//! |---|---|
//! | the end of a server or of the user's client, an assertion, a rule of Raft in the logs | at once |
//! | a rule of Raft in the *facts*, the lines in which nodes report their steps | an election later, with taps |
//! | a connected majority that does not answer during the faults | at once |
//! | any other, such as a member that lags | only at the end of the run |
//!
//! A wrong answer is never certain. Any later reply can show that the client has misread the earlier ones.

use super::{ELECTION_SAFETY, JudgedHistory, LIVENESS, PROGRAMS, Programs};
use crate::{Breach, OWN_PROPERTIES, Ruling, STATE_MACHINE_SAFETY, term_monotonic};
use raftbox_event::{Endpoint, Micros};

/// The state of the checkers in the middle of a run.
pub struct Interim<'a> {
    programs: &'a Programs,
    history: Option<JudgedHistory>,
}

impl Programs {
    /// Judges the run so far. That reads all its facts and its whole history, so do it rarely.
    #[must_use]
    pub fn interim(&self) -> Interim<'_> {
        Interim { programs: self, history: self.judge_history() }
    }

    /// The time that one election may take.
    #[must_use]
    pub fn election_time(&self) -> Micros {
        self.startup.election()
    }

    /// Counts the violations that checkers have reported at their events. If it rises, an [`Interim`] has news.
    #[must_use]
    pub fn reported_count(&self) -> usize {
        let has_standstill = self.majority.as_ref().is_some_and(|majority| majority.breach().is_some());
        self.exits.failures.len() + usize::from(self.assertions.has_failed()) + usize::from(has_standstill)
    }
}

impl Interim<'_> {
    /// The provisional ruling on each property.
    #[must_use]
    pub fn rulings(&self) -> Vec<Ruling> {
        self.programs.rulings(self.history.as_ref())
    }

    /// Whether the whole run will have this violation, which is one of the [`rulings`](Self::rulings).
    #[must_use]
    pub fn is_certain(&self, breach: &Breach) -> bool {
        let programs = self.programs;
        let is_same = |other: &Breach| other.property == breach.property && other.event == breach.event;
        if programs.judged_facts().rulings.iter().filter_map(Ruling::breach).any(is_same) {
            // A rescue can switch the rules off for the whole run.
            return programs.rescuers.is_empty()
                && self.has_all_facts_before(breach)
                && !programs.judged_facts().may_mix_groups(breach);
        }

        match &*breach.property {
            // The history can still show that the built-in client has blocked itself with a lock.
            PROGRAMS => matches!(breach.culprit, Some(Endpoint::Node(_))) || !programs.clients.is_built_in,
            LIVENESS => {
                let standstill = programs.majority.as_ref().and_then(|majority| majority.breach());
                standstill.is_some_and(is_same) && !self.history.as_ref().is_some_and(|history| history.has_collections)
            }
            OWN_PROPERTIES | ELECTION_SAFETY | STATE_MACHINE_SAFETY | term_monotonic::NAME => true,
            _ => false,
        }
    }

    /// Whether the [`rulings`](Self::rulings) have each violation that the whole run will have before this one.
    #[must_use]
    pub fn is_complete_before(&self, breach: &Breach) -> bool {
        let programs = self.programs;
        self.has_all_results_before(breach)
            && self.has_all_facts_before(breach)
            && !programs.exits.starts.may_blame_past_exit(programs.settle_window.as_ref())
            && programs.unjudged_standstill().is_none()
    }

    fn has_all_results_before(&self, breach: &Breach) -> bool {
        let first_open_request = self.history.as_ref().and_then(|history| history.first_open_request);
        first_open_request.is_none_or(|request| request > breach.event)
    }

    /// The judge of facts looks ahead, for example to the arrival of a reply. So it gets the time of an election.
    fn has_all_facts_before(&self, breach: &Breach) -> bool {
        let programs = self.programs;
        let has_waited = programs.last_event.at >= breach.at + programs.election_time();
        programs.facts.is_empty() || (has_waited && programs.judged_facts().has_fixed_rules)
    }
}

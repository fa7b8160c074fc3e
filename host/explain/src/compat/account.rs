//! A [`JudgedRun`] in the form of earlier releases, and the released functions that add results to a recording.
//!
//! Both forms have the results of a run of *programs*, ordinary servers and clients. These are its *story*, a sentence
//! for each important event, the result of each property, and the clients' operations. `load` converts the released
//! form to the current one, and `store` converts back.

use crate::evidence::Evidence;
use crate::judged_run::{JudgedRun, Printed};
use crate::story::Entry;
use crate::view::Recording;
use crate::view::narration::Narration;
use raftbox_check::{Contradiction, Ruling, Verdict};
use raftbox_event::{Event, Micros};
use raftbox_scenario::plan::Plan;

/// An account of a run of programs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Account {
    /// The story, in order.
    pub story: Vec<Entry>,
    /// The verdict for each property.
    pub verdicts: Vec<(&'static str, Verdict)>,
    /// The operations in the printed history.
    pub history: Vec<Printed>,
    /// Why the history is not linearizable, if it is not.
    pub contradiction: Option<Contradiction>,
}

impl Account {
    fn store(JudgedRun { story, rulings, history, contradiction, .. }: JudgedRun) -> Self {
        Self { story, verdicts: rulings.iter().map(Ruling::verdict).collect(), history, contradiction }
    }

    fn load(&self) -> JudgedRun {
        let Self { story, mut verdicts, history, contradiction } = self.clone();
        // The text has one form for all inconclusive verdicts.
        for (_, verdict) in &mut verdicts {
            if let Some(why) = verdict.inconclusive() {
                *verdict = Verdict::Unknown { why };
            }
        }
        JudgedRun {
            story,
            narration: Narration::default(),
            rulings: Ruling::from_released(&verdicts),
            history,
            labels: Vec::new(),
            contradiction,
            suspect: None,
        }
    }

    /// Reads the events of a run.
    #[must_use]
    pub fn of<'a>(plan: &Plan, events: impl Iterator<Item = (Micros, Event<'a>)>) -> Self {
        Self::store(JudgedRun::from_program_run(plan, events))
    }

    /// Adds the server that answered it to the text of each operation.
    #[must_use]
    pub fn with_servers(self, evidence: &Evidence) -> Self {
        Self { history: self.load().with_servers(evidence).history, ..self }
    }

    /// Writes the account as a text.
    #[must_use]
    pub fn write(&self) -> String {
        self.load().write()
    }

    /// Reads the text of an account. It skips what it does not know.
    #[must_use]
    pub fn read(text: &str) -> Self {
        Self::store(JudgedRun::read(text))
    }
}

impl Recording {
    /// Adds a marker for each violated property.
    pub fn judge(&mut self, verdicts: &[(&'static str, Verdict)]) {
        self.mark_violations(&Ruling::from_released(verdicts));
    }

    /// Adds the account of this run: its story, its history, and a marker for each violated property.
    pub fn add_account(&mut self, account: &Account) {
        let is_own = |(own, other): (&Entry, &Entry)| (own.event, &own.text) == (other.event, &other.text);
        // The narration is the story with the data that the web page's animation needs. An `Account` has only the
        // texts. So keep the recording's narration if the stories agree, and otherwise build one from the bare texts.
        let mut narration = Narration::default();
        if self.story().len() == account.story.len() && self.story().iter().zip(&account.story).all(is_own) {
            narration.clone_from(self.narration());
        } else {
            narration.extend(&Vec::from_iter(account.story.iter().cloned().map(Into::into)));
        }
        self.add_judged(&JudgedRun { narration, ..account.load() });
    }
}

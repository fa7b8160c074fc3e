//! Reads the violations in old ledgers, which have only a sentence for each. Only this file parses the checkers' text.

use crate::mentions::number_after;
use crate::programs::{LIVENESS, PROGRAMS};
use crate::{Breach, BreachKind, Caveat, LINEARIZABILITY};
use raftbox_event::Endpoint;
use raftbox_observe::EventRef;

impl Breach {
    /// Recovers the fields of a violation from its text, as far as they are needed to explain and to group failures. It
    /// prints as the same text.
    pub fn from_ledger_text(property: &str, moment: EventRef, text: &str) -> Self {
        let (sentence, caveat) = match text.strip_suffix(&Caveat::PosixNames.to_string()) {
            Some(sentence) => (sentence, Some(Caveat::PosixNames)),
            None => (text, None),
        };
        let breach = Self::new(property.to_owned(), moment, sentence.to_owned()).caveat(caveat);

        let breach = match property {
            // `MACHINE fails TEST: MESSAGE`, or `MACHINE MESSAGE`.
            PROGRAMS if let Some((machine, rest)) = sentence.split_once(' ') => {
                let (test, message) = match rest.strip_prefix("fails ").and_then(|rest| rest.split_once(": ")) {
                    Some((test, message)) => (Some(test.to_owned()), message),
                    None => (None, rest),
                };
                let kind = BreachKind::Exit { test, message: message.to_owned(), is_silent_trap: false };
                Self { culprit: Endpoint::parse(machine), ..breach }.kind(kind)
            }
            LINEARIZABILITY => breach.kind(BreachKind::WrongAnswer { cause: None, answer: None }),
            LIVENESS => breach.kind(BreachKind::Standstill),
            _ => breach,
        };

        // In "with a log up to 9@3, without 4@2", the entry of the violation is the second one.
        breach.entry(number_after(sentence, &["without"])).with_mentions_in(sentence)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_names_its_entry_or_its_term() {
        for (what, entry, term) in [
            (
                "S5 was elected leader of term 4 with a log up to 9@3, without 4@2, which S1 had committed",
                Some(4),
                Some(4),
            ),
            ("S1 applied 7@2, but S2 had applied 7@1", Some(7), None),
            ("S1 answered a read at index 12, but has applied only up to 3", Some(12), None),
            ("S1 and S2 both led term 3 (Election Safety, 5.2)", None, Some(3)),
        ] {
            let breach = Breach::from_ledger_text("", EventRef::default(), what);
            assert_eq!((breach.entry, breach.term, &*breach.to_string()), (entry, term, what));
        }
    }
}

//! Converts the step `do = "move"` between its keys in a file ([`Table`]) and an [`Act`].
//!
//! A *move* is a prepared sequence of faults for real servers. `what` names it, `node` is its follower, and `by` is the
//! longest wait for one state. `ask` adds a request to its reads, and `also` a second fault:
//!
//! ```text
//! { do = "move", what = "late-replies", by = "1s", ask = "put", also = "clock", jump = "-2s" }
//! ```

use super::Table;
use crate::FaultKind;
use crate::mistake::describe_unknown;
use crate::moves::{Move, SecondFault, TestRequest, Variation};
use crate::step::Target;
use crate::step::act::Act;
use raftbox_event::units::Span;

impl Table {
    /// Returns the act of the verb `move`.
    pub(super) fn move_act(&self) -> Result<Act, String> {
        let what = Move::named(self.what.as_deref().unwrap_or_default())?;
        Ok(Act::Move {
            what,
            // A move never chooses the leader, so this means the voter after it.
            follower: self.node.unwrap_or(Target::Leader),
            patience: self.by.unwrap_or_default(),
            variation: Variation { request: self.test_request(what)?, second_fault: self.second_fault(what)? },
        })
    }

    fn test_request(&self, what: &Move) -> Result<Option<TestRequest>, String> {
        let Some(word) = &self.ask else { return Ok(None) };
        if !what.has_test() {
            return Err(format!("the move {} takes no \"ask\"", what.name));
        }
        let request = TestRequest::ALL.into_iter().find(|request| request.word() == word);
        request.map(Some).ok_or_else(|| describe_unknown("request", word, &TestRequest::ALL.map(TestRequest::word)))
    }

    fn second_fault(&self, what: &Move) -> Result<Option<SecondFault>, String> {
        let mut fault = None;
        if let Some(key) = &self.also {
            if what.second_faults.is_empty() {
                return Err(format!("the move {} takes no \"also\"", what.name));
            }
            let Some(kind) = FaultKind::from_key(key).filter(|kind| what.second_faults.contains(kind)) else {
                let keys = Vec::from_iter(what.second_faults.iter().map(|kind| kind.key()));
                return Err(describe_unknown(&format!("second fault of {}", what.name), key, &keys));
            };
            fault = SecondFault::of(kind, self.jump.unwrap_or_default(), self.call_number()?);
        }

        if self.jump.is_some() != matches!(fault, Some(SecondFault::Clock(_))) {
            return Err("a move takes both \"jump\" and also = \"clock\", or neither".into());
        }
        if self.nth.is_some() && !matches!(fault, Some(SecondFault::Call(..))) {
            return Err("a move takes an \"nth\" only with a failing read or open".into());
        }
        Ok(fault)
    }

    pub(super) fn set_move(&mut self, what: &Move, follower: Target, patience: Span, variation: Variation) {
        match variation.second_fault {
            Some(SecondFault::Clock(jump)) => self.jump = Some(jump),
            Some(SecondFault::Call(_, nth)) => self.set_failing_call(follower, nth),
            Some(SecondFault::Write | SecondFault::Sync) | None => {}
        }
        self.also = variation.second_fault.map(|fault| fault.kind().key().into());
        self.ask = variation.request.map(|request| request.word().into());

        self.what = Some(what.name.into());
        self.node = Some(follower).filter(|follower| *follower != Target::Leader);
        self.by = Some(patience);
    }
}

#[cfg(test)]
mod tests {
    use crate::Scenario;

    #[test]
    fn a_move_takes_only_the_variations_that_it_has_a_place_for() {
        let read = |keys: &str| {
            let step = format!("step = [{{ at = '1s', do = 'move', by = '1s', {keys} }}]");
            Scenario::read("a", &format!("program.go = '.'\nclient.protocol = 'http'\n{step}"), None)
        };
        for keys in [
            "what = 'late-replies', ask = 'compare-and-set', also = 'clock', jump = '-2s'",
            "what = 'catch-up', node = 'S2', also = 'open_fails', nth = 3",
        ] {
            let step = read(keys).unwrap().step.remove(0);
            assert_eq!(serde_json::from_value::<crate::step::Step>(serde_json::json!(step)).unwrap(), step);
        }

        for (keys, reason) in [
            ("what = 'catch-up', ask = 'put'", "takes no \"ask\""),
            ("what = 'late-replies', ask = 'increment'", "compare-and-set"),
            ("what = 'late-replies', also = 'sync_fails'", "clock"),
            ("what = 'late-replies', also = 'clock'", "or neither"),
            ("what = 'each-leads', also = 'clock'", "takes no \"also\""),
            ("what = 'catch-up', also = 'sync_fails', nth = 2", "only with a failing read"),
        ] {
            let mistake = read(keys).unwrap_err().to_string();
            assert!(mistake.contains(reason), "{keys}: {mistake}");
        }
    }
}

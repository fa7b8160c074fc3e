//! Judges the assertions that servers and clients print, in the format of the Antithesis SDK.
//!
//! An assertion that fails is a violation, unless a fault of the disk excuses it. A `Ruling` is the result for a
//! property, and a `Breach` is a violation.

use super::disks::Disks;
use super::lines::quote;
use crate::assertions::{self, Counts, UNREADABLE};
use crate::excuse::{ExcuseReason, Excuses};
use crate::{Breach, OWN_PROPERTIES, Ruling, Status};
use raftbox_abi::note::PropertyKind;
use raftbox_event::{Endpoint, NodeId};
use raftbox_observe::EventRef;

#[derive(Clone, Debug, Default)]
pub(super) struct OwnAssertions {
    pub(super) counts: Counts,
    first_breach: Option<Breach>,
    /// Describes the first line with an unreadable assertion.
    unreadable: Option<String>,
}

impl OwnAssertions {
    /// Judges the assertions in a line. Servers also assert that their disk works, so a disk fault can excuse one.
    pub(super) fn observe_line(
        &mut self,
        now: EventRef,
        node: NodeId,
        line: &str,
        disks: &Disks,
        excuses: &mut Excuses,
    ) {
        let program = Endpoint::of_node(node);
        for assertion in assertions::parse_all(line) {
            let Some(assertion) = assertion else {
                self.unreadable.get_or_insert_with(|| format!("{program} {UNREADABLE}: {}", quote(line)));
                continue;
            };
            assertion.count(&mut self.counts);
            let Some(problem) = assertion.violation() else { continue };
            let excuse_reason = disks.fault_excusing_assertion(node).map(ExcuseReason::Assertion);
            let is_excused = excuses.grant(OWN_PROPERTIES, node, now.number(), excuse_reason);
            if !is_excused && self.first_breach.is_none() {
                let breach = Breach::new(OWN_PROPERTIES, now, format!("{program} {problem}"))
                    .by(node)
                    .with_mentions_in(&assertion.name)
                    .with_mentions_in(&assertion.details);
                self.first_breach = Some(disks.with_posix_caveat(breach));
            }
        }
    }

    pub(super) fn has_failed(&self) -> bool {
        self.first_breach.is_some()
    }

    /// Programs whose assertions never ran get no ruling.
    pub(super) fn ruling(&self) -> Option<Ruling> {
        // An `Unreachable` assertion holds without a report.
        let mut judged = 0;
        for ((kind, _name), [reports, _]) in &self.counts {
            if *reports > 0 || kind == PropertyKind::Unreachable.word() {
                judged += 1;
            }
        }

        let status = match (&self.first_breach, &self.unreadable) {
            (Some(breach), _) => breach.clone().into(),
            (None, Some(why)) => Status::Unknown(why.clone()),
            _ if judged > 0 => Status::Held,
            _ => return None,
        };
        Some(Ruling::new(OWN_PROPERTIES, status).after_examining(judged))
    }
}

//! Judges the assertions that programs report.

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
    first: Option<Breach>,
    /// Describes the first line with an unreadable assertion.
    unreadable: Option<String>,
}

impl OwnAssertions {
    /// Judges the assertions in a line. Servers also assert that their disk works, so a disk fault can excuse one.
    pub(super) fn printed(&mut self, now: EventRef, node: NodeId, line: &str, disks: &Disks, excuses: &mut Excuses) {
        let program = Endpoint::of_node(node);
        for assertion in assertions::parse_all(line) {
            let Some(assertion) = assertion else {
                self.unreadable.get_or_insert_with(|| format!("{program} {UNREADABLE}: {}", quote(line)));
                continue;
            };
            assertion.count(&mut self.counts);
            let Some(what) = assertion.violation() else { continue };
            let ground = disks.excusing_fault(node).map(ExcuseReason::Assertion);
            if !excuses.grant(OWN_PROPERTIES, node, now.number(), ground) && self.first.is_none() {
                let breach = Breach::new(OWN_PROPERTIES, now, format!("{program} {what}")).by(node);
                self.first =
                    Some(disks.with_posix_caveat(
                        breach.with_mentions_in(&assertion.name).with_mentions_in(&assertion.details),
                    ));
            }
        }
    }

    /// Programs whose assertions never ran get no ruling.
    pub(super) fn ruling(&self) -> Option<Ruling> {
        let is_judged = |((kind, _), [reports, _]): (&(String, String), &[u64; 2])| {
            *reports > 0 || kind == PropertyKind::Unreachable.word()
        };
        let judged = self.counts.iter().filter(|assertion| is_judged(*assertion)).count();
        let status = match (&self.first, &self.unreadable) {
            (Some(breach), _) => breach.clone().into(),
            (None, Some(why)) => Status::Unknown(why.clone()),
            _ if judged > 0 => Status::Held,
            _ => return None,
        };
        Some(Ruling::new(OWN_PROPERTIES, status).after_examining(judged))
    }
}

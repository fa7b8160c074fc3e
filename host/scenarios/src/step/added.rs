//! The actions that releases after 0.1.2 added.
//!
//! Users match all variants of [`Act`], so it cannot get more. An [`AddedAct`] travels in the fact of an [`Act::Expect`], whose
//! fields are private. That fact is always true. Files and links have the verb of the action, as for any other step.

use super::{Act, Target};
use crate::Scenario;
use crate::fact::Fact;

/// An action that [`Act`] has no variant for. `Act::from` makes it the action of a step.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum AddedAct {
    /// A program gets SIGKILL. Its machine goes on.
    Kill(Target),
}

impl AddedAct {
    /// The node whose machine the step acts on, if it is one.
    pub(super) fn target(&self) -> Option<Target> {
        match *self {
            Self::Kill(node) => Some(node),
        }
    }

    /// Checks that the nodes of a scenario can do this.
    pub(super) fn check(&self, scenario: &Scenario) -> Result<(), String> {
        match *self {
            Self::Kill(node) => Act::Terminate(node).check(scenario),
        }
    }
}

impl From<AddedAct> for Act {
    fn from(added: AddedAct) -> Self {
        Self::Expect(Fact::carrying(added))
    }
}

impl Act {
    /// Returns the added action that this one carries.
    #[must_use]
    pub fn added(&self) -> Option<&AddedAct> {
        if let Self::Expect(fact) = self { fact.carried() } else { None }
    }
}

//! Functions of earlier releases, which raftbox itself no longer uses.

use crate::files::Files;
use raftbox_event::NodeId;

impl Files {
    /// Replaces the number of a file by its path, in the description of an event.
    #[must_use]
    pub fn named(&self, node: NodeId, text: &str) -> String {
        let named = || {
            let (before, rest) = text.split_once("file ")?;
            let (digits, after) = rest.split_at(rest.bytes().take_while(u8::is_ascii_digit).count());
            Some([before, &self.name(node, digits.parse().ok()?), after].concat())
        };
        named().unwrap_or_else(|| text.to_owned())
    }
}

//! Adapts the built-in client to servers that deviate from the conventions of HTTP or Redis.
//!
//! The user's cluster file can add headers to each request, and can say what replies mean. Each pattern for a reply is
//! an HTTP status, or a text that the reply contains. For example:
//!
//! ```text
//! rejected = ["503", "not leader"]   these replies had no effect; by convention, 503 may have had one
//! answer = "node.value"              a read that returns {"node": {"value": "17"}} has the value 17
//! ```
//!
//! `protocol` first finds the conventional meaning of a reply, and then lets [`Dialect::reconsider`] override it.

use crate::compat::Quirks;
use crate::operation::{Action, Reply};
use crate::place::{self, Parts, Place};
use crate::reply_heuristics;
use raftbox_observe::setup_state::Captured;
use raftbox_scenario::placeholder::{self, REQUEST_IDS};
use raftbox_scenario::{BatchKind, BatchRequest};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The ways in which servers differ from the usual form of their protocol.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Dialect {
    /// Headers of each HTTP request.
    pub headers: BTreeMap<String, String>,
    /// The path of the value in the JSON that answers a read, with dots between its parts.
    pub answer: Option<String>,
    /// Statuses and texts that mean that a key has no value.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<String>,
    /// Statuses and texts that mean that a compare-and-set found another value.
    pub mismatch: Vec<String>,
    /// Statuses and texts that mean that an operation had no effect.
    pub rejected: Vec<String>,
    /// Statuses and texts that mean that an operation may have an effect.
    pub unknown: Vec<String>,
    /// The request to delete a key, if it is not the default one. With an empty one, the client never deletes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub delete: Option<String>,
    /// The request to renew the lease of a lock. That of an adapter is only a name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub renew: Option<String>,
    /// The requests for several keys. Those of an adapter are empty.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub batches: BTreeMap<BatchKind, BatchRequest>,
    /// The places of the fields that pass from a read to a compare-and-set, or from an acquisition to its owner.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub capture: BTreeMap<String, String>,
    /// The placeholders that the requests of the setup capture, with their braces.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub setup_placeholders: Vec<String>,
    /// The old behaviours that a saved run needs. The client sets them when it starts.
    #[serde(skip)]
    pub quirks: Quirks,
}

/// The parts of a request that are not in the user's template for it.
#[derive(Clone, Copy)]
pub(crate) struct Envelope<'a> {
    pub(crate) host: &'a str,
    /// The values of the placeholders `{client}` and `{id}`, by which servers can detect a repeated request. Only the
    /// operations of the history have them.
    pub(crate) ids: Option<[u64; 2]>,
    /// The fields of earlier replies that this request can use.
    pub(crate) captured: &'a Captured,
    pub(crate) dialect: &'a Dialect,
}

impl Envelope<'_> {
    /// False only in saved runs of old releases.
    pub(crate) fn has_placeholders(self) -> bool {
        !self.dialect.quirks.basic_placeholders
    }

    /// Replaces the placeholders of the captured fields and the ids in a text, and removes the backslashes that escape
    /// other braces.
    pub(crate) fn fill(self, text: &str) -> String {
        if !self.has_placeholders() {
            return text.to_owned();
        }
        let text = fill_captured(text, self.captured);
        match self.ids {
            Some(ids) => placeholder::fill(&text, REQUEST_IDS, ids),
            None => placeholder::unescape(&text),
        }
    }

    /// Returns the user's headers, except those that need an id or a captured field which this request lacks.
    pub(crate) fn headers(self) -> BTreeMap<String, String> {
        let mut headers = BTreeMap::new();
        for (name, template) in &self.dialect.headers {
            let value = self.fill(template);
            let lacks_id = self.has_placeholders() && REQUEST_IDS.iter().any(|id| value.contains(id));
            let of_client = self.dialect.capture.keys().any(|name| value.contains(&format!("{{{name}}}")));
            let of_setup = self.dialect.setup_placeholders.iter().any(|name| value.contains(name));
            if !lacks_id && !of_client && !of_setup {
                headers.insert(name.clone(), value);
            }
        }
        headers
    }
}

impl Dialect {
    /// False only in saved runs of old releases, which check replies less.
    pub(crate) fn is_strict(&self) -> bool {
        !self.quirks.lax_reply_checks
    }

    /// Returns the meaning that the user's patterns give to a reply. Only HTTP has a `status`.
    pub(crate) fn configured_meaning(&self, action: Action, status: Option<u16>, text: &str) -> Option<Reply> {
        let is_status = |pattern: &str| status.is_some() && parse_status(pattern).is_some();
        let matches = |pattern: &String| {
            if is_status(pattern) { parse_status(pattern) == status } else { text.contains(pattern) }
        };

        // A server can use one status for a missing key and for errors. So a text in `missing` has priority.
        if action == Action::Read && self.missing.iter().any(|pattern| !is_status(pattern) && matches(pattern)) {
            return Some(Reply::Value(None));
        }

        if self.unknown.iter().any(matches) {
            return Some(Reply::Unknown);
        }
        if self.rejected.iter().any(matches) {
            return Some(Reply::Rejected);
        }
        match action {
            _ if action.is_conditional() && self.mismatch.iter().any(matches) => Some(Reply::Mismatch),
            Action::Read if self.missing.iter().any(matches) => Some(Reply::Value(None)),
            Action::Delete if self.missing.iter().any(matches) => Some(Reply::Rejected),
            _ => None,
        }
    }

    /// Whether any list of the user has this status.
    pub(crate) fn lists(&self, status: u16) -> bool {
        let lists = [&self.missing, &self.mismatch, &self.rejected, &self.unknown];
        lists.into_iter().flatten().any(|pattern| parse_status(pattern) == Some(status))
    }

    /// Returns the final meaning of a reply, given the `usual` one that follows from the protocol alone.
    pub(crate) fn reconsider(&self, action: Action, status: Option<u16>, text: &str, usual: Reply) -> Reply {
        if let Some(reply) = self.configured_meaning(action, status, text) {
            return reply;
        }
        if !self.is_strict() {
            return usual;
        }

        // The body of "Not Found" or "Gone" can sound like a failure, and yet only mean that the key has no value.
        let is_not_found = matches!(status, Some(404 | 410));
        match usual {
            // Servers with Raft also send CLUSTERDOWN if they lose the leadership after they have appended the command.
            Reply::Rejected if text.starts_with("CLUSTERDOWN") || reply_heuristics::is_interrupted(text) => {
                Reply::Unknown
            }
            Reply::Done | Reply::Value(_) if !is_not_found && reply_heuristics::reports_failure(action, text) => {
                Reply::Unclear
            }
            _ => usual,
        }
    }

    /// Returns the value in the reply to a read, or `None` if the key has none.
    pub(crate) fn value(&self, key: &str, reply: Parts<'_>) -> Option<String> {
        match &self.answer {
            Some(answer) => Place::new(answer, key).find(reply),
            None => place::whole_body(reply.body),
        }
    }
}

/// Replaces the placeholders of some captured fields.
pub(crate) fn fill_captured(template: &str, captured: &Captured) -> String {
    let mut text = template.to_owned();
    for (name, field) in captured {
        text = placeholder::replace(&text, &format!("{{{name}}}"), field);
    }
    text
}

fn parse_status(pattern: &str) -> Option<u16> {
    pattern.parse().ok().filter(|status| (100..600).contains(status))
}

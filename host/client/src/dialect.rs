//! The user's additions to a protocol: the headers and ids of requests, and the statuses and texts that replies can have.

use crate::compat::Quirks;
use crate::operation::{Action, Reply};
use crate::reply_heuristics;
use raftbox_scenario::placeholder::{self, REQUEST_IDS};
use serde::{Deserialize, Serialize};
use serde_json::Value;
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
    /// The old behaviours that a saved run needs. The client sets them when it starts.
    #[serde(skip)]
    pub quirks: Quirks,
}

/// The parts of a request that are not in its text.
#[derive(Clone, Copy)]
pub(crate) struct Envelope<'a> {
    pub(crate) host: &'a str,
    /// The values of [`REQUEST_IDS`]. Only the operations of the history have them.
    pub(crate) ids: Option<[u64; 2]>,
    pub(crate) dialect: &'a Dialect,
}

impl Envelope<'_> {
    pub(crate) fn has_placeholders(self) -> bool {
        !self.dialect.quirks.basic_placeholders
    }

    pub(crate) fn fill(self, text: &str) -> String {
        match self.ids {
            _ if !self.has_placeholders() => text.to_owned(),
            Some(ids) => placeholder::fill(text, REQUEST_IDS, ids),
            None => placeholder::unescape(text),
        }
    }

    /// Returns the user's headers, except those that need an id which this request lacks.
    pub(crate) fn headers(self) -> BTreeMap<String, String> {
        let all = self.dialect.headers.iter().map(|(name, value)| (name.clone(), self.fill(value)));
        all.filter(|(_, value)| !self.has_placeholders() || !REQUEST_IDS.iter().any(|id| value.contains(id))).collect()
    }
}

impl Dialect {
    pub(crate) fn is_strict(&self) -> bool {
        !self.quirks.lax_reply_checks
    }

    /// Returns the meaning that the user has given to a reply. In HTTP, a number is a status.
    pub(crate) fn configured_meaning(&self, action: Action, status: Option<u16>, text: &str) -> Option<Reply> {
        let as_status =
            |sign: &str| sign.parse::<u16>().ok().filter(|sign| status.is_some() && (100..600).contains(sign));
        let fits = |sign: &&String| as_status(sign).map_or_else(|| text.contains(*sign), |sign| Some(sign) == status);
        let meanings = [
            (&self.unknown, Some(Reply::Unknown)),
            (&self.rejected, Some(Reply::Rejected)),
            (&self.mismatch, action.is_conditional().then_some(Reply::Mismatch)),
            (&self.missing, (action == Action::Read).then_some(Reply::Value(None))),
            (&self.missing, (action == Action::Delete).then_some(Reply::Rejected)),
        ];
        // A server can use one status for a missing key and for errors. So for a read, a text in `missing` wins over other matches.
        if action == Action::Read && self.missing.iter().filter(fits).any(|sign| as_status(sign).is_none()) {
            return Some(Reply::Value(None));
        }
        meanings.into_iter().find_map(|(signs, reply)| reply.filter(|_| signs.iter().any(|sign| fits(&sign))))
    }

    /// Returns the meaning of a reply with this text, if the protocol alone gives it the `usual` one.
    pub(crate) fn reconsider(&self, action: Action, status: Option<u16>, text: &str, usual: Reply) -> Reply {
        match usual {
            _ if let Some(reply) = self.configured_meaning(action, status, text) => reply,
            _ if !self.is_strict() => usual,
            // Servers with Raft also send CLUSTERDOWN if they lose the leadership after they have appended the command.
            Reply::Rejected if text.starts_with("CLUSTERDOWN") || reply_heuristics::is_interrupted(text) => {
                Reply::Unknown
            }
            Reply::Done | Reply::Value(_)
                if !matches!(status, Some(404 | 410)) && reply_heuristics::reports_failure(action, text) =>
            {
                Reply::Unclear
            }
            _ => usual,
        }
    }

    /// Returns the value in the body that answers a read.
    pub(crate) fn value(&self, key: &str, body: &str) -> Option<String> {
        let text = match (&self.answer, serde_json::from_str::<Value>(body)) {
            (Some(path), Ok(json)) => {
                match json
                    .pointer(&format!("/{}", placeholder::unescape(path).replace('.', "/").replace("{key}", key)))?
                {
                    Value::String(text) => text.clone(),
                    other => other.to_string(),
                }
            }
            _ => body.trim().trim_matches('"').to_owned(),
        };
        Some(text).filter(|text| !["", "null"].contains(&text.as_str()))
    }
}

//! The requests of the built-in client that touch several keys at once, and their mistakes. Each is a *batch*.
//!
//! ```toml
//! [client.write_many]
//! request = "POST /txn [{items}]"                    # POST /txn [{"k": "k0", "v": "7"},{"k": "k3", "v": "8"}]
//! item = '{"k": "{key}", "v": "{value}"}'
//!
//! [client.cas_many]
//! request = "POST /txn?{conditions} [{items}]"       # POST /txn?k0=5,k3=6 [{"k": "k3", "v": "8"}]
//! condition = "{key}={old}"
//! item = '{"k": "{key}", "v": "{value}"}'
//! ```

use super::capture::placeholders_of;
use super::check::misplaced_key;
use super::client::has_path;
use super::{Program, Protocol, Workload};
use crate::keyword::keywords;
use crate::mistake::{Checked, wrong_key};
use serde::{Deserialize, Serialize};

/// The placeholder for the items of a batch, with the separator between them.
pub const ITEMS: &str = "{items}";
/// The same for the conditions of `cas_many`.
pub const CONDITIONS: &str = "{conditions}";

keywords! {
    /// A kind of request for several keys. Its word is a key of `[client]`, or a function of an adapter.
    #[derive(PartialOrd, Ord)]
    BatchKind, "request for several keys" {
        /// Reads some keys.
        ReadMany = "read_many",
        /// Reads all keys with their values.
        ReadAll = "read_all",
        /// Lists the keys that have a value.
        ListKeys = "list_keys",
        /// Writes some keys.
        WriteMany = "write_many",
        /// Writes some keys, if some keys have the expected values.
        CasMany = "cas_many",
        /// Reads some keys, and then writes some. Only an adapter can have it.
        Transact = "transact",
    }
}

impl BatchKind {
    /// All kinds.
    pub const ALL: [Self; 6] =
        [Self::ReadMany, Self::ReadAll, Self::ListKeys, Self::WriteMany, Self::CasMany, Self::Transact];
}

/// A request that reads or writes several keys at once.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct BatchRequest {
    /// The request, in which `{items}` stands for one `item` for each key.
    pub request: String,
    /// The part of the request for one `{key}`, and for its `{value}` in a write.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub item: Option<String>,
    /// The part of `{conditions}` that compares one `{key}` with `{old}`, or with a captured version.
    /// Only `cas_many` has it. Without it, `item` must do that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub condition: Option<String>,
    /// The text between two items or conditions. Default: `","`; `" "` for Redis.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub separator: Option<String>,
    /// The place of the value of `{key}` in the reply. For `list_keys`, the place of the list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub answer: Option<String>,
}

/// Whether a text has a placeholder such as `{key}`, in plain or in Base64.
pub(super) fn mentions(text: &str, name: &str) -> bool {
    text.contains(&format!("{{{name}}}")) || text.contains(&format!("{{{name}:base64}}"))
}

impl Program {
    /// Returns the requests for several keys that this table has.
    pub fn batches(&self) -> impl Iterator<Item = (BatchKind, &BatchRequest)> {
        let tables = [
            (BatchKind::ReadMany, &self.read_many),
            (BatchKind::ReadAll, &self.read_all),
            (BatchKind::ListKeys, &self.list_keys),
            (BatchKind::WriteMany, &self.write_many),
            (BatchKind::CasMany, &self.cas_many),
        ];
        tables.into_iter().filter_map(|(kind, table)| Some((kind, table.as_ref()?)))
    }

    /// `shared` is the table `[client]`.
    pub(super) fn check_batches(&self, shared: &Self) -> Checked {
        let versions = Vec::from_iter(placeholders_of(&shared.capture));
        for (kind, batch) in self.batches() {
            let key = kind.to_string();
            let Some(protocol @ (Protocol::Http | Protocol::Redis)) = self.protocol else {
                return misplaced_key(&key, "a client for http or redis");
            };
            if shared.workload.unwrap_or_default() != Workload::Register {
                return misplaced_key(&key, "a client for registers");
            }
            if self.keys == Some(1) {
                return wrong_key("keys", format!("keys is 1, but {key} needs at least 2"));
            }
            if let Err((field, what)) =
                batch.check(kind, protocol).and_then(|()| batch.check_condition(kind, &versions))
            {
                return wrong_key(format!("{key}.{field}"), what);
            }
        }
        Ok(())
    }
}

impl BatchRequest {
    /// Returns the first field with a mistake, and that mistake.
    fn check(&self, kind: BatchKind, protocol: Protocol) -> Result<(), (&'static str, String)> {
        if protocol == Protocol::Http && !has_path(&self.request) {
            return Err(("request", "expected a method and a path, for example \"GET /kv\"".into()));
        }

        let writes = matches!(kind, BatchKind::WriteMany | BatchKind::CasMany);
        let names_keys = writes || kind == BatchKind::ReadMany;
        match &self.item {
            None if names_keys => {
                return Err(("request", format!("{kind} needs `item`: the part of the request for one {{key}}")));
            }
            Some(_) if !names_keys => return Err(("item", format!("{kind} names no keys, so it has no `item`"))),
            Some(_) if !self.request.contains(ITEMS) => return Err(("request", format!("request lacks {ITEMS}"))),
            Some(item) if !mentions(item, "key") => return Err(("item", "item lacks {key}".into())),
            Some(item) if writes && !mentions(item, "value") => {
                return Err(("item", "item lacks {value}".into()));
            }
            _ => {}
        }

        let Some(answer) = &self.answer else { return Ok(()) };
        let what = match kind {
            _ if writes => "a write returns no values, so it has no `answer`",
            BatchKind::ReadMany if !mentions(answer, "key") && !answer.contains("{index}") => {
                "answer lacks {key} or {index}, for example \"items.[name={key}].value\" or \"values.{index}\""
            }
            BatchKind::ReadAll if !mentions(answer, "key") => {
                "answer lacks {key}, for example \"items.[name={key}].value\" or \"values.{key}\""
            }
            _ => return Ok(()),
        };
        Err(("answer", what.into()))
    }

    /// Like [`Self::check`], for the comparison of `cas_many`. `versions` are the placeholders of the captured fields.
    fn check_condition(&self, kind: BatchKind, versions: &[String]) -> Result<(), (&'static str, String)> {
        let compares = |text: &String| mentions(text, "old") || versions.iter().any(|name| text.contains(name));
        let (field, what) = match &self.condition {
            Some(_) if kind != BatchKind::CasMany => ("condition", "only cas_many has `condition`"),
            Some(_) if !self.request.contains(CONDITIONS) => ("request", "request lacks {conditions}"),
            Some(condition) if !mentions(condition, "key") => ("condition", "condition lacks {key}"),
            Some(condition) if !compares(condition) => ("condition", "condition lacks {old}, or a captured version"),
            None if kind == BatchKind::CasMany && !self.item.iter().any(compares) => {
                ("item", "cas_many compares nothing; add `condition`, or put {old} or a captured version into `item`")
            }
            _ => return Ok(()),
        };
        Err((field, what.into()))
    }
}

//! Encodes the built-in client's operations for version 3 of etcd's API, as JSON over HTTP, and parses the replies.
//!
//! Keys and values are in Base64. A reply omits each field that is empty or false. For example, a read of `k0`:
//!
//! ```text
//! POST /v3/kv/range {"key": "azA="}
//! {"header": {…}, "kvs": [{"value": "Nw==", …}]}   the value is 7
//! {"header": {…}}                                  the key has no value
//! ```

use crate::operation::{Action, Operation, Reply};
use crate::place::decode_base64;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Value, json};

/// Returns the POST request for an operation. `value_text` turns the number of a value into the text to store.
pub(super) fn path_and_body(operation: Operation, value_text: &dyn Fn(u64) -> String) -> (&'static str, Value) {
    let key = BASE64_STANDARD.encode(operation.key());
    let encode_value = |value: u64| BASE64_STANDARD.encode(value_text(value));
    let put = |new| json!({ "key": key, "value": encode_value(new) });

    match operation.action {
        Action::Delete => ("/v3/kv/deleterange", json!({ "key": key })),
        Action::Read => ("/v3/kv/range", json!({ "key": key })),
        Action::Write(new) => ("/v3/kv/put", put(new)),
        Action::Cas(old, new) => {
            let compare = json!({ "key": key, "target": "VALUE", "value": encode_value(old) });
            ("/v3/kv/txn", json!({ "compare": [compare], "success": [{ "request_put": put(new) }] }))
        }
        other => unreachable!("the client for etcd has only registers, and no {other:?}"),
    }
}

/// Returns the meaning of a response. After any error, the client assumes that the operation may have an effect.
pub(super) fn parse_reply(action: Action, status: u16, body: &str) -> Reply {
    if status != 200 {
        return Reply::Unknown;
    }
    let body: Value = serde_json::from_str(body).unwrap_or_default();
    if !body["header"].is_object() {
        return Reply::Unknown;
    }

    match action {
        Action::Read => Reply::Value(body["kvs"][0]["value"].as_str().map(decode_base64)),
        Action::Cas(..) if body["succeeded"] != true => Reply::Mismatch,
        _ => Reply::Done,
    }
}

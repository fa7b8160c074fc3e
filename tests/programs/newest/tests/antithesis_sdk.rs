//! A true assertion passes, and a false one fails its test.

use antithesis_sdk::prelude::*;
use serde_json::json;

#[test]
fn works() {
    assert_always!(1 < 2, "is true", &json!({}));
}

#[test]
fn is_caught() {
    assert_always!(2 < 1, "is false on purpose", &json!({}));
}

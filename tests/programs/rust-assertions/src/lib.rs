//! Tests that only the SDK of Antithesis can fail.

#![forbid(unsafe_code)]

use antithesis_sdk::prelude::*;
use serde_json::json;

pub fn pay(balance: i64, amount: i64) {
    assert_always!(balance >= amount, "the balance covers each payment", &json!({ "balance": balance }));
    assert_sometimes!(amount > 1_000, "a payment is large", &json!({}));
    assert_sometimes_greater_than!(amount, 0, "a payment is made", &json!({}));
    if amount < 0 {
        assert_reachable!("a payment is a refund", &json!({}));
    }
}

#[test]
fn covered() {
    pay(5, 3);
}

#[test]
fn overdrawn() {
    pay(2, 3);
}

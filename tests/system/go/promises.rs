//! Tests the built-in client on the API of `tests/programs/promises`: versions, Base64, several keys, leases, stale
//! logs and a login. Each promise has a planted bug that must be found, and the correct server must pass.

use crate::tools::{OPTIMIZING, folder_with, needs_go, output, raftbox_in};
use raftbox_test_support::in_checkout;

const NO_RESULT: i32 = 3;

const KEYS: &str = r#"
protocol = "http"
padding = "10B"
read = "GET /kv/{key}"
answer = "0.Value:base64"
write = "PUT /kv/{key} {value}"
delete = "DELETE /kv/{key}"
"#;
const VERSION_IN_FIELD: &str = r#"
capture.version = "0.Version"
cas = "PUT /kv/{key}?cas={version} {value}"
"#;
const VERSION_IN_HEADER: &str = r#"
capture.version = "header:ETag"
cas = "PUT /kv/{key} {value}"
headers.If-Match = "{version}"
"#;
const BATCHES: &str = r#"
write_many = { request = "POST /many [{items}]", item = '{"Key": "{key}", "Value": "{value:base64}"}' }
read_many = { request = "GET /many?{items}", item = "key={key}", separator = "&", answer = "[Key={key}].Value:base64" }
read_all = { request = "GET /all", answer = "{key}.Value:base64" }
list_keys.request = "GET /keys"
"#;
const CAS_MANY: &str = r#"
mismatch = ['"succeeded": false']
cas_many.request = 'POST /if {"If": [{conditions}], "Then": [{items}]}'
cas_many.item = '{"Key": "{key}", "Value": "{value:base64}"}'
"#;
const CONDITION_ON_VALUE: &str = r#"cas_many.condition = '{"Key": "{key}", "Value": "{old:base64}"}'"#;
const CONDITION_ON_VERSION: &str = r#"
capture.version = "0.Version"
cas_many.condition = '{"Key": "{key}", "Version": {version}}'
"#;
const LEASES: &str = r#"
protocol = "http"
workload = "lock"
lease = "800ms"
mismatch = [409]
write = "PUT /locks/{key} {value}"
capture.token = "token"
renew = "POST /locks/{key} {token}"
release = "DELETE /locks/{key} {token}"
"#;
const LOG: &str = r#"
protocol = "http"
write = "POST /log {value}"
read = "GET /log"
"#;
const LOGIN: &str = r#"
headers.Token = "{token}"
rejected = [403]

[[setup.requests]]
request = "POST /sys/init"
capture.password = "keys.0"

[[setup.requests]]
request = "POST /sys/login {password}"
capture.token = "token"
after_restart = true
"#;

/// Runs some seeds of the server with a bug, and checks the exit code and a part of the output. `client` has the keys
/// of `[client]`, and `flags` are those of the command.
#[track_caller]
fn expect_with(flags: &str, bug: &str, client: &str, expected_code: i32, part: &str) {
    needs_go();
    let server = in_checkout("tests/programs/promises");
    let env = if client.contains("/sys/login") { "env.LOGIN = '1'" } else { "" };
    let file = format!(
        "nodes = 1\nfor = '8s'\nsettle = '8s'\nfaults.crash = {{ every = '1s', lasts = ['0s', '200ms'] }}\n\
         [program]\ngo = {server:?}\nargs = ['{bug}']\n{env}\n[client]\n{client}"
    );
    let folder = folder_with(&[("c.toml", &file)]);
    let (text, code) = output(raftbox_in(&folder, &format!("cluster c.toml {flags}")).envs(OPTIMIZING));
    assert!(code == expected_code && text.contains(part), "{bug}: exit code {code}\n{client}\n{text}");
}

#[track_caller]
fn passes(client: &str) {
    expect_with("--seeds 0..4 --twice", "none", client, 0, "");
}

#[track_caller]
fn finds(bug: &str, client: &str, part: &str) {
    expect_with("--seeds 0..40 --fail-fast", bug, client, 1, part);
}

#[track_caller]
fn has_no_result(client: &str, part: &str) {
    expect_with("--seeds 0..2", "none", client, NO_RESULT, part);
}

#[test]
fn a_compare_and_set_names_a_version() {
    for version in [VERSION_IN_FIELD, VERSION_IN_HEADER] {
        let client = format!("{KEYS}{version}");
        passes(&client);
        finds("checks-version-early", &client, "linearizability");
    }
    has_no_result(&format!("{KEYS}{}", VERSION_IN_FIELD.replace("0.Version", "0.Index")), "finds no version");
}

#[test]
fn requests_for_several_keys_are_atomic_and_listings_are_current() {
    let client = format!("{KEYS}{VERSION_IN_FIELD}{BATCHES}");
    passes(&format!("count = 2{client}"));
    for (bug, part) in [
        ("torn-read", ": isolation"),
        ("torn-write", ": isolation"),
        ("forgets-index", "with nothing"),
        ("lists-deleted-keys", "that key had no value"),
    ] {
        finds(bug, &client, part);
    }
}

#[test]
fn a_conditional_transaction_compares_each_key_at_the_moment_of_its_writes() {
    for condition in [CONDITION_ON_VALUE, CONDITION_ON_VERSION] {
        let client = format!("{KEYS}{BATCHES}{CAS_MANY}{condition}");
        passes(&format!("count = 2{client}"));
        for bug in ["compares-only-written-keys", "compares-early", "writes-despite-mismatch"] {
            finds(bug, &client, "");
        }
    }

    // A single compare-and-set does not reach that code.
    expect_with("--seeds 0..4", "compares-only-written-keys", &format!("{KEYS}{VERSION_IN_FIELD}{BATCHES}"), 0, "");
}

#[test]
fn a_wrong_description_of_a_conditional_transaction_fails_no_server() {
    for (right, wrong, message) in [
        ("mismatch =", "# mismatch =", "cannot tell whether the reply"),
        ("POST /if", "POST /when", "no cas_many succeeded"),
        ("{old:base64}", "{old:base64}\", \"Value\": \"", "no cas_many succeeded"),
    ] {
        has_no_result(&format!("{KEYS}{CAS_MANY}{CONDITION_ON_VALUE}").replace(right, wrong), message);
    }
}

#[test]
fn a_weaker_level_still_demands_snapshots() {
    let client = format!("isolation = 'snapshot-isolation'{KEYS}{BATCHES}");
    passes(&client);
    finds("torn-read", &client, "read skew");
}

#[test]
fn a_wrong_description_of_a_batch_fails_no_server() {
    for (right, wrong, message) in [
        ("[Key={key}].Value:base64", "[Key={key}].Value", "no read_many found a value"),
        ("[Key={key}].Value:base64", "{index}.Value:base64", "cannot find each key"),
        ("GET /all", "GET /everything", "no read_all found a value"),
        ("POST /many", "POST /several", "no write_many succeeded"),
    ] {
        has_no_result(&format!("{KEYS}{}", BATCHES.replace(right, wrong)), message);
    }
}

#[test]
fn a_lease_has_one_holder_and_lasts_as_long_as_it_was_granted() {
    passes(&format!("count = 2{LEASES}"));
    for bug in ["restart-ends-leases", "ignores-renewals"] {
        finds(bug, LEASES, "had not ended");
    }
    finds("never-expires", LEASES, "no acquire succeeds at the end");
}

#[test]
fn a_lease_is_not_judged_after_a_fault_of_clocks() {
    let jump = "[[step]]\nat = '4s'\ndo = 'clock'\nnode = 'S1'\ndrift = 900000";
    expect_with("--seeds 0..4", "none", &format!("{LEASES}{jump}"), 0, "leases after a fault of clocks");
}

#[test]
fn a_set_or_a_log_may_be_stale_but_loses_nothing() {
    for workload in ["set", "log"] {
        let strict = format!("workload = '{workload}'{LOG}");
        finds("none", &strict, "linearizability");

        let stale = format!("stale_reads = true\n{strict}");
        passes(&stale);
        for bug in ["loses-last-element", "skips-an-element"] {
            finds(bug, &stale, "linearizability");
        }
    }
}

#[test]
fn the_setup_passes_fields_on_and_logs_in_again_after_each_restart() {
    let client = format!("{KEYS}{LOGIN}");
    passes(&format!("count = 2{client}"));
    finds("stays-sealed", &client, "s1 refuses POST /sys/login of [setup]: status 403 wrong password");
    // The control: the token does end with a restart.
    finds("none", &client.replace("after_restart = true", ""), "log in first");
}

/// `source` is the key that names the adapter's package, and `folder` that package.
fn test_adapter(source: &str, folder: &str) {
    let package = in_checkout("tests/programs/promises").join(folder);
    let keys = format!("protocol = 'adapter'\nport = 80\npadding = '10B'\n{source} = {package:?}\n");
    let lock = format!("{keys}workload = 'lock'\nlease = '800ms'");
    let log = format!("{keys}workload = 'log'\nenv.LOG = '1'\n");

    passes(&keys);
    for (client, bug, part) in [
        (format!("{keys}isolation = 'serializable'"), "no-isolation", ": isolation"),
        (lock, "ignores-renewals", "had not ended"),
        (format!("{log}stale_reads = true"), "loses-last-element", ": linearizability"),
    ] {
        passes(&client);
        finds(bug, &client, part);
    }
    expect_with("", "none", &log, 2, "a subscription can lag");
}

#[test]
fn a_go_adapter_has_transactions_leases_and_subscriptions() {
    test_adapter("go", "adapter");
}

#[test]
#[cfg(target_os = "linux")]
fn a_rust_adapter_has_transactions_leases_and_subscriptions() {
    test_adapter("rust", "rust-adapter");
}

#[test]
fn a_flood_reaches_its_size_despite_crashes_and_stays_out_of_the_history() {
    let client = format!("{KEYS}{BATCHES}");
    expect_with(
        "--seed 0 --events --twice --set faults.flood=[150]",
        "none",
        &client,
        0,
        "flood: 150 of 150 writes ok",
    );
}

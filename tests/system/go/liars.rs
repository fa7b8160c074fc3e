//! Checks that raftbox's built-in client judges each kind of reply, in each protocol and workload.
//!
//! The server `tests/programs/liar` gives one kind of wrong reply to every third operation of one kind, and each such
//! lie must fail the run. For example, with `write` and `rejected` it performs the write, but replies that it has not.
//! raftbox exits with 0 for a pass, 1 for a failure, 2 for an error, and 3 for a run without a result.

use crate::tools::{needs_go, on_cluster};
use raftbox_test_support::in_checkout;

/// An operation, with the replies to it that can be wrong.
type Operation = (&'static str, &'static [&'static str]);

/// Each workload with its operations.
const LIES: [(&str, &[Operation]); 5] = [
    (
        "register",
        &[
            ("read", &["value", "missing"]),
            ("write", &["done", "rejected"]),
            ("cas", &["done", "mismatch", "rejected"]),
            ("delete", &["done", "rejected"]),
        ],
    ),
    ("set", &[("read", &["value", "missing"]), ("write", &["done", "rejected"])]),
    ("log", &[("read", &["value", "missing"]), ("write", &["done", "rejected"])]),
    ("queue", &[("read", &["value", "missing", "rejected"]), ("write", &["done", "rejected"])]),
    ("lock", &[("write", &["done", "mismatch", "rejected"]), ("delete", &["done", "mismatch", "rejected"])]),
];

fn http(workload: &str) -> String {
    let requests = match workload {
        "register" => "cas = 'PUT /{key}?old={old} {value}'\ndelete = 'DELETE /{key}'",
        "lock" => "write = 'PUT /k {value}'\nrelease = 'DELETE /k {value}'",
        _ => "write = 'PUT /k {value}'\nread = 'GET /k'",
    };
    format!("protocol = 'http'\n{requests}")
}

fn run(client: &str, workload: &str, operation: &str, reply: &str) -> (String, i32) {
    needs_go();
    let source = in_checkout("tests/programs/liar");
    let text = format!(
        "nodes = 1\nfor = '4s'\nprogram = {{ go = {source:?}, args = ['{workload}', '{operation}', '{reply}'] }}\n\
         [client]\nworkload = '{workload}'\n{client}"
    );
    on_cluster(&text, "cluster c.toml --seeds=0..3 --quiet")
}

/// Tries each lie that a protocol can tell, and the true replies as controls. `client` returns `None` for a workload
/// that the protocol lacks.
fn check_protocol(can_reject: bool, client: impl Fn(&str) -> Option<String>) {
    let mut wrong_verdicts = String::new();
    for (workload, operations) in LIES {
        let Some(client) = client(workload) else { continue };
        let lies =
            operations.iter().flat_map(|(operation, replies)| replies.iter().map(|reply| (*operation, *reply, 1)));
        // The controls must pass: no lie, an unknown outcome, and the rejection of an operation that had no effect.
        let controls = [("none", "none", 0), ("each", "unknown", 0), ("each", "true-rejection", 0)];

        for (operation, reply, expected_code) in lies.chain(controls) {
            if reply.contains("reject") && !can_reject {
                continue;
            }
            let (said, code) = run(&client, workload, operation, reply);
            if code != expected_code || (code == 1 && !said.contains("linearizability")) {
                wrong_verdicts += &format!("--- {workload}, {operation}, {reply}: exit code {code}\n{said}");
            }
        }
    }
    assert!(wrong_verdicts.is_empty(), "{wrong_verdicts}");
}

#[test]
fn each_reply_of_http_is_judged() {
    check_protocol(true, |workload| {
        let mismatch = if matches!(workload, "register" | "lock") { "\nmismatch = [409]" } else { "" };
        Some(http(workload) + mismatch + "\nrejected = [400]")
    });
}

#[test]
fn each_reply_of_redis_is_judged() {
    check_protocol(true, |workload| {
        let requests = match workload {
            "register" => {
                "read = 'read {key}'\nwrite = 'write {key} {value}'\ncas = 'cas {key} {value} {old}'\ndelete = 'delete {key}'"
            }
            "lock" => "write = 'write k {value}'\nrelease = 'delete k {value}'",
            _ => "write = 'write k {value}'\nread = 'read k'",
        };
        Some(format!("protocol = 'redis'\n{requests}"))
    });
}

#[test]
fn each_reply_of_etcd_is_judged() {
    check_protocol(false, |workload| (workload == "register").then(|| "protocol = 'etcd'\nport = 80".into()));
}

#[test]
fn each_reply_of_an_adapter_is_judged() {
    let adapter = in_checkout("tests/programs/stores/adapter");
    check_protocol(true, |workload| {
        // The function `Rejected` does not see the errors of reads.
        let rejected = if workload == "queue" { "rejected = ['bad request']" } else { "" };
        (workload != "lock").then(|| format!("protocol = 'adapter'\ngo = {adapter:?}\nport = 80\n{rejected}"))
    });
}

#[test]
fn a_violation_that_rests_on_a_default_status_gives_no_result() {
    // The file does not say whether status 409 means a mismatch or a rejection, and only the first is a violation.
    let (said, code) = run(&http("register"), "register", "cas", "mismatch");
    assert!(code == 3 && said.contains("`mismatch`") && said.contains("`rejected`"), "{said}");

    let (said, code) = run(&(http("register") + "\nrejected = [409]"), "register", "cas", "mismatch");
    assert_eq!(code, 0, "{said}");

    // The same holds for a write that gets the status 400, and yet takes effect.
    for (workload, operation) in [("register", "write"), ("register", "delete"), ("queue", "read"), ("lock", "write")] {
        let mismatch = if workload == "queue" { "" } else { "\nmismatch = [409]" };
        let client = http(workload) + mismatch;
        let (said, code) = run(&client, workload, operation, "rejected");
        assert!(code == 3 && said.contains("`unknown = [400]`"), "{workload}, {operation}: {said}");

        let (said, code) = run(&(client + "\nunknown = [400]"), workload, operation, "rejected");
        assert_eq!(code, 0, "{workload}, {operation}: {said}");
    }

    // Any other violation needs no guess.
    let (said, code) = run(&http("register"), "register", "cas", "done");
    assert_eq!(code, 1, "{said}");
}

#[test]
fn a_pass_names_the_operations_that_it_has_left_out() {
    let (said, code) = run("protocol = 'http'", "register", "none", "none");
    assert!(code == 0 && said.contains("compare-and-sets and deletes"), "{said}");

    let (said, code) = run(&http("register"), "register", "none", "none");
    assert!(code == 0 && !said.contains("compare-and-sets") && !said.contains("deletes"), "{said}");
}

//! Tests that the account of a failure and the debugger follow a reply of `net/http` to its handler.
//!
//! In `tests/programs/debugger/http`, a stalled disk makes the server lose a lease. The reply that says so leaves 30 ms
//! after its `Write`. The client exits 40 ms later, and meanwhile gets other replies.

use super::{Project, items, line_of};
use crate::tools::needs_go;
use serde_json::Value;

#[test]
fn the_failure_of_a_client_leads_to_the_handler_of_its_reply() {
    needs_go();
    let project = Project::copy("http", "main.go", "replies");
    let said = project.fail(&["run", "cluster.toml", "--seed=0", "--format=json"]);
    let account = &serde_json::from_str::<Value>(said.lines().next().unwrap()).unwrap()["accounts"][0];
    let step = |text: &str| {
        let step = items(&account["chain"]).iter().find(|step| step["text"].as_str().unwrap().contains(text));
        step.unwrap_or_else(|| panic!("{text}: {account}"))
    };

    let reply = step("S1 answers C1's GET /lease with 200 OK \"gone\"");
    assert_eq!(reply["source"][0]["text"], format!("answer after main.lease ({})", project.place("reply")));
    assert!(reply["is_harm"] == true && items(&account["waits"]).is_empty(), "{account}");
    step("its disk stalls");
    assert!(account["needed"].as_str().unwrap().starts_with("stall S1"), "{account}");

    let moment = reply["moment"].as_str().unwrap();
    assert_eq!(line_of(&project.ask(&["at", moment])["position"]), project.line("reply"));
    let turn = project.ask(&["turn", moment]);
    assert!(items(&turn["lines"]).iter().any(|line| line_of(&line["position"]) == project.line("reply")), "{turn}");
    assert_eq!(line_of(&project.ask(&["at", "failure"])["position"]), project.line("exit"));

    // The account and the debugger agree that no message has begun the turn of the exit.
    step("its turn began with a timer");
    assert!(project.ask_for_text(&["sender", "failure"]).0.contains("and no message"));

    // Other goroutines write the request, and the reply of `TimeoutHandler`.
    assert_eq!(line_of(&project.ask(&["sender", &project.moment_of("ping")])["position"]), project.line("request"));
    let body = project.moment_of("body");
    assert_eq!(project.ask(&["at", &body])["position"]["node"], "C1");
    assert_eq!(line_of(&project.ask(&["sender", &body])["position"]), project.line("ping"));
    let events = project.fail(&["run", "cluster.toml", "--seed=0", "--events"]);
    let event_with = |text: &str| {
        let line = events.lines().find(|line| line.contains(text)).unwrap_or_else(|| panic!("{text}: {events}"));
        format!("e{}", line.split_whitespace().next().unwrap())
    };
    assert_eq!(line_of(&project.ask(&["at", &event_with("\"pong\"")])["position"]), project.line("ping"));

    // The machine accepts a connection by itself.
    let (said, _) = project.ask_for_text(&["at", &event_with("accept :80")]);
    assert!(said.contains("note: raftbox does not know the goroutine"), "{said}");
}

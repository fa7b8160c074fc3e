//! The Debug Adapter Protocol, with Microsoft's client for tests, and with requests that this client does not send.

use super::{Project, items};
use crate::tools::{RAFTBOX, needs_go, output, with_caches};
use raftbox_test_support::in_checkout;
use serde_json::{Value, json};
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::process::{Child, ChildStdout, Command, Stdio};

#[test]
fn an_editor_runs_backwards_to_a_condition_and_to_a_change() {
    let project = Project::of_go_test("TestChanges", "editor");
    let mut client = with_caches(Command::new("node"));
    client.arg(in_checkout("web/dap-client.mjs")).arg(RAFTBOX).arg(project.folder.join(project.main_file));
    let (said, code) = output(client.arg(project.line("advance").to_string()));
    assert_eq!(code, 0, "run `npm ci --prefix web` first: {said}");

    let expected = json!({
        "start": project.line("end"),
        "afterStepBack": project.line("end") - 1,
        "afterNext": project.line("end"),
        "atChange": project.line("promote"),
        "atBreakpoint": project.line("advance"),
        "count": "2",
        "next": "{\"s1\": 1}",
    });
    assert_eq!(serde_json::from_str::<Value>(&said).unwrap_or_else(|_| panic!("{said}")), expected);
}

/// A session of `raftbox debug dap`.
struct Editor {
    adapter: Child,
    responses: BufReader<ChildStdout>,
}

impl Editor {
    fn start(project: &Project) -> Self {
        let mut command = project.command(&["debug", "dap"]);
        let mut adapter = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        Self { responses: BufReader::new(adapter.stdout.take().unwrap()), adapter }
    }

    /// Sends a request, and returns the body of its response.
    fn ask(&mut self, command: &str, arguments: &Value) -> Value {
        let request = json!({ "seq": 1, "type": "request", "command": command, "arguments": arguments }).to_string();
        write!(self.adapter.stdin.as_ref().unwrap(), "Content-Length: {}\r\n\r\n{request}", request.len()).unwrap();
        loop {
            let header = (&mut self.responses).lines().take(2).collect::<Result<String, _>>().unwrap();
            let length = header.trim_start_matches("Content-Length: ").parse().unwrap();
            let mut message: Value = serde_json::from_reader((&mut self.responses).take(length)).unwrap();
            if message["type"] == "response" {
                return message["body"].take();
            }
        }
    }

    fn frames(&mut self, thread: &Value) -> Vec<Value> {
        items(&self.ask("stackTrace", &json!({ "threadId": thread }))["stackFrames"]).to_vec()
    }
}

#[test]
fn an_editor_can_use_links_uris_and_lines_from_0_and_can_step_a_waiting_goroutine() {
    needs_go();
    let project = Project::copy("cluster", "main.go", "cluster-editor");
    project.fail(&["run", "cluster.toml", "--seed=3"]);
    let outside = tempfile::tempdir().unwrap();
    let link = outside.path().join("my link");
    std::os::unix::fs::symlink(&project.folder, &link).unwrap();
    let uri = format!("file://{}/my%20link/main.go", outside.path().display());

    let mut editor = Editor::start(&project);
    editor.ask("initialize", &json!({ "linesStartAt1": false, "pathFormat": "uri" }));
    editor.ask("launch", &json!({ "cwd": link }));
    let breakpoint = json!({ "line": project.line("add") - 1, "condition": "number == 2" });
    let answer = editor.ask("setBreakpoints", &json!({ "source": { "path": uri }, "breakpoints": [breakpoint] }));
    assert_eq!(answer["breakpoints"][0]["verified"], true, "{answer}");

    editor.ask("reverseContinue", &json!({ "threadId": 1 }));
    let frame = editor.frames(&json!(1)).remove(0);
    assert_eq!((&frame["line"], &frame["source"]["path"]), (&breakpoint["line"], &json!(uri)));

    for (name, is_known) in [("limit", true), ("typo", false)] {
        let answer = editor.ask("dataBreakpointInfo", &json!({ "name": name, "frameId": frame["id"] }));
        assert_eq!(answer["dataId"].is_string(), is_known, "{answer}");
    }
    assert_eq!(editor.ask("gotoTargets", &json!({})), json!({}), "an error has a body");

    // The goroutine that sends is asleep in the line before its send.
    let threads = editor.ask("threads", &json!({}));
    let is_sender = |id: &&Value| editor.frames(id).iter().any(|frame| frame["name"].to_string().contains("send"));
    let sender = items(&threads["threads"]).iter().map(|thread| &thread["id"]).find(is_sender).unwrap();
    editor.ask("next", &json!({ "threadId": sender }));
    assert_eq!(editor.frames(&json!(1))[0]["line"], project.line("send") - 1);

    editor.ask("disconnect", &json!({}));
    assert!(editor.adapter.wait().unwrap().success());
}

//! Tests the first screen of the HTML document that `raftbox run --html` writes for a failure. That screen has a
//! *picture*: a diagram of the events that explain the failure, with a *lane* for each participant. A static copy of
//! it, `#poster`, shows until the scripts have started.

use super::eyes::set_size;
use super::stage::with_any_document;
use crate::tools::{folder_with, needs_go};
use raftbox_test_support::in_checkout;
use serde_json::json;
use std::fs;

const SHOWN: &str =
    "await until('showed the picture', () => $('#failure .account')?.checkVisibility() && !$('#poster'));";

#[test]
fn a_quiet_run_saves_its_picture_and_the_source_of_each_call() {
    needs_go();
    with_any_document(|page| {
        let source = in_checkout("tests/programs/ready");
        // With `send-first`, this server has a bug in line 81 of its `main.go`: it sends its messages before it saves
        // its state.
        let program = format!("[program]\ngo = {source:?}\nargs = ['-id={{node}}', '-loop=send-first']");
        let folder = folder_with(&[("c.toml", &format!("nodes = 3\nfor = '1s'\n{program}"))]);
        set_size(page, 1_440, 850);
        page.open_written(&folder, "run @c.toml -q", 1);
        page.eval(SHOWN);
        let picture = page.text("#failure .account");
        assert!(picture.contains("Wrong step · main.go:81") && picture.contains("early reply"), "{picture}");
        assert_eq!(picture.matches("same time").count(), 2, "{picture}");
        let script = "const reply = [...document.querySelectorAll('#failure .account [marker-end]')].pop();
            const sync = $('#failure [data-step=\"3\"] circle');
            return [reply.getBoundingClientRect().right < sync.getBoundingClientRect().left, $('#risk a').checkVisibility()];";
        assert_eq!(page.eval(script), json!([true, false]), "the reply ends before the sync, and no lesson is linked");
        assert!(page.text("#failure mark").contains("s.send(ready.Messages)"));
        assert!(page.text("#failure .debug").contains("raftbox debug --seed 0 at e"));
        assert!(page.text("#step-output").contains("cast MsgVote"), "{}", page.text("#step-output"));
        page.click("#failure summary");
        page.click("#failure .call");
        assert!(page.text("#failure mark").contains("socket.WriteTo"));

        // The document has the picture before its first script.
        let document = fs::read_to_string(folder.path().join("run.html")).unwrap();
        let start = folder.path().join("start.html");
        fs::write(&start, document.split_once("<script").unwrap().0).unwrap();
        page.open_file(&start);
        let script = "return [...document.querySelectorAll('#poster > div')]
            .filter((host) => host.checkVisibility())
            .map((host) => host.shadowRoot.querySelector('svg').getAttribute('width'));";
        assert_eq!(page.eval(script), json!(["1400"]));
        set_size(page, 390, 780);
        assert_eq!(page.eval(script), json!(["390"]));
    });
}

#[test]
fn all_lanes_fit_the_window_with_the_cut_links_first() {
    with_any_document(|page| {
        let scenario = "nodes = 5\nfor = '1500ms'\nsettle = '4s'\nclients = { count = 1, keys = 1 }
            faults.core = true\nnode.check_quorum = false";
        let folder = folder_with(&[("deaf.toml", scenario)]);
        set_size(page, 1_440, 760);
        page.open_written(&folder, "run @deaf.toml --seed 42", 1);
        page.eval(SHOWN);
        let script = "const box = (what) => $(what).getBoundingClientRect();
            const texts = [...document.querySelectorAll('#failure .account text')].map((text) => text.textContent);
            const isInView = box('#failure .account').bottom <= box('#failure nav').top + 1;
            return [isInView, texts.find((text) => /^(Network|Clients|S1)$/.test(text))];";
        assert_eq!(page.eval(script), json!([true, "Network"]));
    });
}

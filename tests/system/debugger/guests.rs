//! A guest in Rust, as `raftbox new` creates it.

use super::{Project, items, value_text};
use crate::tools::{brief_raftbox, output};
use std::fs;

#[test]
fn a_second_vote_is_followed_to_its_line_and_to_its_request() {
    let temporary = tempfile::tempdir().unwrap();
    let (said, code) = output(brief_raftbox(&["new", "node"]).current_dir(&temporary));
    assert_eq!(code, 0, "{said}");

    let project = Project { folder: temporary.path().join("node"), main_file: "src/raft.rs" };
    let file = project.folder.join(project.main_file);
    let source = fs::read_to_string(&file).unwrap();
    let broken = source.replace("self.vote == NOBODY || self.vote == candidate;", "self.vote != self.id;");
    fs::write(&file, broken.replace("self.vote = candidate;", "self.vote = candidate; // stop: vote")).unwrap();
    project.fail(&["hunt", "deep", "--guest=.", "--seeds=0..40"]);

    let condition = "--if=self.vote != 0 && self.vote != candidate";
    let answer = project.ask(&["print", &project.place("vote"), "candidate", condition]);
    let visit = items(&answer["visits"]).last().unwrap();
    let moment = format!("@{}", visit["position"]["moment"]);

    let sender = project.ask(&["sender", &moment]);
    assert_eq!(sender["position"]["node"], format!("S{}", value_text(&visit["values"][0])));
    let earlier_vote = &project.ask(&["why", &moment, "self.vote"])["changes"][0]["value"];
    assert!(!["0".into(), value_text(&visit["values"][0])].contains(&value_text(earlier_vote)), "{earlier_vote}");
}

#[test]
fn the_built_in_node_is_refused_with_the_remedy() {
    let temporary = tempfile::tempdir().unwrap();
    let project = Project { folder: temporary.path().into(), main_file: "" };
    let never_elects = "nodes = 3\nfor = '1s'\nsettle = '1s'\nnode = { election_min = '5s', election_max = '6s' }";
    fs::write(project.folder.join("slow.toml"), never_elects).unwrap();
    let said = project.fail(&["run", "slow.toml"]);
    assert!(!said.contains("raftbox debug"), "{said}");

    let (said, code) = project.ask_for_text(&["at", "failure"]);
    assert!(code == 2 && said.contains("needs the folder of a crate"), "{said}");
}

//! `raftbox site`: its folder works under a sub-path of a server that only sends files.

use super::lessons::at;
use super::stage::{Page, with_browser};
use raftbox_test_support::command::complete_command;
use raftbox_test_support::manual::toml_blocks;
use serde_json::Value;
use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{TcpListener, TcpStream};
use std::path::{Path, PathBuf};

fn send_file(root: &Path, mut stream: &TcpStream) -> Option<()> {
    let head = Vec::from_iter(BufReader::new(stream).lines().map_while(Result::ok).take_while(|line| !line.is_empty()));
    let file = root.join(head.first()?.split(' ').nth(1)?.trim_start_matches('/'));
    let kind = match file.extension()?.to_str()? {
        "html" => "text/html",
        "js" => "text/javascript",
        "css" => "text/css",
        _ => "application/octet-stream",
    };
    let (status, body) = fs::read(file).map_or((404, Vec::new()), |body| (200, body));
    write!(stream, "HTTP/1.0 {status} -\r\nContent-Type: {kind}\r\n\r\n").and_then(|()| stream.write_all(&body)).ok()
}

/// Serves a folder until the process ends, and returns its address.
#[allow(clippy::disallowed_methods, reason = "the threads of a server make no run")]
pub(super) fn serve(root: PathBuf) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("http://{}/", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for (stream, root) in listener.incoming().flatten().zip(std::iter::repeat(root)) {
            std::thread::spawn(move || send_file(&root, &stream));
        }
    });
    address
}

/// Writes a teacher's folder with a lesson and a node. The node differs from the built-in one by a custom section.
fn write_course(course: &Path) {
    let [scenario, lesson, goal] = toml_blocks(include_str!("../../../docs/page.md")).try_into().unwrap();
    fs::create_dir(course).unwrap();
    fs::write(course.join("cut.toml"), scenario).unwrap();
    fs::write(course.join("Week 3.toml"), [lesson, goal].concat()).unwrap();
    fs::write(course.join("mine.wasm"), [raftbox_guest_bytes::BYTES, b"\0\x02\x01a"].concat()).unwrap();
}

#[test]
fn a_site_with_an_own_lesson_and_node_works_under_a_sub_path() {
    with_browser(|usual| {
        let root = tempfile::tempdir().unwrap();
        let path = |name: &str| root.path().join(name).to_str().unwrap().to_owned();
        let page = &Page { browser: usual.browser, address: serve(root.path().into()) + "~me/raft/" };
        write_course(&root.path().join("course"));
        let (said, code) = complete_command(&["site", &path("~me/raft"), &path("course"), "--url", &page.address]);
        assert!(code == 0 && said.contains(&format!("{}lesson.html#lesson=our-week-3", page.address)), "{said}");

        let preview = at(page, "index.html", "#welcome button", "return $('[property=\"og:image\"]').content");
        assert_eq!(preview, format!("{}preview.png", page.address));
        at(page, "lesson.html#lesson=problem&beat=8", ".roles", "");
        at(page, "lesson.html#lesson=figure-8&beat=12", ".figure text", "");
        let own = at(
            page,
            "lessons.html",
            "#own a",
            "return [...$('#own').querySelectorAll('a')].map((one) => one.hash.slice(1))",
        );
        let moment = at(
            page,
            &format!("lesson.html#{}&beat=3", own[0].as_str().unwrap()),
            ".figure text",
            "return $('#keys a').hash.slice(1)",
        );
        page.open(moment.as_str().unwrap());
        assert!(page.text(".rows").contains("x=2"));

        page.open(own[1].as_str().unwrap());
        let untouched = page.text("#digest");
        page.next_election();
        page.click("Crash the leader");
        let crashed = page.other_digest(&untouched);
        page.shares(|| page.click("#share"));
        page.wait_for("#told", "This link is local");
        page.open(page.eval("return location.hash.slice(1)").as_str().unwrap());
        assert_eq!(page.text("#digest"), crashed);
        let public = "return (await import('./local.js')).localLinkNote(new URL('https://127.example.org/')) ?? ''";
        assert_eq!(page.eval(public), "");

        let (node, site) = (path("course/mine.wasm"), &page.address);
        let (said, _) =
            complete_command(&["run", "first-write", "--guest", &node, "--share", "--site", site, "--format", "json"]);
        let run: Value = serde_json::from_str(&said).unwrap();
        page.open(run["link"].as_str().unwrap().strip_prefix(&format!("{site}sandbox.html#")).unwrap());
        assert_eq!(page.text("#digest"), run["digest"]);

        let blog = "<link rel=icon href=data:,><script type=module src=raft/raft-sandbox.js></script><raft-sandbox scenario=first-write></raft-sandbox>";
        fs::write(path("~me/blog.html"), blog).unwrap();
        at(
            page,
            "../blog.html",
            "iframe",
            "await until('drew rows', () => $('iframe').contentDocument.querySelector('.rows text'))",
        );
        at(usual, "lessons.html", "#lessons li", "");

        // The next site replaces only its own files.
        fs::write(path("~me/raft/CNAME"), "").unwrap();
        assert_eq!(complete_command(&["site", &path("~me/raft")]).1, 0);
        let exists = |name| Path::new(&path("~me/raft")).join(name).exists();
        assert_eq!(["CNAME", "lessons/our-week-3.json"].map(exists), [true, false]);
        fs::write(path("~me/index.html"), "mine").unwrap();
        let (said, code) = complete_command(&["site", &path("~me")]);
        assert!(code == 2 && said.contains("index.html: `raftbox site` did not write this file"), "{said}");
        let (said, code) = complete_command(&["site", &path("new"), &node, &node]);
        assert!(code == 2 && said.contains("already has the name our-mine"), "{said}");
    });
}

//! Tests that no output of raftbox has a secret that it does not need.
//!
//! A *marker* is a made-up secret. The project has one in the shell, in an ignored file, in `env` and in `headers`. The
//! test writes each kind of output, unpacks it, and searches for all four.

use crate::tools::{brief_raftbox, folder_with, needs_go, output};
use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use raftbox_scenario::gzip;
use raftbox_tools::run_file::{self, RunFile};
use raftbox_tools::{files, pack_file, share_link};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use tempfile::TempDir;

const IN_SHELL: &str = "marker-of-the-shell";
const IN_IGNORED_FILE: &str = "marker-of-dotenv";
const IN_ENV: &str = "marker-of-env";
const IN_HEADERS: &str = "marker-of-headers";

/// The markers of a file that must run again, and of any other output.
const OF_CLUSTER_FILE: &[&str] = &[IN_ENV, IN_HEADERS];
const NONE: &[&str] = &[];

/// A store without replication, so two servers fail. It looks for the secrets of the shell and of `.env`, and with
/// `-chatty` it prints all that it knows.
const SERVER: &str = r#"package main

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
)

var values = map[string]string{}

func secrets() string {
	file, _ := os.ReadFile(".env")
	return os.Getenv("SHELL_SECRET") + " " + string(file)
}

func main() {
	os.WriteFile("/tmp/data", []byte(secrets()), 0o600)
	listener, _ := net.Listen("tcp", ":80")
	for {
		connection, _ := listener.Accept()
		go func() {
			for reader := bufio.NewReader(connection); answer(reader, connection); {
			}
		}()
	}
}

func answer(reader *bufio.Reader, connection net.Conn) bool {
	head, length := "", 0
	for !strings.HasSuffix(head, "\r\n\r\n") {
		line, err := reader.ReadString('\n')
		if err != nil {
			return false
		}
		if number, found := strings.CutPrefix(line, "Content-Length: "); found {
			length, _ = strconv.Atoi(strings.TrimSpace(number))
		}
		head += line
	}
	if len(os.Args) > 1 {
		println(strings.Join(os.Environ(), " "), secrets())
		panic(os.Getenv("PASSWORD") + " " + strings.Join(strings.Fields(head), " "))
	}

	body := make([]byte, length)
	io.ReadFull(reader, body)
	words := strings.Fields(head)
	if words[0] == "PUT" {
		values[words[1]] = string(body)
	}
	value := values[words[1]]
	fmt.Fprintf(connection, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(value), value)
	return true
}
"#;

/// A test that gets the secrets of the shell and of `.env`, as under `go test`, and then fails.
const TEST: &str = r#"package main

import (
	"strings"
	"testing"
)

func TestSecrets(t *testing.T) {
	t.Fatalf("it has %d secrets", len(strings.Fields(secrets())))
}
"#;

/// A call of raftbox, its exit code, and each file or folder that it writes, with the markers that belong there.
type Call = (&'static str, i32, &'static [(&'static str, &'static [&'static str])]);

const CALLS: [Call; 12] = [
    (
        "cluster c.toml --seeds 0 --out a.run --history a.jsonl --html a.html --perfetto a.json --report a.md --share",
        1,
        &[
            ("a.run", OF_CLUSTER_FILE),
            ("a.jsonl", NONE),
            ("a.html", NONE),
            ("a.json", NONE),
            ("a.md", NONE),
            ("a.svg", NONE),
        ],
    ),
    (
        "cluster c.toml --seeds 0..2 --junit b.xml --junit-by cause --ledger b.jsonl --data b.csv --plot b.svg",
        1,
        &[("b.xml", NONE), ("b.jsonl", NONE), ("b.csv", NONE), ("b.svg", NONE)],
    ),
    (
        "cluster c.toml --seeds 0 --shrink small.toml --save-files files --format json",
        1,
        &[("small.toml", OF_CLUSTER_FILE), ("files", NONE)],
    ),
    ("keep --runs 10 --out kept.toml", 0, &[("kept.toml", NONE)]),
    ("cluster c.toml --seeds 0 --cover c.info", 1, &[("c.info", NONE)]),
    ("cluster c.toml --pack c.pack", 0, &[("c.pack", OF_CLUSTER_FILE)]),
    (
        "test c.toml --seeds 0..2 --artifacts ci",
        1,
        &[
            ("ci/failure.run", OF_CLUSTER_FILE),
            ("ci/failure.md", NONE),
            ("ci/failure.svg", NONE),
            ("ci/junit.xml", NONE),
            ("ci/repeat.sh", NONE),
        ],
    ),
    ("check a.jsonl --html check.html --svg check.svg", 1, &[("check.html", NONE), ("check.svg", NONE)]),
    // These servers print all that they get, and the client's requests are cut into tiny segments.
    (
        "cluster chatty.toml --seeds 0 --vary tiny-segments --set password=marker-of-env-too --html chatty.html --quiet",
        1,
        &[("chatty.html", NONE)],
    ),
    ("show --no-open", 0, &[]),
    ("go test --pack test.pack", 0, &[("test.pack", NONE)]),
    ("go test --svg test.svg --junit test.xml", 1, &[("test.svg", NONE), ("test.xml", NONE)]),
];

/// The flags of outputs that [`CALLS`] lacks.
const OTHER_FLAGS: [&str; 5] = [
    // These only leave out a part of a file, or change its layout.
    "--causes-only",
    "--no-source",
    "--plan-only",
    "--width",
    // It needs a broken rule of Raft, and then writes its file as `--shrink` does.
    "--harm",
];

#[test]
fn each_flag_of_an_output_is_searched_for_secrets() {
    let known = BTreeSet::from_iter(CALLS.iter().flat_map(|(line, ..)| line.split(' ')).chain(OTHER_FLAGS));
    let mut count = 0;
    for command in raftbox::cli::definitions() {
        for flag in command.get_arguments().filter(|flag| flag.get_help_heading() == Some("Files to write")) {
            let flag = format!("--{}", flag.get_long().unwrap());
            assert!(known.contains(flag.as_str()), "add `{} {flag}` to CALLS", command.get_name());
            count += 1;
        }
    }
    assert!(count > 0, "the heading of these flags has changed");
}

#[test]
fn only_the_files_that_must_run_have_the_values_of_the_cluster_file() {
    let root = project();
    let folder = root.path().join("kv");

    for (line, expected_code, outputs) in CALLS {
        let mut command = brief_raftbox(&Vec::from_iter(line.split(' ')));
        let (said, code) = output(command.current_dir(&folder).env("SHELL_SECRET", IN_SHELL));
        assert_eq!(code, expected_code, "{line}\n{said}");
        for (path, expected) in outputs {
            assert_eq!(markers_in_files(&folder.join(path)), *expected, "{path} of {line}");
        }

        // The terminal shows what the servers print, and no more.
        if line.contains("chatty") {
            assert_eq!(markers_in(said.as_bytes()), OF_CLUSTER_FILE, "{said}");
        } else if line.starts_with("show") {
            assert_eq!(markers_in_files(Path::new(said.lines().nth(1).unwrap())), NONE, "{said}");
        } else {
            assert_eq!(markers_in(said.as_bytes()), NONE, "{line}\n{said}");
        }

        if line.contains("--share") {
            let link = said.split_once(share_link::RECORDED).unwrap().1.split_whitespace().next().unwrap();
            let run = unzipped(&URL_SAFE_NO_PAD.decode(link).unwrap());
            assert_eq!(markers_in(&run), NONE, "the link");
            check_is_same_run(&run, &folder.join("a.run"));
            check_is_same_run(
                &embedded_files(&fs::read(folder.join("a.html")).unwrap())["given.run"],
                &folder.join("a.run"),
            );
        }
        if line.starts_with("go test --svg") {
            assert!(said.contains("it has 2 secrets"), "{said}");
        }
    }

    // The page still has the output of the servers, and the explanation of the failure.
    let page = embedded_files(&fs::read(folder.join("chatty.html")).unwrap());
    for name in ["given.run", "findings.json"] {
        assert!(String::from_utf8_lossy(&page[name]).contains("panic: ******"), "{name}");
    }
}

/// Returns a folder with the project `kv`.
///
/// raftbox takes the folder for a checkout with a built web app. Its few files stand in for the real ones, which know
/// nothing of a project.
fn project() -> TempDir {
    needs_go();
    let cluster = |settings: &str, program: &str| {
        format!(
            "nodes = 2\nfor = '200ms'\nsettle = '200ms'\n{settings}\n[program]\ngo = '.'\n{program}\n\
             [client]\nprotocol = 'http'\nworkers = 2\nkeys = 1\npadding = '0B'\n\
             headers.Authorization = 'Bearer {IN_HEADERS}'\n"
        )
    };
    let chatty_program = format!("args = ['-chatty']\nenv = {{ PASSWORD = '{{password}}', KEY = '{IN_ENV}' }}");
    folder_with(&[
        ("web/bundler/Cargo.toml", ""),
        ("web/dist/index.html", ""),
        ("web/dist/look.css", ""),
        ("web/dist/page.css", ""),
        ("web/dist/panels.css", ""),
        ("web/dist/whole.js", ""),
        ("kv/go.mod", "module kv\n\ngo 1.25\n"),
        ("kv/main.go", SERVER),
        ("kv/main_test.go", TEST),
        // The outputs have markers, and must not count as files of the project.
        ("kv/.gitignore", "*\n!go.mod\n!*.go\n"),
        ("kv/.env", &format!("TOKEN={IN_IGNORED_FILE}\n")),
        ("kv/c.toml", &cluster("", &format!("env.PASSWORD = '{IN_ENV}'"))),
        ("kv/chatty.toml", &cluster("node.password = 'none'", &chatty_program)),
    ])
}

/// Checks that the run of a page or a link opens, and has the digest and the events of a run file.
fn check_is_same_run(shared: &[u8], run_file: &Path) {
    let [shared, saved] = [shared, &fs::read(run_file).unwrap()].map(|bytes| RunFile::read(bytes).unwrap());
    assert_eq!((shared.head.digest, shared.events().count()), (saved.head.digest, saved.events().count()));
}

/// Returns the markers in a file, or in the files of a folder.
fn markers_in_files(path: &Path) -> Vec<&'static str> {
    match fs::read_dir(path) {
        Ok(entries) => entries.flat_map(|entry| markers_in_files(&entry.unwrap().path())).collect(),
        Err(_) => markers_in(&fs::read(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))),
    }
}

fn markers_in(bytes: &[u8]) -> Vec<&'static str> {
    let parts = Vec::from_iter(unpacked(bytes).iter().map(|part| String::from_utf8_lossy(part).into_owned()));
    let markers = [IN_SHELL, IN_IGNORED_FILE, IN_ENV, IN_HEADERS];
    markers.into_iter().filter(|marker| parts.iter().any(|part| part.contains(marker))).collect()
}

/// Returns some bytes, and all that is compressed or cut into packets in them.
fn unpacked(bytes: &[u8]) -> Vec<Vec<u8>> {
    let mut parts = vec![bytes.to_vec()];
    if bytes.starts_with(files::PACK_MARK.as_bytes()) {
        parts.push(unzipped(&bytes[pack_file::FIRST_LINE.len()..]));
    } else if bytes.starts_with(run_file::MARK.as_bytes()) {
        let run = RunFile::read(bytes).unwrap();
        parts.extend(run.guests().iter().map(|guest| guest.unpack().unwrap()));
        parts.extend(streams(&run));
    } else {
        parts.extend(embedded_files(bytes).values().flat_map(|file| unpacked(file)));
    }
    parts
}

/// Returns the data that each connection has sent in each direction.
fn streams(run: &RunFile) -> impl Iterator<Item = Vec<u8>> {
    use raftbox_event::datagram::Packet;
    use raftbox_event::{Effect, Event};

    let mut streams: BTreeMap<_, Vec<u8>> = BTreeMap::new();
    for (_, event) in run.events() {
        if let Event::Effect(Effect::Sent { message, bytes, .. }) = event
            && let Some(packet) = Packet::read(bytes)
        {
            streams.entry((message.from, message.to, packet.ports)).or_default().extend(packet.bytes);
        }
    }
    streams.into_values()
}

/// Returns the files inside a page by their paths. Any other file has none.
fn embedded_files(page: &[u8]) -> BTreeMap<String, Vec<u8>> {
    let page = String::from_utf8_lossy(page);
    let Some((_, rest)) = page.split_once("<script type=\"application/json\" id=\"files\">") else {
        return BTreeMap::new();
    };
    let encoded: BTreeMap<String, String> = serde_json::from_str(rest.split_once("</script>").unwrap().0).unwrap();
    encoded.into_iter().map(|(path, text)| (path, unzipped(&STANDARD.decode(text).unwrap()))).collect()
}

fn unzipped(bytes: &[u8]) -> Vec<u8> {
    gzip::unpack(bytes, 1 << 30).unwrap()
}

#[test]
fn init_takes_no_value_from_an_ignored_file() {
    needs_go();
    let compose_file = "services:\n a: {build: ., command: -shared}\n b: {extends: {file: base.yml, service: base}}\n";
    let private_keys = |marker: &str| {
        format!(
            "environment: {{DSN: {marker}}}, command: -key={marker}, hostname: {marker}, build: {{args: [A={marker}]}}"
        )
    };
    let files = [
        ("go.mod", "module kv\n\ngo 1.25\n"),
        ("main.go", "package main\n\nfunc main() {}\n"),
        ("Dockerfile", "FROM golang\nARG A\nENV FROM_ARG=$A OWN=in-dockerfile\nENTRYPOINT [\"/kv\"]\n"),
        ("compose.yaml", compose_file),
        ("compose.override.yaml", &format!("services:\n a: {{{}}}\n", private_keys("in-override"))),
        ("base.yml", &format!("services:\n base: {{{}}}\n", private_keys("in-base"))),
    ];

    // Each row has the text of `.gitignore`, and the texts that the cluster file must have and must not have.
    let rows: [(&str, &[&str], &[&str]); 3] = [
        ("", &["in-override", "in-base", "in-dockerfile"], &["ignores"]),
        (
            "compose.override.yaml\nbase.yml\n",
            &["nodes = 2", "-shared", "in-dockerfile", "TODO: DSN comes from base.yml", "sets `command`, `hostname`"],
            &["in-override", "in-base"],
        ),
        ("*.yaml\n*.yml\nDockerfile\n", &["nodes = 2", "TODO: OWN comes from Dockerfile"], &["in-", "-shared"]),
    ];
    for (gitignore, present, absent) in rows {
        let project = folder_with(&[&files[..], &[(".gitignore", gitignore)]].concat());
        let (report, _) = output(brief_raftbox(&["init"]).current_dir(&project));
        let text = fs::read_to_string(project.path().join("cluster.toml")).expect(&report) + &report;
        assert!(present.iter().all(|part| text.contains(part)), "{gitignore}\n{text}");
        assert!(!absent.iter().any(|part| text.contains(part)), "{gitignore}\n{text}");
    }
}

//! Tests `raftbox init`, which writes a `cluster.toml` from a project's Dockerfile and Compose file, starts the
//! servers, and reports what is still wrong. Also tests the keys of that file that let a server keep its deployed
//! settings.

#[cfg(unix)]
mod docker;

use crate::tools::{command_in, folder_with, needs_go, output, raftbox_in, write_files};
use raftbox_test_support::in_checkout;
use std::fs;
use tempfile::TempDir;

/// A key-value server that needs each setting of its container. With only `-name`, it forwards all requests to the host
/// that `conf/primary` names. With a second argument, it stores the values itself. `-spin` also starts a busy loop.
const SERVER: &str = r#"package main

import (
	"io"
	"log"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"sync"
	"time"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	primary := strings.TrimSpace(string(must(os.ReadFile("conf/primary"))))
	must(os.Create(os.Getenv("DATA") + "/lock"))
	if host := must(os.Hostname()); os.Args[1] != "-name="+host {
		log.Fatalf("%s is started on %s", os.Args[1], host)
	}
	if len(os.Args) > 2 && os.Args[2] == "-spin" {
		go func() {
			for start := time.Now(); time.Since(start) < 100*time.Millisecond; {
			}
		}()
	}

	var values sync.Map
	var handler http.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/kv/") {
			http.Error(w, "no such route", 400)
		} else if r.Method == "PUT" {
			values.Store(r.URL.Path, must(io.ReadAll(r.Body)))
		} else if value, found := values.Load(r.URL.Path); found {
			w.Write(value.([]byte))
		}
	})
	if len(os.Args) == 2 {
		handler = httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: primary + ":8080"})
	}
	log.Fatal(http.ListenAndServe(os.Getenv("LISTEN"), handler))
}
"#;

/// The file `ran` would show that `raftbox init` has executed the `RUN` line, which it must not do.
const DOCKERFILE: &str = "FROM golang AS build\nCOPY . .\nRUN touch ran && go build -o /kv ./cmd/kv\n\
    FROM alpine\nWORKDIR /app\nCOPY --from=build /kv .\nCOPY conf conf\nENV DATA=/data\nVOLUME /data\nENTRYPOINT [\"./kv\"]\n";

/// Each value `hunter…` in these tests stands for a secret, which `raftbox init` must neither copy nor print.
const COMPOSE_FILE: &str = "\
x-node: &node
  build: .
  restart: always
  env_file: .env
  expose: [8080]
  environment:
    LISTEN: ${LISTEN:-:8080}
    REGION: ${REGION}
    API_TOKEN: hunter2
services:
  node1: { <<: *node, command: -name=node1 -primary }
  node2: { <<: *node, command: -name=node2, depends_on: [node1] }
  node3: { <<: *node, command: -name=node3, depends_on: [node1] }
  admin: { <<: *node, command: add-members, depends_on: [node3] }
  grafana: { image: grafana/grafana }
";

const REQUESTS: &str = "read = 'GET /kv/{key}'\nwrite = 'PUT /kv/{key} {value}'\n";

fn project() -> TempDir {
    needs_go();
    folder_with(&[
        ("go.mod", "module kv\n\ngo 1.25\n"),
        ("cmd/kv/main.go", SERVER),
        ("cmd/admin/main.go", "package main\n\nfunc main() {}\n"),
        ("conf/primary", "node1\n"),
        ("Dockerfile", DOCKERFILE),
        ("compose.yaml", COMPOSE_FILE),
        (".env", "REGION=hunter3\nLISTEN=hunter4\n"),
    ])
}

fn cluster_file(project: &TempDir) -> String {
    fs::read_to_string(project.path().join("cluster.toml")).unwrap()
}

#[test]
fn a_compose_file_gives_a_cluster_that_lacks_only_its_requests() {
    let project = project();
    let (report, code) = output(raftbox_in(&project, "init").env("REGION", "hunter5"));
    let text = cluster_file(&project);
    assert!(code == 0 && report.contains("✓ S1: listening on port 8080"), "{report}\n{text}");
    assert!(report.contains("✗ write: none of") && report.contains("no such route"), "{report}");
    let todo_line = text.lines().position(|line| line.contains("TODO: Write the requests")).unwrap() + 1;
    assert!(report.contains(&format!("at the TODO in cluster.toml:{todo_line}\n")), "{report}");

    for line in ["hosts = \"node{node}\"", "args = [\"-name=node{node}\"]", "start = \"100ms\"", "restart = \"1s\""] {
        assert!(text.lines().any(|written| written == line), "{line}\n{text}");
    }
    assert!(!text.contains("hunter") && !report.contains("hunter"), "{text}");
    assert!(text.contains("# TODO: REGION comes from .env") && text.contains("do not run here: grafana"), "{text}");
    assert!(text.contains("# TODO: The service admin seems to be no server"), "{text}");
    assert!(!project.path().join("ran").exists());

    // A second call keeps the user's edits, and reports their effect.
    let edited = text + REQUESTS;
    write_files(project.path(), &[("cluster.toml", &edited)]);
    let (report, code) = command_in(&project, "init");
    assert!(code == 0 && report.contains("✓ write: ") && !report.contains('✗'), "{report}");
    assert_eq!(cluster_file(&project), edited);

    let (result, code) = command_in(&project, "test --seeds 0 --profile calm --for 2s");
    assert!(code == 0 && result.contains("linearizability"), "{result}");
}

#[test]
fn the_report_names_the_usual_mistakes_of_a_first_file() {
    let project = project();
    assert_eq!(command_in(&project, "init").1, 0);
    let text = cluster_file(&project) + REQUESTS;

    // Each row has a text of the file, its wrong replacement, and the words that the report must then contain.
    for (right, wrong, finding) in [
        ("\":8080\"", "\"127.0.0.1:8080\"", "listening on 127.0.0.1:8080 (only for its own machine)"),
        ("port = 8080", "port = 8081", "another machine tries port 8081, and is refused"),
        ("folders = [\"/data\"]", "", "open /data/lock: no such file or directory"),
        ("hosts = \"node{node}\"", "", "-name=node1 is started on s1"),
    ] {
        assert!(text.contains(right), "{right}\n{text}");
        write_files(project.path(), &[("cluster.toml", &text.replace(right, wrong))]);
        let (report, _) = command_in(&project, "init");
        assert!(report.contains('✗') && report.contains(finding), "{finding}\n{report}");
    }
}

#[test]
fn each_server_can_have_its_own_port() {
    let project = project();
    let own_port = "node3: { <<: *node, environment: [LISTEN=:8083], expose: [8083],";
    write_files(project.path(), &[("compose.yaml", &COMPOSE_FILE.replace("node3: { <<: *node,", own_port))]);

    let (report, code) = command_in(&project, "init");
    assert!(cluster_file(&project).contains("\nports = [8080, 8080, 8083]\n"), "{}", cluster_file(&project));
    assert!(code == 0 && report.contains("S3: listening on port 8083") && !report.contains("refused"), "{report}");
}

#[test]
fn the_port_of_redis_chooses_its_protocol() {
    let project = project();
    let compose_file = "services:\n  a: { build: ., ports: ['6379:6379'] }\n  b: { build: . }\n  c: { build: . }\n";
    write_files(project.path(), &[("compose.yaml", compose_file)]);

    command_in(&project, "init");
    let file = cluster_file(&project);
    assert!(file.contains("protocol = \"redis\"") && file.contains("\nport = 6379\n"), "{file}");
    assert!(!file.contains("Write the requests"), "{file}");
}

#[test]
fn without_a_compose_file_the_arguments_are_marked() {
    let project = project();
    fs::remove_file(project.path().join("compose.yaml")).unwrap();
    let (report, code) = command_in(&project, "init");
    assert!(code == 0 && report.contains("Write the arguments of a server"), "{report}");
    assert!(cluster_file(&project).contains("go = \"./cmd/kv\""));

    let empty = folder_with(&[]);
    let (message, code) = command_in(&empty, "init");
    assert!(code == 2 && message.contains("no program in Go or Rust"), "{message}");
}

#[test]
fn the_workflow_is_that_of_the_manual_and_replaces_no_other() {
    let project = project();
    let path = project.path().join(".github/workflows/raftbox.yml");
    assert_eq!(command_in(&project, "init --ci").1, 0);

    let workflow = fs::read_to_string(&path).unwrap();
    // A clone of raftbox from GitHub fills in its own name and commit.
    let lines = workflow.split_inclusive('\n').filter(|line| !line.contains("# TODO"));
    let action = "      - uses: OWNER/raftbox/.github/actions/test@VERSION\n";
    let unmarked = String::from_iter(lines.map(|line| if line.contains("/actions/test@") { action } else { line }));
    let manual = fs::read_to_string(in_checkout("docs/ci/setup.md")).unwrap();
    assert!(manual.contains(&format!("```yaml\n{unmarked}```")), "{workflow}");

    fs::write(&path, "mine").unwrap();
    assert_eq!(command_in(&project, "init --ci").1, 0);
    assert_eq!(fs::read_to_string(&path).unwrap(), "mine");
}

#[test]
#[cfg(unix)]
fn the_workflow_of_a_rust_project_pins_its_rust() {
    let project = folder_with(&[
        (".git/HEAD", ""),
        ("kv/Cargo.toml", "[package]\nname = 'kv'\nedition = '2024'\n[workspace]\n"),
        ("kv/src/main.rs", "fn main() {}\n"),
        ("kv/cluster.toml", "[program]\nrust = '.'\n"),
    ]);

    // The workflow is written before the build, which this ends at once.
    let shims = crate::tools::Shims::new();
    shims.add("cargo", "exit 1");
    let (report, _) = output(raftbox_in(project.path().join("kv"), "init --ci").env("PATH", shims.path_variable()));
    let workflow = fs::read_to_string(project.path().join(".github/workflows/raftbox.yml")).expect(&report);
    let (version, _) = output(std::process::Command::new("rustc").arg("--version").current_dir(&project));
    let pin = format!("&& rustup default {}\n", version.split(' ').nth(1).unwrap());
    assert!(workflow.contains(&pin) && !workflow.contains("setup-go"), "{workflow}");
    assert!(workflow.ends_with("working-directory: \"kv\"\n"), "{workflow}");
}

#[test]
fn a_grpc_service_gets_the_skeleton_of_an_adapter() {
    needs_go();
    let project = folder_with(&[(
        "Dockerfile",
        "FROM golang\nCOPY . .\nRUN go build -o /kv ./server\nEXPOSE 7000\nCMD [\"/kv\", \"1\"]\n",
    )]);
    for name in ["go.mod", "go.sum", "server/main.go", "kv/kv.pb.go", "kv/kv_grpc.pb.go"] {
        let text = fs::read_to_string(in_checkout("tests/programs/grpc").join(name)).unwrap();
        write_files(project.path(), &[(name, &text)]);
    }
    let (report, code) = command_in(&project, "init");
    assert!(code == 0 && report.contains("Write the key, perhaps with Put(Request)."), "{report}");
    assert!(report.contains("✗ write: none of") && report.contains("Write is not written yet"), "{report}");

    // The skeleton needs only the call.
    let path = project.path().join("raftbox-adapter/adapter.go");
    let stub = "return errors.New(\"the adapter's Write is not written yet\")";
    let call = "_, err := client.Put(ctx, &pb.Request{Key: key, Value: value})\n\treturn err";
    fs::write(&path, fs::read_to_string(&path).unwrap().replace(stub, call)).unwrap();
    let (report, _) = command_in(&project, "init");
    assert!(report.contains("✓ write: "), "{report}");
}

#[test]
fn the_server_can_be_in_any_module_of_the_project() {
    needs_go();
    let dockerfile = "FROM golang\nCOPY . /src\nRUN cd /src/store && go build -o /kv .\nCMD [\"/kv\"]\n";
    // The other module has Raft too. Without a Dockerfile, the choice is a guess.
    for (other_folder, files, is_guess) in [("bench", &[("Dockerfile", dockerfile)][..], false), (".", &[], true)] {
        let project = folder_with(files);
        for (module, folder) in [("bench", other_folder), ("store", "store")] {
            let go_mod = format!("module {module}\n\ngo 1.25\n");
            let main = format!("package main\n\nimport _ \"{module}/raft\"\n\nfunc main() {{}}\n");
            let files = [("go.mod", &*go_mod), ("main.go", &main), ("raft/raft.go", "package raft\n")];
            write_files(&project.path().join(folder), &files);
        }

        let (report, _) = command_in(&project, "init");
        let file = cluster_file(&project);
        assert!(file.lines().any(|line| line.starts_with("go = ") && line.contains("store")), "{file}{report}");
        assert_eq!(file.contains("TODO: Check that this is the server"), is_guess, "{file}");
    }
}

#[test]
fn only_a_project_with_raft_is_told_that_no_cluster_ran() {
    needs_go();
    let test = "package a\n\nimport \"testing\"\n\nfunc TestA(t *testing.T) {}\n";
    // The name `draft` contains "raft", but must not count as a Raft library.
    for (library, has_note) in [("raft", true), ("draft", false)] {
        let go_mod = format!("module a\n\ngo 1.25\n\nrequire b/{library} v1.0.0\n\nreplace b/{library} => ./b\n");
        let library_mod = format!("module b/{library}\n");
        let project = folder_with(&[("go.mod", &go_mod), ("b/go.mod", &library_mod), ("a_test.go", test)]);
        let (result, code) = command_in(&project, "test --seeds 0");
        assert!(code == 0 && result.contains("raftbox init") == has_note, "{result}");
    }
}

#[test]
fn a_loop_that_never_waits_is_named_before_the_first_seed() {
    let project = project();
    let file = |mode: &str| {
        format!(
            "nodes = 1\nprofile = 'chaos'\nfor = '100ms'\nsettle = '100ms'\n[program]\ngo = 'cmd/kv'\n\
             args = ['-name=s1', '{mode}']\nenv = {{ PWD = '/src', DATA = '/tmp', LISTEN = ':80' }}\n"
        )
    };
    for (mode, has_warning) in [("-spin", true), ("-primary", false)] {
        write_files(project.path(), &[("cluster.toml", &file(mode))]);
        let (result, _) = command_in(&project, "test --seeds 0");
        let warning = result.lines().find(|line| line.starts_with("warning: the loop at "));
        assert_eq!(warning.is_some_and(|line| line.contains("main.go:")), has_warning, "{result}");
    }
}

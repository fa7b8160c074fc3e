//! Tests the *operator*: raftbox's simulated administrator, which adds, removes, replaces and upgrades servers. The
//! checks of a run must follow those changes of the members.
//!
//! The servers are `tests/programs/replicas`, in which S1 takes all requests and the others copy its changes. An
//! *account* is the explanation that raftbox prints for a failure. raftbox exits with 0 for a pass, 1 for a failure, 2
//! for an error, and 3 for a run without a result.

use crate::tools::{folder_with, needs_go, output, raftbox};
use raftbox_test_support::in_checkout;
use tempfile::TempDir;

const CLIENT: &str = "protocol = 'http'\ntimeout = '300ms'\nworkers = 1\nworkload = 'set'\nwrite = 'POST /add/{value}'\nread = 'GET /all'";
const OPERATOR: &str = "[operator]\nadd = 'PUT /voter/{node}'\nadd_learner = 'PUT /learner/{node}'\npromote = 'PUT /voter/{node}'\n\
    remove = 'DELETE /member/{node}'\nlist = 'GET /members'\nvoter = '\"{node}\":\"voter\"'\nlearner = '\"{node}\":\"learner\"'\n";
const REMOVE: &str = "do = 'members', gone = ['S3']";
const ADD: &str = "do = 'members', voters = ['S4']";

/// The parts of a cluster file.
#[derive(Clone, Copy, Default)]
struct File<'a> {
    /// The keys at its top level.
    top: &'a str,
    /// The servers' planted bug, or empty for none.
    bug: &'a str,
    /// The keys of each step. A step without `at` or `once` happens at 300 ms.
    steps: &'a [&'a str],
    /// More keys for `[program]`.
    program: &'a str,
    /// More keys for `[client]`.
    client: &'a str,
    /// More tables, in which `SOURCE` stands for the servers' folder.
    tables: &'a str,
}

/// Returns a cluster with an operator, three voters and the spare machine S4.
fn operated<'a>(steps: &'a [&'a str]) -> File<'a> {
    File { top: "nodes = 4\nvoters = 3\nfor = '2s'", steps, tables: OPERATOR, ..File::default() }
}

impl File<'_> {
    fn write(self) -> TempDir {
        needs_go();
        let Self { top, bug, steps, program, client, tables } = self;
        let has_time = |step: &str| step.starts_with("at = ") || step.starts_with("once = ");
        let step = |step: &&str| format!("{{ {}{step} }}", if has_time(step) { "" } else { "at = '300ms', " });
        let text = format!(
            "{top}\nsettle = '4s'\nstep = [{}]\n[program]\ngo = SOURCE\nargs = ['{{node}}', '{bug}']\nlog.applied = 'applied {{index}} {{hash}}'\n\
             {program}\n[client]\n{CLIENT}\n{client}\n{tables}",
            Vec::from_iter(steps.iter().map(step)).join(", ")
        );

        let source = format!("{:?}", in_checkout("tests/programs/replicas"));
        folder_with(&[("c.toml", &text.replace("SOURCE", &source))])
    }

    /// Runs one seed, and checks its exit code and some texts in their order.
    #[track_caller]
    fn gives(self, code: i32, texts: &[&str]) -> String {
        check(&self.write(), &["cluster", "c.toml"], code, texts)
    }
}

/// Runs raftbox in a folder, and checks its exit code and some texts in their order. Returns its output.
#[track_caller]
fn check(folder: &TempDir, words: &[&str], code: i32, texts: &[&str]) -> String {
    let (said, actual) = output(raftbox(words).current_dir(folder));
    assert_eq!(actual, code, "{said}");
    let flat = Vec::from_iter(said.split_whitespace()).join(" ");
    texts
        .iter()
        .fold(flat.as_str(), |rest, text| rest.split_once(text).unwrap_or_else(|| panic!("no {text:?} in\n{said}")).1);
    said
}

#[test]
fn the_operator_waits_for_each_change_and_a_saved_run_repeats() {
    let steps = ["do = 'members', learners = ['S4']", ADD, REMOVE, "do = 'replace', node = 'S2', how = 'new-name'"];
    let tables = format!("{OPERATOR}join = ['{{role}}', '{{members}}']\nmember = 's{{node}}'");
    let folder = File { tables: &tables, client: "state = 'GET /state'", ..operated(&steps) }.write();
    let story = [
        "S4 is a spare machine",
        "my arguments are [4 learner s1,s2,s3]",
        "S4 is a learner now: the voters are S1, S2 and S3, and the learner is S4",
        "asks to promote S4",
        "S3 is removed now: the voters are S1, S2 and S4",
        "the operator shuts S2 down",
        "S2 gets a new server with an empty disk and the number 12",
        "S2 starts",
        "my arguments are [12 voter s1,s4]",
        "S2 is a voter now",
        "member-catches-up, change-completes, members-agree",
    ];
    let said = check(&folder, &["cluster", "c.toml", "--out=a.run"], 0, &story);
    assert!(!said.contains("crashes") && !said.contains("C2 "), "{said}");
    check(&folder, &["replay", "a.run"], 0, &[]);
}

#[test]
fn a_removed_server_may_stay_or_exit_and_nothing_else_is_excused() {
    for (bug, code, text) in [
        ("", 0, "no longer a member"),
        ("exits", 0, "S3 ends with exit code 1"),
        ("panics", 1, "programs-end-well"),
        ("quits", 1, "S2 ends with exit code 0"),
        ("stops", 1, "S2 has applied only up to index 9"),
        ("forgets", 1, "S2 lists S3 as a voter, although that server is removed"),
    ] {
        let account = (code == 1).then_some(["Account", "S3 is removed now"]);
        let texts = Vec::from_iter([text].into_iter().chain(account.into_iter().flatten()));
        File { bug, ..operated(&[REMOVE]) }.gives(code, &texts);
    }
}

#[test]
fn a_change_that_never_completes_fails_unless_the_file_can_be_wrong() {
    let steps = [REMOVE, "do = 'members', gone = ['S2']"];
    File { bug: "refuses", ..operated(&steps) }
        .gives(1, &["change-completes", "no server has confirmed the request to remove S2"]);
    let typo = OPERATOR.replace("/member/", "/typo/");
    File { tables: &typo, ..operated(&[REMOVE]) }
        .gives(3, &["check `remove` in [operator]; last replies: S1: status 404"]);
    let typo = OPERATOR.replace(":\"voter", ": \"voter");
    File { tables: &typo, ..operated(&[REMOVE]) }.gives(3, &["check `voter` in [operator]"]);
    let twice = "[operator]\nadd = 'PUT /twice/{node}'\nalready.add = 'a member already'";
    File { tables: twice, ..operated(&[ADD]) }.gives(1, &["S4 is a voter now", "S4 has applied nothing"]);
    operated(&["do = 'members', gone = ['S4']"]).gives(3, &["S4 is no member already"]);
}

#[test]
fn either_result_of_an_abandoned_change_is_right_if_all_members_have_it() {
    let (steps, tables) =
        ([REMOVE, "do = 'members', gone = ['S2']"], format!("{OPERATOR}gives_up = true\ntimeout = '100ms'"));
    let story = [
        "does not confirm the request to remove S2",
        "gives up its attempt to remove S2; last request at S1: no reply",
    ];
    File { bug: "is-slow", tables: &tables, ..operated(&steps) }.gives(0, &[story[0], story[1], "members-agree"]);
    File { bug: "tells-nobody", tables: &tables, ..operated(&[ADD, REMOVE, steps[1]]) }
        .gives(1, &[story[1], "S1 does not list S2, but other members do"]);
}

#[test]
fn an_account_names_the_servers_that_keep_to_an_old_address() {
    let steps = ["do = 'replace', node = 'S2', how = 'new-address'"];
    let file = File { tables: "[operator]\nreplace = ['new-address']", ..operated(&steps) };
    let file = File { top: "nodes = 3\nfor = '2s'", bug: "keeps-address", ..file };
    file.gives(1, &["Account", "10.1.0.2; no connection to it comes from S1, only to the old one"]);
    let said = File { bug: "stops", ..file }.gives(1, &["Account", "10.1.0.2"]);
    assert!(!said.contains("only to the old one"), "{said}");
}

#[test]
fn a_needed_request_of_admin_shrinks_to_a_step() {
    let client =
        "admin = [{ request = 'DELETE /member/3', every = '300ms' }, { request = 'POST /ping/{node}', every = '1s' }]";
    let folder = File { top: "nodes = 3\nfor = '1s'", bug: "panics", client, ..File::default() }.write();
    check(&folder, &["cluster", "c.toml", "--shrink=small.toml"], 1, &["needed", "DELETE /member/3"]);
    let small = std::fs::read_to_string(folder.path().join("small.toml")).unwrap();
    let has_step = small.matches("[[step]]").count() == 1 && small.contains("do = \"send\"");
    assert!(has_step && !small.contains("admin"), "{small}");
    check(&folder, &["cluster", "small.toml"], 1, &["S1 accepts DELETE /member/3", "programs-end-well"]);
}

#[test]
fn the_operator_keeps_a_server_while_the_others_lag_behind() {
    // S2 and S3 stop at index 9, which is the newest one when the second task begins.
    for (when, node) in [("at = '1800ms'", "S3"), ("once = 'S1 has printed applied 9 '", "S1")] {
        let said = File { bug: "stops", ..operated(&[&format!("{when}, do = 'retire', node = '{node}'")]) }
            .gives(1, &[&format!("the others lag behind, so the operator keeps {node}")]);
        assert!(!said.contains("operator shuts"), "{said}");
    }
}

#[test]
fn the_operator_makes_no_change_whose_majority_needs_a_server_that_has_not_joined() {
    let file = operated(&["at = '1s', do = 'members', voters = ['S4'], gone = ['S3', 'S2']"]);
    let texts = ["S3 is removed now", "S4 has applied nothing yet, and a majority would need it"];
    assert!(!File { bug: "never-joins", ..file }.gives(1, &texts).contains("asks to remove S2"));
    file.gives(0, &["S2 is removed now"]);
}

#[test]
fn a_member_that_restarts_after_the_faults_is_asked_for_its_list() {
    File { bug: "flaps", program: "restart = '200ms'\nexits = ['not yet']", ..operated(&[REMOVE]) }
        .gives(0, &["the fault window ends", "S2 ends with exit code 1", "change-completes, members-agree"]);
}

#[test]
fn a_majority_is_one_of_the_voters() {
    let crashes = ["at = '1s', do = 'crash', node = 'S1'", "at = '1s', do = 'crash', node = 'S2'"];
    for (top, is_accused) in
        [("nodes = 5\nfor = '6s'", true), ("nodes = 5\nfor = '6s'\nvoters = 3\nlearners = 2", false)]
    {
        let file = File { top, steps: &crashes, program: "log.leader = 'arguments are [1 '", ..File::default() };
        let folder = file.write();
        let (said, _) = output(raftbox(&["cluster", "c.toml"]).current_dir(&folder));
        assert_eq!(said.contains("S3, S4 and S5 are a connected majority"), is_accused, "{said}");
    }
}

#[test]
fn a_server_reports_its_removal_and_admin_keeps_to_the_fault_window() {
    let top =
        "nodes = 3\nfor = '3s'\nfaults = { once = 'S1 has printed applied 5 ', from = '500ms', until = '1500ms' }";
    let file = File { top, client: "admin = [{ request = 'DELETE /member/3', every = '100ms' }]", ..File::default() };
    file.gives(1, &["member-catches-up", "S3 has applied only"]);
    let folder = File { program: "log.removed = 'no longer a member'", ..file }.write();
    check(&folder, &["cluster", "c.toml"], 0, &["S3 is removed, as the logs say"]);
    let events = check(&folder, &["cluster", "c.toml", "--events"], 0, &[]);
    let times = |text: &'static str| {
        let lines = events.lines().filter(move |line| line.contains(text));
        lines.map(|line| line.split_whitespace().nth(1).unwrap().parse::<f64>().unwrap())
    };
    let start = times("the random faults begin").next().unwrap();
    let after = Vec::from_iter(times("request DELETE /member/3 succeeds").map(|time| time - start));
    assert!(after.len() > 3 && after.iter().all(|time| (0.5..1.6).contains(time)), "{after:?}");
}

#[test]
fn each_kind_of_replacement_has_its_name_address_and_arguments() {
    let steps = [
        "do = 'replace', node = 'S2', how = 'new-address'",
        "do = 'replace', node = 'S3', how = 'founding-flags'",
        "do = 'replace', node = 'S3', how = 'old-name'",
        "do = 'replace', node = 'S3', how = 'new-name'",
        "at = '6s', do = 'send', node = 'S1', request = 'GET /reach/s2'",
        "at = '6s', do = 'send', node = 'S1', request = 'GET /reach/s3'",
        "at = '6s', do = 'send', request = 'GET /reach/s13'",
    ];
    let tables = format!(
        "{OPERATOR}join = ['joins']\ntimeout = '1s'\nreplace = ['new-name', 'old-name', 'founding-flags', 'new-address']"
    );
    let story = [
        "S2 gets a new address: 10.1.0.2",
        "S2 restarts",
        "the number 3; it has its founding flags",
        "my arguments are [3 ]",
        "my arguments are [3 joins]",
        "my arguments are [13 joins]",
        "S1 accepts GET /reach/s2: [10.1.0.2] true",
        "S1 accepts GET /reach/s3: [10.0.0.3] false",
        "accepts GET /reach/s13: [10.0.0.13] true",
    ];
    File { top: "nodes = 3\nfor = '7s'", tables: &tables, ..operated(&steps) }.gives(0, &story);
}

#[test]
fn a_command_removes_a_server_and_another_one_joins_by_itself() {
    let tables = "[operator]\njoin = ['-join']\nprogram = { go = SOURCE, args = ['control'] }\nremove = 'DELETE http://s{peer}/member/{node}'";
    let steps = [ADD, "once = 'membership of S4 = voter', do = 'members', gone = ['S3']"];
    let story = [
        "waits for S4 to join",
        "S4 starts",
        "S4 is a voter now",
        "shuts S3 down",
        "asks to remove S3",
        "S3 is removed now",
    ];
    File { tables, program: "log.voter = 'joined'", ..operated(&steps) }.gives(0, &story);
}

#[test]
fn a_random_upgrade_finds_a_wrong_version_and_shrinks_to_steps() {
    let top = "nodes = 3\nfor = '2s'\nfaults.upgrade = { every = '1s', lasts = '100ms' }";
    let tables = "[[program.other]]\ngo = SOURCE\nargs = ['{node}', 'differs']\nversion = 2\nupgrade = true";
    let client = "admin = [{ request = 'POST /ping/1', every = '1s' }]";
    // S1 keeps its list in memory.
    let tables = format!("{tables}\n[[program.other]]\ngo = SOURCE\nargs = ['1', '']\nnodes = ['S1']\ngroup = 'first'");
    let folder = File { top, program: "version = 1", tables: &tables, client, ..File::default() }.write();
    let account = ["state-machine-safety", "Account", "to version 2", "it runs version 2"];
    check(&folder, &["cluster", "c.toml", "--shrink=small.toml"], 1, &account);
    let small = std::fs::read_to_string(folder.path().join("small.toml")).unwrap();
    assert!(
        small.matches("[[step]]").count() == 1 && small.contains("do = \"upgrade\"") && !small.contains("ping"),
        "{small}"
    );
    check(&folder, &["cluster", "small.toml"], 1, &account);
}

#[test]
fn a_request_can_have_all_voters_and_a_file_can_forbid_new_numbers() {
    let tables = "[operator]\nadd_learner = 'PUT /learner/{node}'\npromote = 'PUT /voters/{members}.'\nremove = 'PUT /voters/{members}.'\n\
        member = 's{node}'\nnew_numbers = false";
    let folder = File { tables, ..operated(&[ADD, REMOVE, "do = 'members', voters = ['S3']"]) }.write();
    let texts = ["/voters/s1,s2,s3,s4.", "/voters/s1,s2,s4.", "S3 would need a new number"];
    check(&folder, &["cluster", "c.toml", "--events"], 0, &texts);
}

#[test]
fn one_request_sets_the_cluster_up_and_a_list_can_have_any_words() {
    for (path, code, text) in [("ping/1", 0, "members-agree"), ("typo", 1, "status 404")] {
        let tables = &format!(
            "[operator]\nadd_learner = 'PUT /learner/{{node}}'\nlist = 'GET /status'\nvoter = 'voter {{node}}'\nlearner = 'non-voter {{node}}'\n\
             [setup]\nrequest = 'POST /{path}'"
        );
        File { tables, ..operated(&["do = 'members', learners = ['S4']"]) }.gives(code, &[text]);
    }
}

#[test]
fn a_full_disk_has_only_the_room_of_removed_files_also_in_a_replay() {
    let (full, free) = ("room false written false", "room true written true");
    for (steps, texts) in [(&["do = 'fill', node = 'S2'"][..], [full, free, full]), (&[], [free; 3])] {
        let folder = File { top: "nodes = 3\nfor = '2s'", bug: "ballast", steps, ..File::default() }.write();
        check(&folder, &["cluster", "c.toml", "--events", "--out=a.run"], 0, &texts);
        check(&folder, &["replay", "a.run"], 0, &[]);
    }
}

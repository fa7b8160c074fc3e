//! The parts of `--help` that belong to no single command.

pub(crate) const EXIT_CODES: &str = "\
Exit codes:
  0  a pass: nothing failed, and the run met the expectations of its scenario
  1  a property was violated, an expectation was not met, two runs differ, or a
     test failed or did not compile
  2  the input is invalid, or a guest or a server did not build; the message
     says where, and how to fix it
  3  no result: a fault, a check or a test never happened, a property could not
     be judged, seeds are missing, memory or time ran out, or a file could not
     be written
  101  a bug in raftbox; the seed gets no result, and no JUnit report is written
  130, 143  interrupted by Ctrl-C or by a signal to terminate, before anything
            failed";

/// The help of `--verbose`, which can stand before or after its command.
pub(crate) const VERBOSE: &str = "Print whole stories, all stacks and counts, each failing seed";

/// The first commands of a new user, for `raftbox -h`.
pub(crate) const START: &str = "\
Start here:
  raftbox        watch five nodes survive three faults
  raftbox test   test the project in this folder, after `new` or `init`";

/// The first commands of each guide, for `raftbox --help`.
pub(crate) const USES: &str = "\
Your Raft (docs/uses/your-raft.md):
  raftbox new my-raft                  create a crate with a Raft node
  raftbox test my-raft                 check Raft's rules under faults
Your servers, in Go or Rust (docs/service/your-project.md):
  raftbox init                         write the cluster file of this project
  raftbox test                         check exits, leaders and answers
Your tests (docs/uses/flaky-tests.md):
  raftbox go test --seeds 0..1000      run Go tests under 1000 schedules
  raftbox cargo test --seeds 0..1000   the same for Rust, with threads or tokio
The Raft lab of a course (docs/learn/lab.md):
  raftbox go test                      run its tests, and show the wrong step
The web app (docs/learn/browser.md):
  raftbox serve                        watch and break a cluster in the browser
  raftbox lesson figure-8              print a lesson in the terminal";

/// The help on the flags that a search shares with `run`.
pub(crate) const SAVED_RUN: &str = "\
Flags that save a run take the first failing one. With a single seed, they take
that run in any case.";

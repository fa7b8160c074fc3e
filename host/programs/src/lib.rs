//! A deterministic host for WASI commands: programs for `wasm32-wasip1`, such as Go tests.
//!
//! The host answers every call of a program: time, random numbers, files and waiting. So a run is fully determined by
//! the module, the [`Settings`], the seed and the [`Schedule`]. Time is virtual, and jumps when the program waits.
//!
//! | module | contents |
//! |---|---|
//! | `chance`, `errno`, `clock`, `memory` | random numbers, error codes, the virtual clock, and the memory of a program |
//! | `rewrite` | rewrites modules before they are compiled |
//! | `net` | TCP and UDP, as state machines over datagrams that can be lost |
//! | `files` | the file system, with all changes in memory |
//! | `schedule` | decides which goroutine or thread runs, and where it is [interrupted](interrupt) |
//! | `kernel` | processes, and all that they share |
//! | `calls` | the system calls: WASI, and those that raftbox adds |
//! | [`client`] | built-in clients for etcd, Redis and HTTP |
//! | `program` | compiles a program, and runs it without a cluster |
//! | [`engine`] | runs a program as a node of a simulated cluster |
//! | [`corrections`], [`v0_1_1`] | the differences from the machines of earlier releases, and the clusters of release 0.1.1 |

mod calls;
mod chance;
pub mod client;
mod clock;
pub mod corrections;
pub mod engine;
mod errno;
mod files;
mod kernel;
mod memory;
mod net;
mod program;
mod rewrite;
mod schedule;
pub mod v0_1_1;

pub use files::{Disk, Recording, WrittenFile};
#[doc(hidden)]
pub use kernel::family::add_program;
#[doc(hidden)]
pub use program::is_watched;
pub use program::{Compiler, Program};
#[doc(hidden)]
pub use rewrite::lower::{LOWERING, Workspace, lower};
#[doc(hidden)]
pub use schedule::failpoints::has_failpoints;
pub use schedule::{Order, Schedule, interrupt};

use errno::Answer;
use files::{Device, Files};
use raftbox_event::trace::Digest;
use raftbox_sim::engine::Abort;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::mpsc::Sender;

/// The reason why a program has no result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure(pub String);

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Failure {}

impl From<Failure> for Abort {
    fn from(failure: Failure) -> Self {
        Self(failure.0)
    }
}

/// The environment of a program when it starts.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settings {
    /// The arguments. The first one is the name of the program.
    pub args: Vec<String>,
    /// The environment: names and values.
    pub environment: Vec<(String, String)>,
    /// The folders and files of the machine that the program sees, by their path in the program.
    pub mounts: Vec<(String, PathBuf)>,
    /// The source of these folders and files.
    #[serde(skip)]
    pub disk: Disk,
    /// The names of other machines, in the form of `/etc/hosts`.
    pub hosts: String,
    /// The name of the machine.
    #[serde(default)]
    pub host_name: String,
    /// Whether the program sees what release 0.1.1 showed it. Replays of its runs need that.
    #[serde(default = "yes")]
    pub is_released_0_1_1: bool,
    /// The most instructions that the program may run without waiting. A program that runs more is in an endless loop.
    pub work: u64,
    /// The virtual time after which the program is ended, in nanoseconds.
    pub timeout: u64,
    /// The interruptions, if the schedule does not choose them, and the report on them.
    #[serde(skip)]
    pub interrupt: interrupt::Plan,
    /// Whether the memory at the end is hashed.
    pub hashes: bool,
    /// Ends the program at its next call of the host when this is true. The run then has no meaningful result.
    #[serde(skip)]
    pub ends: Option<&'static AtomicBool>,
    /// Gets the output of a program without a cluster, while it runs.
    #[serde(skip)]
    pub listener: Option<Sender<Vec<u8>>>,
    /// Whether the result has the files that the program wrote. The number is the room for those that it removed, in bytes.
    #[serde(skip)]
    pub keeps_files: Option<usize>,
    /// The options for the watcher, if the program is the lab of a course.
    #[serde(skip)]
    pub watch: raftbox_course::Options,
}

/// Runs that release 0.1.1 saved do not say that they are old.
fn yes() -> bool {
    true
}

/// The users of the machine. The program runs as the last one.
const USERS: &str = "root:x:0:0:root:/root:/bin/sh\nuser:x:1000:1000:user:/home/user:/bin/sh\n";
/// The groups of the machine.
const GROUPS: &str = "root:x:0:\nuser:x:1000:\n";
/// The files in `/dev`.
const DEVICES: [(&str, Device); 8] = [
    ("full", Device::Full),
    ("null", Device::Null),
    ("random", Device::Random),
    ("stderr", Device::Output),
    ("stdin", Device::Null),
    ("stdout", Device::Output),
    ("urandom", Device::Random),
    ("zero", Device::Zero),
];
/// The most instructions that a program may run without waiting, unless the settings have another limit.
const WORK_MAX: u64 = 100_000_000_000;
/// The virtual time after which a program is ended, unless the settings have another limit: 10 minutes, as in `go test`.
const TIMEOUT: u64 = 600_000_000_000;

impl Settings {
    /// The home folder of a program.
    pub const HOME: &str = "/home/user";

    /// Creates the settings of a program without arguments and mounts.
    #[must_use]
    pub fn new(name: String) -> Self {
        const PATH: &str = "/usr/local/bin:/usr/bin:/bin";
        let environment = [("HOME", Self::HOME), ("PATH", PATH), ("TMPDIR", "/tmp"), ("USER", "user"), ("TZ", "UTC")];
        let environment = environment.map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec();
        Self {
            args: vec![name],
            environment,
            mounts: Vec::new(),
            disk: Disk::default(),
            hosts: String::new(),
            host_name: "localhost".into(),
            is_released_0_1_1: false,
            work: WORK_MAX,
            timeout: TIMEOUT,
            interrupt: interrupt::Plan::default(),
            hashes: false,
            ends: None,
            listener: None,
            keeps_files: None,
            watch: raftbox_course::Options::default(),
        }
    }

    /// Returns the files at the start of a run.
    fn files(&self) -> Answer<Files> {
        let now = clock::START;
        let mut files = Files::new(self.disk.clone(), now);
        for (path, source) in &self.mounts {
            files.mount(path, source, now)?;
        }
        for folder in ["/tmp", Self::HOME] {
            files.folders(folder, now)?;
        }
        files.provide("/etc/hosts", format!("127.0.0.1 localhost\n{}", self.hosts).as_bytes(), now)?;
        if !self.is_released_0_1_1 {
            let texts = [
                ("group", GROUPS.into()),
                ("hostname", format!("{}\n", self.host_name)),
                // There is no server for other names, so they are unknown at once.
                ("nsswitch.conf", "hosts: files\n".into()),
                ("passwd", USERS.into()),
            ];
            for (name, text) in texts {
                files.provide(&format!("/etc/{name}"), text.as_bytes(), now)?;
            }
            for (name, device) in DEVICES {
                files.provide_device(name, device, now)?;
            }
        }
        Ok(files)
    }
}

/// How a program ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ending {
    /// It ended by itself, with this exit code.
    Exit(u32),
    /// It waits for something that can never happen.
    Deadlock,
    /// It ran for longer than the settings allow.
    Timeout,
    /// It does not stop working, and never waits. The text is the stack.
    Endless(String),
    /// It prints too much.
    Output,
    /// The machine of the program crashed. Only a cluster does that.
    Crash,
    /// The user ended the run.
    Interrupted,
    /// It did something that WebAssembly forbids. The text says what, with the stack.
    Trap(String),
    /// The watcher has seen a wrong step of a course's Raft.
    WrongStep,
}

impl Ending {
    /// Describes an ending by the host.
    #[must_use]
    pub fn describe(&self) -> Option<String> {
        Some(match self {
            Self::Exit(_) | Self::WrongStep => return None,
            Self::Deadlock => "deadlock: the program waits for ever".into(),
            Self::Timeout => "timeout: the program still runs after its virtual time is over".into(),
            Self::Endless(stack) => format!("endless loop: the program does not stop working{stack}"),
            Self::Output => "the program prints more than 64 MiB".into(),
            Self::Crash => "the machine crashed".into(),
            Self::Interrupted => "the run was interrupted".into(),
            Self::Trap(what) => format!("the program crashed: {what}"),
        })
    }
}

/// The result of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outcome {
    /// How the program ended.
    pub ending: Ending,
    /// Everything that it printed, and the messages of the host.
    pub output: Vec<u8>,
    /// The virtual time that passed, in nanoseconds.
    pub time: u64,
    /// The number of reads of the clock.
    pub clock_reads: u64,
    /// A hash of its memory at the end, or 0 if the settings do not ask for it.
    pub memory: u64,
    /// The size of its memory at the end.
    pub memory_bytes: u64,
    /// Its interruptions.
    pub interruptions: interrupt::Report,
    /// The files that it wrote, if the settings ask for them.
    pub files: Vec<WrittenFile>,
    /// The reports of its own assertions, once they are taken out of its output.
    pub assertions: raftbox_check::assertions::Counts,
    /// The report of the watcher.
    pub course: raftbox_course::Report,
}

impl Outcome {
    /// Creates a result without memory and interruptions.
    #[must_use]
    pub fn new(ending: Ending, output: Vec<u8>, time: u64, clock_reads: u64) -> Self {
        let (interruptions, files, assertions, course) = Default::default();
        Self { ending, output, time, clock_reads, memory: 0, memory_bytes: 0, interruptions, files, assertions, course }
    }

    /// Returns a hash of the ending, the time and the output.
    #[must_use]
    pub fn digest(&self) -> Digest {
        let Self { ending, time, clock_reads, output, .. } = self;
        let end = format!("{ending:?} {time} {clock_reads}");
        Digest(xxhash_rust::xxh3::xxh3_128(&[end.as_bytes(), output].concat()))
    }
}

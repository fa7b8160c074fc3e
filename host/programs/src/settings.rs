//! The environment of a program when it starts: its arguments, its files, and the limits of its run.
//!
//! A caller begins with [`Settings::new`], and changes the fields that it needs. The kernel builds its first files from
//! them. Run files store the settings, so each field without `serde(skip)` must keep its name.
//!
//! Five fields say which release has built the program or saved the run. `Settings::quirks` turns them into the old
//! behaviours that such a run needs to repeat.

use crate::clock;
use crate::compat::{Quirks, StoredVersions, Version};
use crate::errno::SyscallResult;
use crate::files::{Device, Disk, Files};
use crate::nanos::Nanos;
use crate::schedule::interrupt;
use serde::{Deserialize, Serialize};
use std::fmt::Display;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::mpsc::Sender;

/// The environment of a program when it starts.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settings {
    /// The arguments. The first one is the name of the program.
    pub args: Vec<String>,
    /// The environment: names and values.
    pub environment: Vec<(String, String)>,
    /// The names in `environment` that a test has inherited from the user's shell. A pack lacks their values.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub inherited: Vec<String>,
    /// The real folders and files that the program sees: the path in the program, and the path on the user's machine.
    pub mounts: Vec<(String, PathBuf)>,
    /// Further folders that exist at the start.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub folders: Vec<String>,
    /// The names of the user's files that would be in `/`, if they were not hidden or ignored.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub withheld_in_root: Vec<String>,
    /// The source of the mounts: the user's machine, or a recording of it.
    #[serde(skip)]
    pub disk: Disk,
    /// The names of other machines, in the form of `/etc/hosts`.
    pub hosts: String,
    /// The name of the machine.
    #[serde(default)]
    pub host_name: String,

    /// Whether the program sees what release 0.1.1 showed it. Replays of its runs need that.
    #[serde(default = "missing_key_means_0_1_1")]
    pub is_released_0_1_1: bool,
    /// The version of the simulated machine. A run file stores it once for all programs.
    #[serde(skip)]
    pub version: Version,
    /// Whether the run has the scheduling rules of release 0.1.5 or later. Only older run files lack this key.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_schedule_5: bool,
    /// The same for release 0.1.6.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_schedule_6: bool,
    /// The same for release 0.1.7.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_schedule_7: bool,

    /// Whether the *facts* of its Raft nodes, their reports of state, are dropped. Lines with `@raft` then stay output.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ignores_facts: bool,
    /// The most instructions that the program may run without waiting. A program that runs more is in an endless loop.
    pub work: u64,
    /// The virtual time after which the program is ended, in nanoseconds.
    pub timeout: u64,
    /// Overrides where goroutines are preempted, and selects the details that the result has about preemptions.
    #[serde(skip)]
    pub interrupt: interrupt::InterruptOptions,
    /// Whether the result has a hash of the program's memory at its end.
    pub hashes: bool,

    /// Cancels the run: the program ends at its next system call after this flag is set, without a meaningful result.
    #[serde(skip)]
    pub cancel_flag: Option<&'static AtomicBool>,
    /// Gets the output of a program without a cluster, while it runs.
    #[serde(skip)]
    pub output_listener: Option<Sender<Vec<u8>>>,
    /// With `Some`, the result has the files that the program wrote. The number limits the bytes of those that it
    /// removed.
    #[serde(skip)]
    pub keeps_files: Option<usize>,
}

/// The default of `is_released_0_1_1`: only run files of release 0.1.1 lack that key.
fn missing_key_means_0_1_1() -> bool {
    true
}

/// The users of the machine. The program runs as the last one.
const USERS: &str = "root:x:0:0:root:/root:/bin/sh\nuser:x:1000:1000:user:/home/user:/bin/sh\n";
const GROUPS: &str = "root:x:0:\nuser:x:1000:\n";
/// The names of some ports.
const SERVICES: &str = "ssh 22/tcp\ndomain 53/tcp\ndomain 53/udp\nhttp 80/tcp www\nntp 123/udp\nhttps 443/tcp\nhttps 443/udp\n\
    syslog 514/udp\nmysql 3306/tcp\npostgresql 5432/tcp postgres\namqp 5672/tcp\nredis 6379/tcp\nhttp-alt 8080/tcp\n";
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
const DEFAULT_WORK: u64 = 100_000_000_000;
/// The default virtual time after which a program is ended: 10 minutes, as in `go test`.
const DEFAULT_TIMEOUT: Nanos = Nanos::from_secs(600);
/// The age of the files that are there before the run. Their real times would change a run.
const INITIAL_FILE_AGE: Nanos = Nanos::from_secs(3_600);

impl Settings {
    /// The home folder of a program.
    pub const HOME: &str = "/home/user";

    /// The folder of a test's own program, and of those that it can start. It is in `PATH`.
    pub const PROGRAMS: &str = "/usr/local/bin/";

    /// Creates the settings of a program without arguments and mounts.
    #[must_use]
    pub fn new(name: String) -> Self {
        const PATH: &str = "/usr/local/bin:/usr/bin:/bin";
        let environment = [("HOME", Self::HOME), ("PATH", PATH), ("TMPDIR", "/tmp"), ("USER", "user"), ("TZ", "UTC")];
        let environment = environment.map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec();

        Self {
            args: vec![name],
            environment,
            inherited: Vec::new(),
            mounts: Vec::new(),
            folders: Vec::new(),
            withheld_in_root: Vec::new(),
            disk: Disk::default(),
            hosts: String::new(),
            host_name: "localhost".into(),
            is_released_0_1_1: false,
            version: Version::CURRENT,
            has_schedule_5: true,
            has_schedule_6: true,
            has_schedule_7: true,
            ignores_facts: false,
            work: DEFAULT_WORK,
            timeout: DEFAULT_TIMEOUT.as_nanos(),
            interrupt: interrupt::InterruptOptions::default(),
            hashes: false,
            cancel_flag: None,
            output_listener: None,
            keeps_files: None,
        }
    }

    /// Drops the stored versions. The program of a pack needs this, because each of its seeds is a new run.
    pub fn use_current_machine(&mut self) {
        self.is_released_0_1_1 = false;
        self.version = Version::CURRENT;
        self.has_schedule_5 = true;
        self.has_schedule_6 = true;
        self.has_schedule_7 = true;
    }

    /// Returns the old behaviours that the stored versions stand for.
    pub(crate) fn quirks(&self) -> Quirks {
        Quirks::new(StoredVersions {
            version: self.version,
            is_0_1_1: self.is_released_0_1_1,
            has_schedule_5: self.has_schedule_5,
            has_schedule_6: self.has_schedule_6,
            has_schedule_7: self.has_schedule_7,
        })
    }

    /// Builds the file system at the start of a run.
    ///
    /// The order of the steps must stay, because it decides the inode numbers that a program sees.
    pub(crate) fn initial_files(&self, quirks: &Quirks) -> SyscallResult<Files> {
        let created_at = if quirks.initial_files_are_new { clock::START } else { clock::START - INITIAL_FILE_AGE };
        let mut files = Files::new(self.disk.clone(), created_at);
        files.watches.are_like_linux = !quirks.basic_inotify;

        for (path, source) in &self.mounts {
            files.mount(path, source, created_at)?;
        }
        for folder in ["/tmp", Self::HOME].into_iter().chain(self.folders.iter().map(String::as_str)) {
            files.create_folders(folder, created_at)?;
        }
        files.provide("/etc/hosts", format!("127.0.0.1 localhost\n{}", self.hosts).as_bytes(), created_at)?;
        if !quirks.no_system_files {
            self.add_system_files(&mut files, quirks, created_at)?;
        }
        files.withhold_in_root(&self.withheld_in_root);
        Ok(files)
    }

    /// Adds the files of `/etc` and `/dev` that libraries expect on Linux.
    fn add_system_files(&self, files: &mut Files, quirks: &Quirks, created_at: Nanos) -> SyscallResult {
        files.provide("/etc/group", GROUPS.as_bytes(), created_at)?;
        files.provide("/etc/hostname", format!("{}\n", self.host_name).as_bytes(), created_at)?;
        // There is no DNS server, so a name that `/etc/hosts` lacks is unknown at once.
        files.provide("/etc/nsswitch.conf", b"hosts: files\n", created_at)?;
        files.provide("/etc/passwd", USERS.as_bytes(), created_at)?;
        if !quirks.fewer_system_folders {
            files.provide("/etc/resolv.conf", b"nameserver 127.0.0.1\n", created_at)?;
        }

        for (name, device) in DEVICES {
            files.provide_device(name, device, created_at)?;
        }
        if !quirks.fewer_system_files {
            files.provide("/etc/services", SERVICES.as_bytes(), created_at)?;
        }
        Ok(())
    }
}

/// The arguments and the environment as a process reads them. Each text has a final 0.
#[derive(Default)]
pub(crate) struct Arguments {
    pub(crate) args: Vec<Vec<u8>>,
    /// The variables, as `NAME=VALUE`.
    pub(crate) environment: Vec<Vec<u8>>,
}

impl Arguments {
    pub(crate) fn new(args: &[impl Display], environment: &[(impl Display, impl Display)]) -> Self {
        Self {
            args: args.iter().map(|arg| format!("{arg}\0").into()).collect(),
            environment: environment.iter().map(|(name, value)| format!("{name}={value}\0").into()).collect(),
        }
    }
}

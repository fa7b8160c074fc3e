//! Creates the system files of Linux that libraries read, mostly for metrics: `/proc`, `/sys` and the usual folders.
//!
//! They are ordinary files in memory with fixed contents. They describe one idle processor and 4 GiB of memory. The
//! order of their creation must stay, because it decides the inode numbers that a program sees.

use super::{Device, Files};
use crate::compat::Quirks;
use crate::errno::SyscallResult;
use crate::nanos::Nanos;

/// The files that describe the machine, each with its path and its content.
const MACHINE_FILES: [(&str, &str); 20] = [
    ("/proc/cpuinfo", "processor\t: 0\nmodel name\t: raftbox\ncpu MHz\t\t: 1000.000\ncpu cores\t: 1\n\n"),
    ("/proc/diskstats", "   8       0 sda 0 0 0 0 0 0 0 0 0 0 0\n"),
    ("/proc/filesystems", "nodev\tproc\n\text4\n"),
    ("/proc/loadavg", "0.00 0.00 0.00 1/1 3\n"),
    (
        "/proc/meminfo",
        "MemTotal: 4194304 kB\nMemFree: 2097152 kB\nMemAvailable: 2097152 kB\nBuffers: 0 kB\nCached: 0 kB\nSwapTotal: 0 kB\nSwapFree: 0 kB\n",
    ),
    ("/proc/mounts", MOUNTS),
    ("/proc/net/dev", "Inter-| Receive | Transmit\n face | bytes | bytes\n    lo: 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0\n"),
    (
        "/proc/stat",
        "cpu  0 0 0 10000 0 0 0 0 0 0\ncpu0 0 0 0 10000 0 0 0 0 0 0\nctxt 0\nbtime 1767225500\nprocesses 3\nprocs_running 1\nprocs_blocked 0\n",
    ),
    ("/proc/sys/fs/file-max", "1048576\n"),
    ("/proc/sys/kernel/osrelease", "6.1.0\n"),
    ("/proc/sys/net/core/somaxconn", "4096\n"),
    ("/proc/uptime", "100.00 100.00\n"),
    ("/proc/version", "Linux version 6.1.0 (raftbox) #1\n"),
    ("/proc/vmstat", "pgpgin 0\npgpgout 0\npswpin 0\npswpout 0\n"),
    ("/sys/devices/system/cpu/online", "0\n"),
    ("/sys/devices/system/cpu/possible", "0\n"),
    ("/sys/fs/cgroup/cgroup.controllers", "cpu memory\n"),
    ("/sys/fs/cgroup/cpu.max", "max 100000\n"),
    ("/sys/fs/cgroup/memory.current", "67108864\n"),
    ("/sys/fs/cgroup/memory.max", "max\n"),
];
const MOUNTS: &str = "/dev/sda / ext4 rw 0 0\nproc /proc proc rw 0 0\ncgroup2 /sys/fs/cgroup cgroup2 rw 0 0\n";

/// The files in `/proc/PID` that are the same for each process.
const PROCESS_FILES: [(&str, &str); 7] = [
    ("cgroup", "0::/\n"),
    ("io", "rchar: 0\nwchar: 0\nsyscr: 0\nsyscw: 0\nread_bytes: 0\nwrite_bytes: 0\ncancelled_write_bytes: 0\n"),
    (
        "limits",
        "Limit                     Soft Limit           Hard Limit           Units\n\
         Max open files            1048576              1048576              files\n\
         Max address space         unlimited            unlimited            bytes\n",
    ),
    ("mountinfo", "1 1 8:0 / / rw - ext4 /dev/sda rw\n2 1 0:1 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw\n"),
    ("mounts", MOUNTS),
    ("net/netstat", "IpExt: InOctets OutOctets\nIpExt: 0 0\n"),
    ("statm", "65536 16384 0 0 0 16384 0\n"),
];

/// The empty folders that both Debian's and Alpine's images have. Servers create their own folders in them.
const FOLDERS: [&str; 14] = [
    "/dev/shm",
    "/home",
    "/mnt",
    "/opt",
    "/run/lock",
    "/sbin",
    "/srv",
    "/usr/local/bin",
    "/usr/sbin",
    "/usr/share",
    "/var/cache",
    "/var/lib",
    "/var/log",
    "/var/opt",
];
/// The symbolic links of those images, each with its target.
const LINKS: [(&str, &str); 2] = [("/var/lock", "/run/lock"), ("/var/run", "/run")];

impl Files {
    /// Creates the link from a process to the file of its program.
    pub(crate) fn provide_executable(&mut self, pid: u32, path: &str, now: Nanos) -> SyscallResult {
        let folder = self.create_folders(&format!("/proc/{pid}"), now)?;
        let link = self.find(folder, "exe", false)?;
        self.create_symlink(&link, path, now).map(drop)
    }

    /// Creates the files for a process with these arguments, unless they exist. `/proc/self` leads to the first process
    /// of the machine.
    pub(crate) fn provide_system(&mut self, pid: u32, args: &[Vec<u8>], quirks: &Quirks, now: Nanos) -> SyscallResult {
        let program = String::from_utf8_lossy(args.first().map(Vec::as_slice).unwrap_or_default());
        let name = program.trim_end_matches('\0').rsplit('/').next().unwrap_or_default();

        // The zeros stand for counters that nothing changes, such as page faults and CPU times.
        let stat = format!(
            "{pid} ({name}) R 2 {pid} {pid} 0 -1{} 20 0 1 0 10000 268435456 16384{}\n",
            " 0".repeat(9),
            " 0".repeat(28)
        );
        let status = format!(
            "Name:\t{name}\nState:\tR (running)\nTgid:\t{pid}\nPid:\t{pid}\nPPid:\t2\nUid:\t1000\t1000\t1000\t1000\nGid:\t1000\t1000\t1000\t1000\n\
             VmSize:\t262144 kB\nVmRSS:\t65536 kB\nThreads:\t1\n"
        );

        let own_files = [
            ("stat", stat.into_bytes()),
            ("status", status.into()),
            ("comm", format!("{name}\n").into()),
            ("cmdline", args.concat()),
        ];
        for (file, text) in PROCESS_FILES.map(|(file, text)| (file, Vec::from(text))).into_iter().chain(own_files) {
            self.provide(&format!("/proc/{pid}/{file}"), &text, now)?;
        }

        for (path, text) in MACHINE_FILES {
            self.provide(path, text.as_bytes(), now)?;
        }
        self.create_folders(&format!("/proc/{pid}/fd"), now)?;

        // A saved run of an earlier release must see only the files of that release.
        if !quirks.fewer_system_files {
            self.provide_device("tty", Device::Terminal, now)?;
            self.provide("/proc/sys/fs/pipe-max-size", b"1048576\n", now)?;
            for path in ["/bin", "/usr/bin", "/var/tmp"] {
                self.create_folders(path, now)?;
            }
        }
        if !quirks.fewer_system_folders {
            self.provide_usual_folders(now);
        }
        self.provide_link("/proc/self", &pid.to_string(), now)
    }

    fn provide_usual_folders(&mut self, now: Nanos) {
        // A mount of the user or an earlier boot can have put a file in the way. That file stays.
        for path in FOLDERS {
            drop(self.create_folders(path, now));
        }
        for (path, target) in LINKS {
            drop(self.provide_link(path, target, now));
        }
    }

    fn provide_link(&mut self, path: &str, target: &str, now: Nanos) -> SyscallResult {
        let link = self.resolve_absolute(path)?;
        if link.inode.is_none() {
            self.create_symlink(&link, target, now)?;
        }
        Ok(())
    }
}

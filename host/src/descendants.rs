//! Ends the processes that the command has started, such as `go build` and its compilers, when a signal ends it.
//!
//! A terminal sends Ctrl-C to all of them, but `kill` and most CI systems send SIGTERM only to raftbox. Neither Go nor
//! cargo passes that signal on to its compilers, so each descendant gets its own.

use std::fs;
use std::process::{Child, Command, Stdio};

/// A process, with the one that has started it.
struct Process {
    pid: u32,
    parent: u32,
}

/// Sends SIGTERM to all descendants as soon as this process has ended. The caller keeps the result until then.
///
/// If they ended any earlier, the main thread could still report a failed build, and exit with the code for that.
pub(crate) fn terminate_at_exit() -> Option<Child> {
    let processes = list_in_proc().or_else(list_with_ps)?;
    let mut family = vec![std::process::id()];
    let mut visited_count = 0;
    while let Some(&parent) = family.get(visited_count) {
        family.extend(processes.iter().filter(|process| process.parent == parent).map(|process| process.pid));
        visited_count += 1;
    }

    let descendants = &family[1..];
    if descendants.is_empty() {
        return None;
    }

    // `read` returns when the exit of this process closes the pipe.
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", r#"read -r _; kill -TERM "$@""#, "sh"]).args(descendants.iter().map(u32::to_string));
    shell.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().ok()
}

/// Lists the processes of Linux. A small container has no `ps`.
fn list_in_proc() -> Option<Vec<Process>> {
    let read = |entry: fs::DirEntry| {
        let pid = entry.file_name().to_str()?.parse().ok()?;
        let status = fs::read_to_string(entry.path().join("status")).ok()?;
        let parent = status.lines().find_map(|line| line.strip_prefix("PPid:"))?.trim().parse().ok()?;
        Some(Process { pid, parent })
    };
    Some(fs::read_dir("/proc").ok()?.flatten().filter_map(read).collect())
}

/// Lists the processes of a system without `/proc`, such as macOS.
fn list_with_ps() -> Option<Vec<Process>> {
    let listing = Command::new("ps").args(["-A", "-o", "pid=", "-o", "ppid="]).output().ok()?;
    let read = |line: &str| {
        let (pid, parent) = line.trim().split_once(' ')?;
        Some(Process { pid: pid.parse().ok()?, parent: parent.trim().parse().ok()? })
    };
    Some(String::from_utf8_lossy(&listing.stdout).lines().filter_map(read).collect())
}

//! Finds the files that a crash has damaged, and that a server has then tried to read.
//!
//! A crash usually also hits files that nobody reads again, such as a log for people. Those cannot explain a failure.
//!
//! A [`Restart`] lists the files of a server after its crash, and a [`Loss`] is the damage to one of them. The
//! [`Chain`] collects the lines that explain the failure. A *life* of a server lasts from one start to the next stop.

use super::chain::Chain;
use super::losses::{self, Loss};
use crate::evidence::Evidence;
use raftbox_event::{EventNumber, NodeId, names};
use raftbox_observe::files::Restart;
use raftbox_observe::source::FileRead;

/// The most further files that a line names.
const OTHERS_MAX: usize = 2;

/// Whether a read is affected by the damage that `restart` has found at a path.
///
/// If the file still exists, that is a read of its content. If it is gone, that is a lookup of its name, or a listing
/// of its folder.
fn is_affected(read: &FileRead, restart: &Restart, path: &str) -> bool {
    match (read, restart.after.iter().find(|file| file.path == path)) {
        (FileRead::Content(file), Some(found)) => *file == found.file,
        (FileRead::Lookup(name), None) => {
            let name = name.trim_start_matches("./").trim_start_matches('/');
            path.strip_suffix(name).is_some_and(|folder| folder.ends_with('/'))
        }
        (FileRead::Listing(folder), None) => path.rsplit_once('/').is_some_and(|(parent, _)| parent == folder),
        _ => false,
    }
}

/// Returns the losses that a server has read between its last start and the failure. The last one comes first.
pub(super) fn losses_read<'a>(chain: &Chain<'a>, node: NodeId) -> Vec<Loss<'a>> {
    let evidence = chain.evidence;
    let life = chain.life_start(node, EventNumber::MAX)..chain.end.number();
    let own_reads = evidence.reads.iter().rev().filter(|(event, reader, _)| *reader == node && life.contains(event));
    let mut reads = Vec::from_iter(own_reads.map(|(.., read)| read));

    // Put the listings of folders last. A listing is affected by every lost name in its folder, so it is the weakest
    // evidence for any one file.
    reads.sort_by_key(|read| matches!(read, FileRead::Listing(_)));

    let mut found = Vec::new();
    let restarts = evidence.restarts.iter().rev().filter(|restart| restart.node == node);
    for restart in restarts.filter(|restart| restart.event_number() <= life.start) {
        for (path, words) in &restart.losses {
            if !has_changed(evidence, restart, path, life.start)
                && let Some(rank) = reads.iter().position(|read| is_affected(read, restart, path))
            {
                found.push((rank, Loss { restart, path, words, change: restart.first_lost_change(path).cloned() }));
            }
        }
    }
    found.sort_by_key(|(rank, _)| *rank);
    found.into_iter().map(|(_, loss)| loss).collect()
}

/// Whether a process between `restart` and the server's `last_start` can have repaired a file, or replaced it.
fn has_changed(evidence: &Evidence, restart: &Restart, path: &str, last_start: EventNumber) -> bool {
    let later_events = restart.event_number().next()..=last_start;
    let is_different_later = evidence
        .restarts
        .iter()
        .filter(|later| later.node == restart.node && later_events.contains(&later.event_number()))
        .any(|later| file_and_size(later, path) != file_and_size(restart, path));

    let between = restart.event_number()..last_start;
    is_different_later || evidence.disk_writes.by_node(restart.node, &between).any(|write| write.path == path)
}

/// Returns the number and the size of the file that a restart finds at a path.
fn file_and_size(restart: &Restart, path: &str) -> Option<(u32, u64)> {
    restart.after.iter().find(|file| file.path == path).map(|file| (file.file, file.size))
}

/// Adds the first of the losses that a server has read, and names the next ones.
pub(super) fn add(chain: &mut Chain<'_>, losses_read: &[Loss<'_>]) {
    let Some((loss, others)) = losses_read.split_first() else { return };

    // A crash may lose such data, and the bug can be that the server does not cope. So do not blame the write.
    let is_wrong_step = false;
    losses::add(chain, loss, &[], is_wrong_step);

    let verb = if file_and_size(loss.restart, loss.path).is_some() { "reads it" } else { "does not find it" };
    let mut clauses = vec![format!("S{} then {verb}", loss.restart.node)];
    if !others.is_empty() {
        let paths = names(others.iter().take(OTHERS_MAX).map(|other| other.path));
        clauses.push(format!("it also meets a loss in {paths}"));
    }
    if let Some(line) = chain.lines.iter_mut().find(|line| line.event_number() == loss.restart.event_number()) {
        *line = line.clone().with_clauses(clauses);
    }
}

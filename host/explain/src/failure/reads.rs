//! Finds the files that a crash has damaged, and that a server has then tried to read.
//!
//! A crash usually also hits files that nobody reads again, such as a log for people. Those cannot explain a failure.

use super::chain::Chain;
use super::losses::{self, Loss};
use raftbox_event::{EventNumber, NodeId, names};
use raftbox_observe::files::Restart;
use raftbox_observe::source::FileRead;

/// The most further files that a line names.
const OTHERS_MAX: usize = 2;

/// Whether a read meets the loss of a path at a restart.
fn meets(read: &FileRead, restart: &Restart, path: &str) -> bool {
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

/// Returns the losses that a server has met between its last start and the failure. The last one that it read comes first.
pub(super) fn losses_read<'a>(chain: &Chain<'a>, node: NodeId) -> Vec<Loss<'a>> {
    let evidence = chain.evidence;
    let life = chain.life_start(node, EventNumber::MAX)..chain.end.number();
    let own = evidence.reads.iter().rev().filter(|(event, reader, _)| *reader == node && life.contains(event));
    let mut reads = Vec::from_iter(own.map(|(.., read)| read));
    // A listing lacks all lost names of its folder, so it says least about one of them.
    reads.sort_by_key(|read| matches!(read, FileRead::Listing(_)));

    let mut found = Vec::new();
    for restart in evidence.restarts.iter().rev().filter(|one| one.node == node && one.event_number() <= life.start) {
        for (path, words) in &restart.losses {
            // An earlier process can have repaired the file, or replaced it.
            let mut later = evidence.restarts.iter().filter(|one| {
                one.node == node && (restart.event_number().next()..=life.start).contains(&one.event_number())
            });
            let is_changed = later.any(|later| identity(later, path) != identity(restart, path))
                || evidence
                    .disk_writes
                    .by_node(node, &(restart.event_number()..life.start))
                    .any(|write| write.path == *path);
            if !is_changed && let Some(rank) = reads.iter().position(|read| meets(read, restart, path)) {
                found.push((rank, Loss { restart, path, words, change: restart.first_lost_change(path).cloned() }));
            }
        }
    }
    found.sort_by_key(|(rank, _)| *rank);
    found.into_iter().map(|(_, loss)| loss).collect()
}

/// Returns the number and the size of the file that a restart finds at a path.
fn identity(restart: &Restart, path: &str) -> Option<(u32, u64)> {
    restart.after.iter().find(|file| file.path == path).map(|file| (file.file, file.size))
}

/// Adds the first of the losses that a server has read, and names the next ones. It may have to survive them, so none gets a mark.
pub(super) fn add(chain: &mut Chain<'_>, read: &[Loss<'_>]) {
    let Some((loss, others)) = read.split_first() else { return };
    losses::add(chain, loss, &[], false);

    let verb = if identity(loss.restart, loss.path).is_some() { "reads it" } else { "does not find it" };
    let mut clauses = vec![format!("S{} then {verb}", loss.restart.node)];
    if !others.is_empty() {
        let paths = names(others.iter().take(OTHERS_MAX).map(|other| other.path));
        clauses.push(format!("it also meets a loss in {paths}"));
    }
    if let Some(line) = chain.lines.iter_mut().find(|line| line.event_number() == loss.restart.event_number()) {
        *line = line.clone().with_clauses(clauses);
    }
}

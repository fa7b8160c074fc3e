//! Follows an acknowledged write to the files that held it, and to the crash that took it from them.
//!
//! Events do not have the content of a write. So a server has lost its copy only if it has lost all that it wrote during the operation.

use super::account::{Phase, Span};
use super::chain::Chain;
use crate::account_line::{ActionKind, Lane, Line};
use crate::evidence::{Evidence, Write};
use crate::timeline::seconds;
use raftbox_event::{EventNumber, Micros, NodeId};
use raftbox_observe::EventRef;
use raftbox_observe::files::{ChangeKind, FileChange, Restart};
use std::ops::Range;

/// The age at which Linux writes unsynced data to the disk by default: `vm.dirty_expire_centisecs`.
const WRITEBACK_AGE: Micros = 30_000_000;

/// A file that has lost something at a restart, with the change that the crash has interrupted.
pub(super) struct Loss<'a> {
    pub(super) restart: &'a Restart,
    pub(super) path: &'a str,
    pub(super) words: &'a str,
    pub(super) change: Option<FileChange>,
}

/// Returns the loss of a write at a restart, if that has taken it away.
fn undoing<'a>(evidence: &Evidence, write: &Write, restart: &'a Restart) -> Option<Loss<'a>> {
    let naming = |file| evidence.disk_writes.last_naming(restart.node, file, restart.event_number());
    // A rename can have given the file another path since the write.
    let own = naming(write.file);
    let (path, words) = restart.losses.iter().find(|(path, _)| path == own.map_or(&write.path, |own| &own.path))?;
    // The first change that the crash has undone, and the file that has this path after the restart.
    let undone = restart.first_lost_change(path)?;
    let found = restart.after.iter().find(|file| file.path == *path);
    let is_lost = |(file, bytes): &(u32, Range<u64>)| {
        *file == write.file && bytes.start < write.bytes.end && write.bytes.start < bytes.end
    };
    let change = match found {
        Some(found) if found.file == write.file => {
            // The server has cut the data off, to write the file again. A file that is longer than before has lost that cut instead.
            let is_cut = undone.moment > write.moment
                && evidence
                    .disk_writes
                    .truncates
                    .get(&undone.moment.number())
                    .is_some_and(|size| *size < write.bytes.end)
                && restart.before.iter().any(|before| before.file == found.file && before.size >= found.size);
            if undone.moment <= write.moment && restart.lost_ranges.iter().any(is_lost) {
                FileChange { moment: write.moment, path: write.path.clone(), kind: ChangeKind::Write }
            } else if is_cut {
                undone.clone()
            } else {
                return None;
            }
        }
        // A newer file has taken its place, and is damaged if it got the name before its sync.
        Some(found)
            if let Some(newer) = naming(found.file)
                && newer.moment > write.moment =>
        {
            if undone.moment >= newer.moment {
                return None;
            }
            undone.clone()
        }
        // The name leads to an older file, or to none.
        _ => own?.clone(),
    };
    Some(Loss { restart, path, words, change: Some(change) })
}

/// Follows a fact to the file that held its data. Returns the loss if a restart has undone all that the next sync saved.
pub(super) fn find_for_fact<'a>(evidence: &Evidence, fact: EventNumber, restart: &'a Restart) -> Option<Loss<'a>> {
    if evidence.lying_disks.contains(&restart.node) {
        return None;
    }

    let events = fact..restart.event_number();
    let writes = evidence.disk_writes.by_node(restart.node, &events);
    let synced = writes.clone().filter_map(|write| write.synced).min()?;
    let saved = writes.filter(|write| write.synced == Some(synced));
    let lost: Vec<_> = saved.map(|write| undoing(evidence, write, restart)).collect::<Option<_>>()?;
    lost.into_iter().next()
}

/// Adds the loss of a write before the event `end`, if at most half of its copies are left. Returns whether that is so.
/// `server` has acknowledged the write at the end of its `events`.
pub(super) fn add_if_lost(
    chain: &mut Chain<'_>,
    events: &Range<EventNumber>,
    server: Option<NodeId>,
    end: EventNumber,
) -> bool {
    let evidence = chain.evidence;
    let (mut copies, mut losses) = (0, Vec::new());
    for node in 1..=evidence.servers {
        // If the server has synced a file, its other files do not hold the data.
        let mut writes = Vec::from_iter(evidence.disk_writes.by_node(node, events));
        let synced = Vec::from_iter(writes.iter().filter(|write| write.synced.is_some()).map(|write| write.file));
        writes.retain(|write| synced.is_empty() || synced.contains(&write.file));
        let Some(last) = writes.last() else { continue };
        copies += 1;
        // The copy is gone if one restart has undone all these writes.
        let mut restarts = evidence
            .restarts
            .iter()
            .filter(|one| one.node == node && (last.moment.number()..end).contains(&one.event_number()));
        let lost: Option<Vec<_>> =
            restarts.find_map(|restart| writes.iter().map(|write| undoing(evidence, write, restart)).collect());
        let Some(mut lost) = lost else { continue };
        // Another server may lose data that it has not synced: raftbox does not know whether it had acknowledged that.
        let has_promised = Some(node) == server || !synced.is_empty();
        let is_wrong =
            has_promised && !evidence.lying_disks.contains(&node) && lost.iter().all(|one| one.path == lost[0].path);
        losses.push((is_wrong, lost.swap_remove(0)));
    }
    if 2 * losses.len() < copies {
        return false;
    }
    // The account has room for one loss: a wrong step if there is one, and then that of the server that answered.
    let main = losses.iter().max_by_key(|(is_wrong, loss)| (*is_wrong, Some(loss.restart.node) == server));
    let Some((is_wrong, loss)) = main else { return false };
    let others = losses.iter().map(|(_, other)| other).filter(|other| other.restart.node != loss.restart.node);
    add(chain, loss, &Vec::from_iter(others), *is_wrong);
    true
}

/// Adds a restart at which a file has lost something, and the change that the crash has interrupted. `others` have lost the same data.
pub(super) fn add(chain: &mut Chain<'_>, loss: &Loss<'_>, others: &[&Loss<'_>], is_wrong: bool) {
    let Restart { node, event: (event, at), .. } = *loss.restart;
    chain.suspect = Some(node);
    let restart = Line::new(EventRef { event, at }, '▲', &format!("S{node} restarts; {} {}", loss.path, loss.words));
    chain.add_first(
        restart.with_clauses(others.iter().map(|other| format!("S{} loses its copy too", other.restart.node))),
    );
    for Loss { restart, change, .. } in others.iter().chain([&loss]) {
        let Some(change) = change else { continue };
        let (action, verb, data, unsaved) = match change.kind {
            ChangeKind::Write => (ActionKind::Write, "writes to", "write", "saves that"),
            ChangeKind::Truncate => (ActionKind::Truncate, "truncates", "new content", "saves the new content"),
            ChangeKind::Extend => (ActionKind::Truncate, "extends", "new size", "saves that"),
            ChangeKind::Create => (ActionKind::Create, "creates", "name", "of the folder saves that"),
            ChangeKind::Rename => (ActionKind::Rename, "renames a file to", "rename", "of the folder saves that"),
        };
        let stop = chain.stop_lines_before(restart.node, restart.event_number());
        let (from, to) =
            (change.moment.number(), Some(stop.first().map_or(restart.event_number(), Line::event_number)));
        chain.spans.push(Span { lane: Lane::Server(restart.node), phase: Phase::Unsaved(data.into()), from, to });
        if restart.node == node {
            chain.age_of_loss = stop.first().map(|stop| stop.at.saturating_sub(change.moment.at));
            let text = format!("S{node} {verb} {}, but no sync {unsaved}", change.path);
            let line = Line::new(change.moment, '·', &text).with_action(action);
            chain.add_first(if is_wrong { line.marked_as_violation(true) } else { line });
        }
    }
    chain.add(chain.stop_lines_before(node, loss.restart.event_number()));
}

/// Returns a remark if Linux would probably have saved a lost change of this age. raftbox never does so without a sync.
pub(super) fn remark_on_age(age: Micros) -> Option<String> {
    (age > WRITEBACK_AGE).then(|| {
        format!(
            "the lost change was {} old; Linux usually saves one within about {} s, so the crash must come sooner there",
            seconds(age),
            WRITEBACK_AGE / 1_000_000
        )
    })
}

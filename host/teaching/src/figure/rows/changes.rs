//! Marks what has changed in a server's row of a figure, compared with the row of an earlier state.
//!
//! A deleted log entry stays visible. It keeps its column if that is empty now, and otherwise moves to the note at the
//! end of the row. Here `(1 b)` is a stored entry of term 1, `~1 b~` a deleted one, and `*` marks a change:
//!
//! ```text
//! before   (1 a)  (1 b)   (1 c)
//! now      (1 a)  (2 x)
//! marked   (1 a)  (2 x)*  ~1 c~*   ~1 b~ deleted
//! ```

use crate::figure::model::{Column, Entry, EntryState, Marked, NO_VOTE, Row, Token};

/// The most replaced entries that a note shows one by one.
const REPLACED_MAX: usize = 2;

/// Marks the changes of a row. Both rows have these columns.
pub(super) fn mark_changes(row: &mut Row, before: Row, columns: &[Column]) {
    row.role.compare(&before.role);
    row.term.compare(&before.term);
    row.snapshot.compare(&before.snapshot);
    row.split.compare(&before.split);

    // A vote in a new term is new, even if it is for the same server.
    row.vote.compare(&before.vote);
    row.vote.new |= row.term.new && row.vote.is != NO_VOTE;

    for detail in &mut row.details {
        detail.new = is_new_detail(&detail.is, &before.details);
    }

    let replaced = mark_entries(row, before.cells, columns);
    row.note = describe_replaced(row, replaced, columns);
}

/// Whether a detail differs from all earlier ones. The remaining time of a timer or a lease does not count, because it
/// changes in each figure. So a text is compared only by its first token.
fn is_new_detail(detail: &[Token], before: &[Marked<Vec<Token>>]) -> bool {
    match &detail[0] {
        Token::Timer(_) => false,
        first @ Token::Text(_) => !before.iter().any(|old| old.is[0] == *first),
        _ => !before.iter().any(|old| old.is == detail),
    }
}

/// Marks the changed entries after the snapshot, and puts deleted ones into empty cells. Returns the deleted entries
/// whose cells have another entry now.
fn mark_entries(row: &mut Row, old_cells: Vec<Marked<Option<Entry>>>, columns: &[Column]) -> Vec<Token> {
    let snapshot_columns = row.snapshot.is.map_or(0, |snapshot| snapshot.columns);
    let mut replaced = Vec::new();
    for ((cell, old_cell), column) in row.cells.iter_mut().zip(old_cells).zip(columns).skip(snapshot_columns) {
        cell.compare(&old_cell);
        let Some(old) = old_cell.is else { continue };
        match &cell.is {
            None => cell.is = Some(Entry { state: EntryState::Deleted, ..old }),
            Some(new) if column.is_single() && is_other_entry(new, &old) => {
                replaced.push(Token::Entry(Entry { state: EntryState::Deleted, ..old }));
            }
            Some(_) => {}
        }
    }
    replaced
}

fn is_other_entry(new: &Entry, old: &Entry) -> bool {
    // An entry gets another label when it is folded into a grey block.
    let is_folded = new.state == EntryState::Folded || old.state == EntryState::Folded;
    new.term != old.term || (new.label != old.label && !is_folded)
}

/// Returns the note about replaced entries. If there are many, it only counts all deleted ones.
fn describe_replaced(row: &Row, mut replaced: Vec<Token>, columns: &[Column]) -> Vec<Token> {
    if replaced.is_empty() {
        return Vec::new();
    }
    if replaced.len() <= REPLACED_MAX {
        replaced.push(Token::Fault("deleted".into()));
        return replaced;
    }

    // A column of several indexes can hide deleted entries. The first one is exempt: it has the old, common entries.
    if !columns.iter().skip(1).all(|column| column.is_single()) {
        return vec![Token::Fault("entries deleted".into())];
    }
    let mut count = replaced.len();
    for (cell, column) in row.cells.iter().zip(columns) {
        if column.is_single() && cell.is.as_ref().is_some_and(|entry| entry.state == EntryState::Deleted) {
            count += 1;
        }
    }
    vec![Token::Fault(format!("{count} entries deleted"))]
}

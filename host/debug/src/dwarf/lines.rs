//! Reads the line tables of DWARF, from which the debugger learns the source line of each instruction.
//!
//! Each *unit*, the DWARF of one package, has such a table. A *row* gives the line of the instructions from its address
//! to the next row. A *sequence* has the rows of one function:
//!
//! ```text
//! address   line
//! 0x100     raft.go:10    the prologue, which sets up the frame
//! 0x108     raft.go:11
//! 0x120     log.go:52     an inlined call
//! 0x12c     raft.go:11
//! ```

use super::index::DROPPED;
use super::{Dwarf, EntryId, Unit};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A line of a source file, with the path that the compiler has recorded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Line {
    pub(crate) file: Arc<str>,
    /// It is 0 for code that belongs to no line.
    pub(crate) number: u32,
}

#[derive(Clone, Debug)]
pub(crate) struct Row {
    pub(crate) address: u64,
    pub(crate) line: Line,
    /// Whether the compiler recommends it for a breakpoint.
    pub(crate) is_statement: bool,
    /// Whether the function has its frame and its arguments in place from here on.
    pub(crate) ends_prologue: bool,
}

#[derive(Default)]
pub(super) struct LineTable {
    /// The paths of the files, by their numbers.
    files: BTreeMap<u64, Arc<str>>,
    /// The rows of each function, by the address of the first.
    sequences: BTreeMap<u64, Vec<Row>>,
}

impl LineTable {
    /// Reads the table up to its first error.
    pub(super) fn read(unit: Unit<'_>) -> Self {
        let mut table = Self::default();
        let Some(program) = unit.parsed.line_program.clone() else { return table };

        // The numbers begin at 0 or at 1, depending on the version.
        let header = program.header();
        for number in 0..=header.file_names().len() as u64 {
            let Some(file) = header.file(number) else { continue };
            let unit_folder = unit.parsed.comp_dir.and_then(|folder| folder.to_string().ok());
            let folder =
                file.directory(header).filter(|_| file.directory_index() != 0).and_then(|name| unit.text(name));
            table.files.insert(number, join(&[unit_folder, folder, unit.text(file.path_name())]).into());
        }

        let mut rows = program.rows();
        let mut sequence = Vec::<Row>::new();
        while let Ok(Some((_, row))) = rows.next_row() {
            if !row.end_sequence() {
                let line = table.line(row.file_index(), row.line().map_or(0, u64::from));
                let address = row.address();
                sequence.push(Row { address, line, is_statement: row.is_stmt(), ends_prologue: row.prologue_end() });
            } else if let Some(first) = sequence.first() {
                table.sequences.insert(first.address, std::mem::take(&mut sequence));
            }
        }
        table
    }

    pub(super) fn line(&self, file: u64, number: u64) -> Line {
        Line { file: self.files.get(&file).cloned().unwrap_or_default(), number: number.try_into().unwrap_or(0) }
    }
}

impl Dwarf {
    /// Returns the rows of each function with code. A build with only line tables has no entries for many of those.
    pub(crate) fn rows_of_all_functions(&self) -> impl Iterator<Item = &[Row]> {
        let tables = self.units.iter().filter_map(|lazy| self.unit(lazy)).map(Unit::lines);
        let sequences = tables.flat_map(|table| &table.sequences);
        sequences.filter(|(start, _)| ![0, DROPPED, DROPPED + 1].contains(start)).map(|(_, rows)| &rows[..])
    }

    /// Returns the rows of the function that begins at an address.
    pub(crate) fn rows(&self, function: EntryId, start: u64) -> &[Row] {
        let table = self.unit_of(function).map(Unit::lines);
        table.and_then(|table| table.sequences.range(start..).next()).map_or(&[], |(_, rows)| rows)
    }
}

/// Joins the parts of a path. An absolute part replaces those before it.
fn join(parts: &[Option<&str>]) -> String {
    let mut path = String::new();
    for part in parts.iter().flatten().filter(|part| !matches!(**part, "" | ".")) {
        let part = part.replace('\\', "/");
        let is_absolute = part.starts_with('/') || part.get(1..3) == Some(":/");
        path = if is_absolute || path.is_empty() { part } else { format!("{path}/{part}") };
    }
    path
}

//! Writes a figure, the picture of a cluster, as text: as sentences for a screen reader, and as a table for the
//! terminal.
//!
//! The methods called `words` and `sentences` make the first form, and the implementations of `Display` the second:
//!
//! ```text
//! S1: leader, term 2, voted for S1; entry 1 x=9 from term 2, committed.
//!
//!              term  vote   1
//! S1  leader*  2     S1    [2 x=9]
//! ```

use super::model::{Column, Entry, EntryState, Figure, Flag, Marked, NO_VOTE, Request, Row, Snapshot, Token};
use raftbox_explain::phrases::node_names;
use std::fmt;

impl Figure {
    /// The meaning of the symbols in the table.
    pub const LEGEND: &str = "An entry shows its term: (2) is stored, [2] known to be committed, {2} not on disk yet, ~2~ just deleted. \
                              ·1· stands for entries that do not matter here. * marks a change.";

    /// Returns the senders of the messages to a row.
    fn senders(&self, row: &Row) -> Option<String> {
        let incoming = self.arrows.iter().filter(|arrow| arrow.to == row.first_server());
        let senders = Vec::from_iter(incoming.map(|arrow| arrow.from));
        if senders.is_empty() { None } else { Some(node_names(&senders)) }
    }

    /// Describes the figure in sentences.
    pub(super) fn sentences(&self) -> String {
        let mut sentences = Vec::new();
        for Request { name, asks, answer, fate } in &self.requests {
            let fate = fate.is.as_ref().map(|fate| format!(", {}", fate.words())).unwrap_or_default();
            sentences.push(format!("{name}: {}, {}{fate}.", asks.is, answer.is.words()));
        }
        for row in &self.rows {
            sentences.push(self.row_sentence(row));
            if row.split.is {
                sentences.push("The network is split here.".into());
            }
        }
        if let Some(rpc) = &self.rpc {
            sentences.push(format!("The message is {rpc}."));
        }
        if self.healed {
            sentences.push("The network has healed.".into());
        }
        sentences.join(" ")
    }

    fn row_sentence(&self, row: &Row) -> String {
        let vote = if row.vote.is == NO_VOTE { "no vote".into() } else { format!("voted for {}", row.vote.is) };
        let mut clauses = vec![format!("{}: {}, term {}, {vote}", row.name(), row.role.is, row.term.is)];

        if let Some(snapshot) = row.snapshot.is {
            clauses.push(snapshot.to_string());
        }
        for (Column { first, last, .. }, cell) in self.columns.iter().zip(&row.cells) {
            match &cell.is {
                Some(_) if first < last => clauses.push(format!("entries {first} to {last}")),
                Some(entry) => clauses.push(format!("entry {first} {}", entry.words())),
                None => {}
            }
        }

        for detail in &row.details {
            clauses.push(join_words(&detail.is));
        }
        if let Some(senders) = self.senders(row) {
            clauses.push(format!("message from {senders}"));
        }
        if !row.note.is_empty() {
            clauses.push(join_words(&row.note));
        }
        format!("{}.", clauses.join("; "))
    }

    /// Returns the cells of a row in the table.
    fn table_cells(&self, row: &Row) -> Vec<String> {
        let flag = match row.flag {
            Some(Flag::Wrong) => " !",
            Some(Flag::Differs) => " ◆",
            None => "",
        };
        let mut cells = vec![row.name() + flag, row.role.to_string(), row.term.to_string(), row.vote.to_string()];

        let snapshot_columns = row.snapshot.is.map_or(0, |snapshot| snapshot.columns);
        for (column, cell) in row.cells.iter().enumerate() {
            cells.push(match &cell.is {
                _ if column < snapshot_columns => "▒▒▒".into(),
                Some(entry) => Marked { is: entry, new: cell.new }.to_string(),
                None => String::new(),
            });
        }

        // Everything after the log shares the last cell.
        let mut remarks = Vec::new();
        if let Some(snapshot) = row.snapshot.is {
            remarks.push(Marked { is: snapshot, new: row.snapshot.new }.to_string());
        }
        for detail in &row.details {
            remarks.push(Marked { is: join_symbols(&detail.is), new: detail.new }.to_string());
        }
        let senders = self.senders(row).map(|senders| format!("← {senders}: ")).unwrap_or_default();
        remarks.push(senders + &join_symbols(&row.note));
        cells.push(remarks.join("  "));
        cells
    }

    /// Writes the heading and the rows, with each column as wide as its widest cell.
    fn write_table(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut heading = Vec::from(["", "", "term", "vote"].map(str::to_owned));
        heading.extend(self.columns.iter().map(Column::to_string));
        let lines = Vec::from_iter(self.rows.iter().map(|row| self.table_cells(row)));

        let width = |column: usize| {
            let cells = lines.iter().chain([&heading]).filter_map(|line| line.get(column));
            cells.map(|cell| cell.chars().count()).max().unwrap_or(0)
        };
        let align = |line: &[String]| {
            let padded = line.iter().enumerate().map(|(column, cell)| format!("{cell:0$}", width(column)));
            Vec::from_iter(padded).join("  ")
        };

        writeln!(f, "{}", align(&heading).trim_end())?;
        for (line, row) in lines.iter().zip(&self.rows) {
            writeln!(f, "{}", align(line).trim_end())?;
            if row.split.is {
                writeln!(f, "╌╌╌ {} ╌╌╌", Marked { is: "network split", new: row.split.new })?;
            }
        }
        Ok(())
    }
}

impl Row {
    fn name(&self) -> String {
        let (first, last) = self.ids;
        if first == last { format!("S{first}") } else { format!("S{first}–S{last}") }
    }
}

impl Entry {
    fn words(&self) -> String {
        let state = match self.state {
            EntryState::Memory => ", not on disk",
            EntryState::Committed => ", committed",
            EntryState::Unsaved => ", committed, not on disk",
            EntryState::Deleted => ", deleted",
            EntryState::Stored | EntryState::Folded => "",
        };
        format!("{} from term {}{state}", self.label, self.term).trim_start().into()
    }
}

impl Token {
    fn words(&self) -> String {
        match self {
            Self::Good(text) if text.is_empty() => "accepted".into(),
            Self::Text(text) | Self::Good(text) | Self::Bad(text) | Self::Fault(text) => text.clone(),
            Self::Entry(entry) => entry.words(),
            Self::Members(voters, learners) if learners.is_empty() => format!("voters {}", node_names(voters)),
            Self::Members(voters, learners) => {
                format!("voters {}, learners {}", node_names(voters), node_names(learners))
            }
            Self::Timer(_) => String::new(),
        }
    }
}

fn join_words(tokens: &[Token]) -> String {
    Vec::from_iter(tokens.iter().map(Token::words)).join(" ").trim().into()
}

fn join_symbols(tokens: &[Token]) -> String {
    Vec::from_iter(tokens.iter().map(Token::to_string)).join(" ").trim().into()
}

impl fmt::Display for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Good(text) => f.write_str(format!("✓ {text}").trim_end()),
            Self::Bad(text) => write!(f, "✗ {text}"),
            Self::Entry(entry) => entry.fmt(f),
            Self::Members(voters, learners) => {
                let digits = |ids: &[u32]| String::from_iter(ids.iter().map(u32::to_string));
                write!(f, "voters {}", digits(voters))?;
                if learners.is_empty() { Ok(()) } else { write!(f, ", learners {}", digits(learners)) }
            }
            _ => f.write_str(&self.words()),
        }
    }
}

impl fmt::Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (open, close) = match self.state {
            EntryState::Memory => ("{", "}"),
            EntryState::Stored => ("(", ")"),
            EntryState::Committed => ("[", "]"),
            EntryState::Unsaved => ("[{", "}]"),
            EntryState::Deleted => ("~", "~"),
            EntryState::Folded => return write!(f, "·{}·", self.term),
        };
        write!(f, "{open}{}{close}", format!("{} {}", self.term, self.label).trim_end())
    }
}

impl fmt::Display for Snapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "snapshot up to {}, term {}", self.index, self.term)
    }
}

impl fmt::Display for Column {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { first, last, marked } = self;
        let mark = if *marked { '▾' } else { ' ' };
        if first == last { write!(f, "{mark}{first}") } else { write!(f, "{first}–{last}") }
    }
}

impl<T: fmt::Display> fmt::Display for Marked<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.is, if self.new { "*" } else { "" })
    }
}

impl fmt::Display for Figure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for Request { name, asks, answer, fate } in &self.requests {
            write!(f, "{name}: {asks} → {answer}")?;
            if let Some(token) = &fate.is {
                write!(f, "  {}", Marked { is: token, new: fate.new })?;
            }
            writeln!(f)?;
        }

        self.write_table(f)?;

        if let Some(rpc) = &self.rpc {
            writeln!(f, "← {rpc}")?;
        }
        if self.hidden > 0 {
            writeln!(f, "not shown: {} more", self.hidden)?;
        }
        if self.healed {
            writeln!(f, "network healed*")?;
        }
        Ok(())
    }
}

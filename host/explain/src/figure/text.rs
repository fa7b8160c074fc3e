//! A figure as text: a table for the terminal, and sentences for a screen reader.

use super::model::{Column, Entry, EntryState, Figure, Flag, Marked, NO_VOTE, Request, Row, Snapshot, Token};
use crate::phrases::node_names;
use std::fmt;

impl Figure {
    /// The meaning of the symbols in the table.
    pub const LEGEND: &str = "An entry shows its term: (2) is stored, [2] known to be committed, {2} not on disk yet, ~2~ just deleted. \
                              ·1· stands for entries that do not matter here. * marks a change.";

    /// Returns the senders of the messages to a row.
    fn senders(&self, row: &Row) -> Option<String> {
        let senders = Vec::from_iter(self.arrows.iter().filter(|arrow| arrow.to == row.ids.0).map(|arrow| arrow.from));
        (!senders.is_empty()).then(|| node_names(&senders))
    }

    /// Describes the figure in sentences.
    pub(super) fn sentences(&self) -> String {
        let mut all = Vec::from_iter(self.requests.iter().map(|request| {
            let fate = request.fate.is.iter().map(|fate| format!(", {}", fate.words()));
            format!("{}: {}, {}{}.", request.name, request.asks.is, request.answer.is.words(), String::from_iter(fate))
        }));
        for row in &self.rows {
            let vote = if row.vote.is == NO_VOTE { "no vote".into() } else { format!("voted for {}", row.vote.is) };
            let mut parts = vec![format!("{}: {}, term {}, {vote}", row.name(), row.role.is, row.term.is)];
            parts.extend(row.snapshot.is.map(|snapshot| snapshot.to_string()));
            for (Column { first, last, .. }, cell) in self.columns.iter().zip(&row.cells) {
                let Some(entry) = &cell.is else { continue };
                parts.push(if first < last {
                    format!("entries {first} to {last}")
                } else {
                    format!("entry {first} {}", entry.words())
                });
            }
            parts.extend(row.details.iter().map(|detail| words(&detail.is)));
            parts.extend(self.senders(row).map(|senders| format!("message from {senders}")));
            if !row.note.is_empty() {
                parts.push(words(&row.note));
            }
            all.push(format!("{}.{}", parts.join("; "), if row.split.is { " The network is split here." } else { "" }));
        }
        all.extend(self.rpc.as_ref().map(|rpc| format!("The message is {rpc}.")));
        if self.healed {
            all.push("The network has healed.".into());
        }
        all.join(" ")
    }

    fn cells(&self, row: &Row) -> Vec<String> {
        let flag = row.flag.map_or("", |flag| if flag == Flag::Wrong { " !" } else { " ◆" });
        let mut cells = vec![row.name() + flag, row.role.to_string(), row.term.to_string(), row.vote.to_string()];
        let covered = row.snapshot.is.map_or(0, |snapshot| snapshot.columns);
        cells.extend(row.cells.iter().enumerate().map(|(place, cell)| match &cell.is {
            _ if place < covered => "▒▒▒".into(),
            Some(entry) => Marked { is: entry, new: cell.new }.to_string(),
            None => String::new(),
        }));
        let snapshot = row.snapshot.is.map(|snapshot| Marked { is: snapshot, new: row.snapshot.new }.to_string());
        let details = row.details.iter().map(|detail| Marked { is: symbols(&detail.is), new: detail.new }.to_string());
        let senders = self.senders(row).map(|senders| format!("← {senders}: "));
        let note = senders.unwrap_or_default() + &symbols(&row.note);
        cells.push(Vec::from_iter(snapshot.into_iter().chain(details).chain([note])).join("  "));
        cells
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

fn words(tokens: &[Token]) -> String {
    Vec::from_iter(tokens.iter().map(Token::words)).join(" ").trim().into()
}

fn symbols(tokens: &[Token]) -> String {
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
            let fate = fate.is.iter().map(|is| format!("  {}", Marked { is, new: fate.new }));
            writeln!(f, "{name}: {asks} → {answer}{}", String::from_iter(fate))?;
        }
        let head =
            ["", "", "term", "vote"].map(str::to_owned).into_iter().chain(self.columns.iter().map(Column::to_string));
        let lines = Vec::from_iter([head.collect()].into_iter().chain(self.rows.iter().map(|row| self.cells(row))));
        let width =
            |column: usize| lines.iter().filter_map(|line: &Vec<String>| Some(line.get(column)?.chars().count())).max();
        for (line, row) in lines.iter().zip([None].into_iter().chain(self.rows.iter().map(Some))) {
            let padded = line.iter().enumerate().map(|(column, text)| format!("{text:0$}", width(column).unwrap_or(0)));
            writeln!(f, "{}", Vec::from_iter(padded).join("  ").trim_end())?;
            if let Some(split) = row.map(|row| &row.split).filter(|split| split.is) {
                writeln!(f, "╌╌╌ {} ╌╌╌", Marked { is: "network split", new: split.new })?;
            }
        }
        self.rpc.iter().try_for_each(|rpc| writeln!(f, "← {rpc}"))?;
        if self.hidden > 0 {
            writeln!(f, "not shown: {} more", self.hidden)?;
        }
        if self.healed { writeln!(f, "network healed*") } else { Ok(()) }
    }
}

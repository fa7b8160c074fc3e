//! A *reference* lists names with their descriptions, such as the keys of a table or the flags of a command.
//!
//! The generators of the manual return its rows, and only this file makes Markdown of them. That is a table if each
//! description is one short sentence, and otherwise a list:
//!
//! ```text
//! - **`name`** (default: `3`): The description. A long one goes on
//!   in indented lines.
//! ```

/// The most words in a cell of a table.
pub(crate) const CELL_WORDS_MAX: usize = 20;
const COLUMNS_MAX: usize = 120;

/// Words whose full stop ends no sentence.
const ABBREVIATIONS: [&str; 5] = ["e.g.", "i.e.", "vs.", "al.", "etc."];

pub(crate) struct Reference {
    titles: Vec<&'static str>,
    pub(crate) rows: Vec<Row>,
}

/// One name and its description, both in Markdown.
pub(crate) struct Row {
    pub(crate) name: String,
    /// The cells between the two, such as a default, each with the title of its column. A cell can be empty.
    details: Vec<(&'static str, String)>,
    pub(crate) description: String,
}

impl Row {
    /// Returns its details as " (default: `3`)", or "" if it has none.
    pub(crate) fn details_in_brackets(&self) -> String {
        let mut details = Vec::new();
        for (title, cell) in self.details.iter().filter(|(_, cell)| !cell.is_empty()) {
            details.push(format!("{title}: {cell}"));
        }
        if details.is_empty() { String::new() } else { format!(" ({})", details.join("; ")) }
    }
}

impl Reference {
    /// The first cell of a row is its name, and the last one is its description.
    pub(crate) fn new<const N: usize>(titles: [&'static str; N], cells: impl IntoIterator<Item = [String; N]>) -> Self {
        let mut rows = Vec::new();
        for cells in cells {
            assert!(!cells[N - 1].is_empty(), "{} needs a doc comment", cells[0]);
            let details = Vec::from_iter((1..N - 1).map(|column| (titles[column], cells[column].clone())));
            rows.push(Row { name: cells[0].clone(), details, description: cells[N - 1].clone() });
        }
        assert!(!rows.is_empty(), "a reference of {titles:?} has no rows");
        Self { titles: titles.into(), rows }
    }

    pub(crate) fn markdown(&self) -> String {
        if self.rows.iter().all(|row| fits_a_cell(&row.description)) { self.table() } else { self.list() }
    }

    /// Returns it as a table, without the columns that are empty.
    fn table(&self) -> String {
        let mut lines = vec![self.titles.clone()];
        for row in &self.rows {
            let details = row.details.iter().map(|(_, cell)| cell.as_str());
            lines.push([&*row.name].into_iter().chain(details).chain([&*row.description]).collect());
        }
        let is_used = |column: &usize| lines[1..].iter().any(|cells| !cells[*column].is_empty());
        let columns = Vec::from_iter((0..self.titles.len()).filter(is_used));

        let mut table = String::new();
        for (index, cells) in lines.iter().enumerate() {
            let cells = Vec::from_iter(columns.iter().map(|column| cells[*column].replace('|', "\\|")));
            table += &format!("| {} |\n", cells.join(" | ")).replace("|  |", "| |");
            if index == 0 {
                table += &format!("{}|\n", "|---".repeat(columns.len()));
            }
        }
        table
    }

    pub(crate) fn list(&self) -> String {
        let mut list = String::new();
        for row in &self.rows {
            let full_stop = if ends_a_sentence(&row.description) { "" } else { "." };
            let entry = format!("- **{}**{}: {}{full_stop}", row.name, row.details_in_brackets(), row.description);
            list += &wrapped(&entry, "  ");
        }
        list
    }
}

/// Splits Markdown at its spaces, except for those in a code span.
fn words(text: &str) -> Vec<&str> {
    let mut is_code = false;
    let is_gap = |letter| {
        is_code ^= letter == '`';
        letter == ' ' && !is_code
    };
    text.split(is_gap).filter(|word| !word.is_empty()).collect()
}

fn ends_a_sentence(text: &str) -> bool {
    text.trim_end_matches([')', '*', '"']).ends_with(['.', '?', '!'])
}

/// Whether a text is at most one short sentence.
pub(crate) fn fits_a_cell(text: &str) -> bool {
    let words = words(text);
    let Some((_, inner_words)) = words.split_last() else { return true };

    // A quoted question, such as a title, can stand inside a sentence.
    let is_end = |word: &&str| {
        ends_a_sentence(word) && !word.ends_with("?\"") && !word.ends_with("...") && !ABBREVIATIONS.contains(word)
    };
    words.len() <= CELL_WORDS_MAX && !inner_words.iter().any(is_end)
}

/// Breaks a paragraph into lines. Each line but the first begins with `indentation`.
pub(crate) fn wrapped(text: &str, indentation: &str) -> String {
    // At the start of a line, a word such as "-" or "3." would begin a list. So it stays with the word before it.
    let mut pieces = Vec::<String>::new();
    for word in words(text) {
        let is_number = word.strip_suffix(['.', ')']).is_some_and(|digits| digits.parse::<u64>().is_ok());
        let is_markup = is_number || ["-", "+", "*"].contains(&word) || word.starts_with(['#', '>', '<', '|']);
        match pieces.last_mut() {
            Some(piece) if is_markup => piece.extend([" ", word]),
            _ => pieces.push(word.into()),
        }
    }

    let mut lines = Vec::<String>::new();
    for piece in pieces {
        match lines.last_mut() {
            Some(line) if line.chars().count() + piece.chars().count() < COLUMNS_MAX => line.extend([" ", &piece]),
            Some(_) => lines.push(format!("{indentation}{piece}")),
            None => lines.push(piece),
        }
    }
    lines.join("\n") + "\n"
}

#[test]
fn one_long_description_turns_a_table_into_a_list() {
    let markdown = |description: &str| {
        let rows = [["`a`", "`3`", "One."], ["`b`", "", description]];
        Reference::new(["key", "default", "meaning"], rows.map(|row| row.map(String::from))).markdown()
    };
    assert_eq!(
        markdown("Two."),
        "| key | default | meaning |\n|---|---|---|\n| `a` | `3` | One. |\n| `b` | | Two. |\n"
    );
    assert_eq!(markdown("Two. Three"), "- **`a`** (default: `3`): One.\n- **`b`**: Two. Three.\n");
}

#[test]
fn a_line_breaks_neither_in_a_code_span_nor_before_the_mark_of_a_list() {
    let start = "a".repeat(COLUMNS_MAX - 4);
    assert_eq!(wrapped(&format!("{start} bcd e"), "  "), format!("{start} bcd\n  e\n"));
    assert_eq!(wrapped(&format!("{start} `b c`"), "  "), format!("{start}\n  `b c`\n"));
    assert_eq!(wrapped(&format!("{start} is 1. b"), "  "), format!("{start}\n  is 1. b\n"));
}

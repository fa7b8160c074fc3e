//! Reads the examples in a page of the manual.

/// Returns the language and the text of each block of code. A block in a list loses its indentation.
#[must_use]
pub fn blocks(page: &str) -> Vec<(&str, String)> {
    let (mut blocks, mut lines) = (Vec::new(), page.lines());
    while let Some(line) = lines.next() {
        let Some(language) = line.trim_start().strip_prefix("```") else { continue };
        let indentation = line.len() - line.trim_start().len();
        let text = lines.by_ref().take_while(|line| line.trim_start() != "```");
        blocks.push((language, text.flat_map(|line| [line.get(indentation..).unwrap_or_default(), "\n"]).collect()));
    }
    blocks
}

/// Returns the text of each block of TOML.
#[must_use]
pub fn toml_blocks(page: &str) -> Vec<String> {
    blocks(page).into_iter().filter_map(|(language, text)| (language == "toml").then_some(text)).collect()
}

/// Returns the first block that contains a text.
///
/// # Panics
/// If there is none.
#[must_use]
pub fn block_with(page: &str, part: &str) -> String {
    let found = blocks(page).into_iter().map(|(_, text)| text).find(|text| text.contains(part));
    found.unwrap_or_else(|| panic!("no block of the page contains {part:?}"))
}

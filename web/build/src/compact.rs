//! Removes the text that a browser does not need from scripts and style sheets.

/// Removes the lines of a script or a style sheet that hold only a comment.
///
/// It also removes indentation, empty lines and JSDoc casts, except inside a JavaScript template literal.
pub(crate) fn without_comments(script: &str) -> String {
    let mut compact = String::new();
    let mut in_block_comment = false;
    let mut in_template = false;

    for line in script.lines() {
        let text = line.trim();
        if text.starts_with("/*") {
            in_block_comment = true;
        }

        let is_spacing = text.is_empty() && !in_template;
        if !in_block_comment && !is_spacing && !text.starts_with("//") {
            if in_template {
                compact += line;
            } else {
                compact += &without_casts(line.trim_start());
            }
            compact.push('\n');

            // An odd number of backticks opens or closes a template.
            if line.matches('`').count() % 2 == 1 {
                in_template = !in_template;
            }
        }

        if text.ends_with("*/") {
            in_block_comment = false;
        }
    }
    compact
}

/// Removes each comment such as `/** @type {number} */ ` from a line.
fn without_casts(line: &str) -> String {
    let mut bare = String::new();
    let mut rest = line;
    while let Some((before, cast)) = rest.split_once("/** @type {")
        && let Some((_, after)) = cast.split_once("} */ ")
    {
        bare += before;
        rest = after;
    }
    bare + rest
}

/// Returns a style sheet without comments, and without the spaces around its punctuation. Its strings stay as they are.
pub(crate) fn style_sheet(style: &str) -> String {
    const REPLACEMENTS: [(&str, &str); 9] = [
        ("\n", " "),
        (" {", "{"),
        ("{ ", "{"),
        (" }", "}"),
        ("} ", "}"),
        ("; ", ";"),
        (";}", "}"),
        (": ", ":"),
        (", ", ","),
    ];

    let mut pieces = Vec::from_iter(without_comments(style).split('"').map(str::to_owned));
    // Every second piece is a string.
    for piece in pieces.iter_mut().step_by(2) {
        for (long, short) in REPLACEMENTS {
            *piece = piece.replace(long, short);
        }
    }
    pieces.join("\"")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scripts_are_sent_without_comments() {
        let script = "// What it does.\n\n/**\n * A number.\n * @type {number}\n */\nconst a = 1; // one\n  /** Two. */\n  \
                      const b = (/** @type {number} */ c) => `//${c}\n d`;\n";
        assert_eq!(without_comments(script), "const a = 1; // one\nconst b = (c) => `//${c}\n d`;\n");
    }

    #[test]
    fn a_style_sheet_keeps_its_strings_and_the_spaces_that_matter() {
        let style = "/* A note. */\nnav :is(a, b)::after {\n  content: \"x: y; \"; margin: 0 calc(1px + 2em);\n}\n";
        assert_eq!(style_sheet(style), "nav :is(a,b)::after{content:\"x: y; \";margin:0 calc(1px + 2em)}");
    }
}

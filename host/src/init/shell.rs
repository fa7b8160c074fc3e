//! Reads the parts of the shell's language that compose files and Dockerfiles use, for `raftbox init`. It runs nothing.
//!
//! ```text
//! expand     --id=$ID --port=${PORT:-80} $PEER       with ID=1:   --id=1 --port=80 ${PEER}
//! commands   sleep 2 && kv -a 2>&1 | tee log         gives        [sleep, 2], [kv, -a]
//! ```

/// Defaults nest at most this deep, as in `${A:-${B:-1}}`.
const NESTING_MAX: usize = 8;
/// A text has at most this many bytes after its expansion. Variables that repeat each other could double it in each
/// line.
const EXPANDED_BYTES_MAX: usize = 1 << 16;

/// Returns the value of a variable, if it is known.
pub(super) type Lookup<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Replaces `$NAME`, `${NAME}` and `${NAME:-default}`, and `$$` by `$`.
///
/// A variable without a value or a default stays as `${NAME}`, where [`unknown_variables`] finds it.
pub(super) fn expand(text: &str, lookup: Lookup<'_>) -> String {
    expand_nested(text, lookup, NESTING_MAX)
}

fn expand_nested(text: &str, lookup: Lookup<'_>, depth_left: usize) -> String {
    let mut expanded = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once('$') {
        expanded += before;
        let Some(Variable { name, operation, following }) = split_variable(after) else {
            expanded.push('$');
            rest = after.strip_prefix('$').unwrap_or(after);
            continue;
        };
        rest = following;

        // With a colon, an empty value counts as none.
        let value = lookup(name).filter(|value| !(value.is_empty() && operation.starts_with(':')));
        let value = value.filter(|value| expanded.len() + value.len() <= EXPANDED_BYTES_MAX);

        // The operators `-` and `=` give a default, `+` replaces a value that is set, and `?` demands one.
        let operation = operation.strip_prefix(':').unwrap_or(operation);
        let operator = operation.chars().next();
        expanded += &match (value, operator) {
            (Some(value), None | Some('-' | '=' | '?')) => value,
            (None, Some('-' | '=')) | (Some(_), Some('+')) if depth_left > 0 => {
                expand_nested(&operation[1..], lookup, depth_left - 1)
            }
            (None, Some('+')) => String::new(),
            _ => format!("${{{name}}}"),
        };
    }
    expanded + rest
}

/// The text after a `$`. In `${PORT:-80}/tcp`, the three parts are `PORT`, `:-80` and `/tcp`.
struct Variable<'a> {
    name: &'a str,
    operation: &'a str,
    following: &'a str,
}

/// Splits the text after a `$`. Returns `None` if no variable begins there.
fn split_variable(text: &str) -> Option<Variable<'_>> {
    let (content, following) = match text.strip_prefix('{') {
        Some(inner) => {
            let end = find_closing_brace(inner)?;
            (&inner[..end], &inner[end + 1..])
        }
        None => text.split_at(name_length(text)),
    };

    let (name, operation) = content.split_at(name_length(content));
    if name.is_empty() { None } else { Some(Variable { name, operation, following }) }
}

/// Returns the length of the variable's name with which a text begins.
fn name_length(text: &str) -> usize {
    text.find(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_').unwrap_or(text.len())
}

/// Returns the offset of the `}` that matches a `{` just before the text.
fn find_closing_brace(text: &str) -> Option<usize> {
    let mut open_braces = 1;
    for (offset, letter) in text.char_indices() {
        match letter {
            '{' => open_braces += 1,
            '}' if open_braces == 1 => return Some(offset),
            '}' => open_braces -= 1,
            _ => {}
        }
    }
    None
}

/// Returns the variables that [`expand`] has left in a text.
pub(super) fn unknown_variables(text: &str) -> impl Iterator<Item = &str> {
    text.split("${").skip(1).filter_map(|rest| Some(rest.split_once('}')?.0))
}

/// Splits a script into its commands, and each command into its words. It leaves out redirections, and the
/// commands that read from a pipe.
///
/// Returns `None` if a quotation mark has no partner.
pub(super) fn commands(script: &str) -> Option<Vec<Vec<String>>> {
    // A comment ends with its line, so the separator must begin the next one.
    let script = script.replace("\r\n", "\n").replace("\\\n", " ").replace('\n', "\n ; ");

    let mut commands = vec![Vec::new()];
    // This holds from a redirection or a pipe to the end of the command.
    let mut skips_words = false;
    for word in shlex::split(&script)? {
        let is_pipe = word == "|";
        let ends_command = word.ends_with(';') || matches!(&*word, "&&" | "||" | "|" | "&");
        let word = if ends_command { word.trim_end_matches([';', '&', '|']) } else { &word };
        skips_words |= word.trim_start_matches(['1', '2', '&']).starts_with(['<', '>']);
        let is_separator = ends_command && word.is_empty();
        if !skips_words && !is_separator {
            commands.last_mut()?.push(word.to_owned());
        }
        if ends_command {
            commands.push(Vec::new());
            skips_words = is_pipe;
        }
    }
    commands.retain(|command| !command.is_empty());
    Some(commands)
}

/// Returns the name and the value of a word such as `PORT=80`.
pub(super) fn assignment(word: &str) -> Option<(&str, &str)> {
    let is_name =
        |name: &str| !name.is_empty() && name.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_');
    word.split_once('=').filter(|(name, _)| is_name(name))
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_event::draw::{Concern, Draw};

    fn lookup(name: &str) -> Option<String> {
        [("A", "1"), ("EMPTY", "")].iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).to_owned())
    }

    #[test]
    fn variables_get_their_values_or_defaults() {
        for (text, expanded) in [
            ("$A-${A}.$$A", "1-1.$A"),
            ("${B:-${C-x}y} ${A:-2} ${EMPTY:-3} ${EMPTY-4}.", "xy 1 3 ."),
            ("${A:+on}${B:+off}", "on"),
            ("$B ${B:?needed} ${A%%x}", "${B} ${B} ${A}"),
            ("$(hostname) 5$ ${", "$(hostname) 5$ ${"),
        ] {
            assert_eq!(expand(text, &lookup), expanded);
        }
        assert_eq!(Vec::from_iter(unknown_variables("a${B}c${D}")), ["B", "D"]);
    }

    #[test]
    fn a_script_has_commands_with_words() {
        let script = "sleep 2; mkdir -p /data && \\\n exec ./kv --name 'a b' '' > log 2>&1 # done\necho x";
        let expected =
            [&["sleep", "2"][..], &["mkdir", "-p", "/data"], &["exec", "./kv", "--name", "a b", ""], &["echo", "x"]];
        assert_eq!(commands(script).unwrap(), expected);
        assert_eq!(commands("kv -a 2>&1 | tee log").unwrap(), [["kv", "-a"]]);
        assert_eq!(commands("echo 'a"), None);
    }

    #[test]
    fn no_text_makes_either_panic() {
        let parts = ["$", "{", "}", "A", "B", ":", "-", "+", "é", "'", ";", " ", "\\", "\n", ">"];
        let mut draw = Draw::new(1, Concern::Swarm, [0; 3]);
        for _ in 0..5_000 {
            let text =
                String::from_iter((0..12).map(|_| parts[usize::try_from(draw.below(parts.len() as u64)).unwrap()]));
            let expanded = expand(&text, &lookup);
            assert!(text.contains('$') || expanded == text);
            assert!(commands(&text).into_iter().flatten().all(|command| !command.is_empty()));
        }
    }
}

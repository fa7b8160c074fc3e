//! Generates the Markdown tables of docs/reference/commands.md from the command's clap definitions. `generated.rs`
//! inserts them.

use crate::docs::read;
use crate::generated::{BEGIN, table};
use crate::source::members;
use raftbox::cli::definitions;
use std::collections::BTreeMap;

/// The words that the page defines for several commands, the largest group first.
const GROUPS: [(&str, &[&str]); 2] = [
    ("searches", &["hunt", "cluster", "test", "go test", "cargo test"]),
    ("tests", &["test", "go test", "cargo test"]),
];

/// Turns help text into Markdown: `see --seed [default: 1]` gets backticks around the flag, and ends in `. Default: 1`.
fn markdown(help: Option<&impl ToString>) -> String {
    let help = help.map(ToString::to_string).unwrap_or_default();
    let word = |word: &str| match word.trim_end_matches([',', ';', '.']) {
        flag if flag.starts_with("--") && !flag.contains('`') => word.replace(flag, &format!("`{flag}`")),
        _ => word.to_owned(),
    };
    let text = Vec::from_iter(help.split(' ').map(word)).join(" ");
    match text.split_once(" [default: ") {
        Some((text, default)) => format!("{text}. Default: {}", default.trim_end_matches(']')),
        None => text,
    }
}

/// Returns the table of the commands, with their arguments.
pub(crate) fn commands() -> String {
    let mut rows = Vec::new();
    for command in definitions() {
        let mut arguments = Vec::new();
        for argument in command.get_positionals() {
            let default =
                argument.get_default_values().first().map(|value| format!(". Default: `{}`", value.display()));
            let name = &argument.get_value_names().unwrap()[0];
            let help = markdown(argument.get_help());
            arguments.push(format!("`{name}`: {help}{}", default.unwrap_or_default()));
        }
        rows.push([format!("`{}`", command.get_name()), arguments.join(". "), markdown(command.get_about())]);
    }
    table(["command", "arguments", "purpose"], rows)
}

/// Returns the table of the flags below a heading of the help. Without a heading, it has all flags that no other table
/// has.
pub(crate) fn flags(heading: &str) -> String {
    let page = read("docs/reference/commands.md");

    // Commands share a row if their flag has the same usage and the same help.
    let mut commands_by_flag = BTreeMap::<(String, String), Vec<String>>::new();
    for command in definitions() {
        for flag in command.get_arguments().filter(|flag| !flag.is_hide_set()) {
            let Some(name) = flag.get_long() else { continue };
            let own_table = flag.get_help_heading().filter(|own| page.contains(&format!("{BEGIN}flags {own} -->")));
            if own_table.unwrap_or_default() != heading {
                continue;
            }

            let mut usage = format!("--{name}");
            let mut help = markdown(flag.get_help());
            if flag.get_action().takes_values() {
                let values = Vec::from_iter(flag.get_possible_values().iter().map(|one| one.get_name().to_owned()));
                let value =
                    if values.is_empty() { flag.get_value_names().unwrap()[0].to_string() } else { values.join("|") };
                usage += &format!(" {value}");
                help.extend(flag.get_default_values().iter().map(|value| format!(". Default: `{}`", value.display())));
            }
            commands_by_flag.entry((format!("`{usage}`"), help)).or_default().push(command.get_name().into());
        }
    }
    let rows = commands_by_flag.into_iter().map(|((usage, help), commands)| [usage, grouped(commands), help]);
    table(["flag", "commands", "effect"], rows)
}

/// Lists commands, with the name of a group in place of its members.
fn grouped(mut commands: Vec<String>) -> String {
    let group =
        GROUPS.iter().find(|(_, members)| members.iter().all(|member| commands.iter().any(|one| one == member)));
    if let Some((_, members)) = group {
        commands.retain(|command| !members.contains(&command.as_str()));
    }
    let names = commands.iter().map(|command| format!("`{command}`"));
    Vec::from_iter(group.map(|(name, _)| (*name).to_owned()).into_iter().chain(names)).join(", ")
}

/// Returns the table of the exit codes at the end of the help.
pub(crate) fn exit_codes() -> String {
    let help =
        definitions().iter().find(|command| command.get_name() == "run").unwrap().get_after_help().unwrap().to_string();

    let mut rows: Vec<[String; 2]> = Vec::new();
    for line in help.split_once("Exit codes:\n").unwrap().1.lines().map(str::trim) {
        match line.split_once("  ") {
            Some((code, meaning)) => rows.push([code.into(), meaning.into()]),
            // A long meaning goes on in the next line.
            None => rows.last_mut().unwrap()[1].extend([" ", line]),
        }
    }
    table(["code", "meaning"], rows)
}

/// Returns the table of the lines that a search prints beside its summary.
pub(crate) fn lines() -> String {
    let rows = members(&read("host/src/cli/output/json.rs"), "enum Line {").into_iter().map(|line| {
        // `names` is flattened, and the comment of its variant lists its fields.
        let keys = line.code.split_whitespace().filter_map(|word| word.strip_suffix(':')).filter(|key| *key != "names");
        [Vec::from_iter(keys.map(|key| format!("`{key}`"))).join(", "), line.doc]
    });
    table(["fields", "printed when"], rows)
}

//! Generates the reference of each command from its clap definition. `generated.rs` inserts it into the command's page.
//!
//! The part `command NAME` has the usage, the arguments and the flags of one command. The part `commands A, B` is a
//! table with links to those pages, for the overview.

use crate::docs::read;
use crate::generated::page_with;
use crate::reference::{Reference, wrapped};
use crate::source::members;
use clap::{Arg, Command};
use raftbox::cli::definitions;

const OVERVIEW: &str = "docs/reference/commands.md";

fn definition(name: &str) -> Command {
    let found = definitions().into_iter().find(|command| command.get_name() == name);
    found.unwrap_or_else(|| panic!("there is no command \"{name}\""))
}

/// Returns the path of a command's page, from the folder of the overview.
fn page_of(name: &str) -> String {
    format!("commands/{}.md", name.replace(' ', "-"))
}

/// Turns help text into Markdown. Flags such as `--seed` and placeholders such as `{shard}` get backticks.
fn markdown(help: Option<&impl ToString>) -> String {
    let help = help.map(ToString::to_string).unwrap_or_default();
    let mut is_code = false;
    let mut words = Vec::new();
    for word in help.split(' ') {
        let bare = word.trim_end_matches([',', ';', '.', ']']);
        let needs_backticks = !is_code && !bare.contains('`') && (bare.starts_with("--") || bare.starts_with('{'));
        words.push(if needs_backticks { word.replace(bare, &format!("`{bare}`")) } else { word.to_owned() });
        is_code ^= word.matches('`').count() % 2 == 1;
    }
    words.join(" ")
}

/// Returns the part `commands A, B`.
pub(crate) fn commands(names: &str) -> Reference {
    let row = |name| [format!("[`raftbox {name}`]({})", page_of(name)), markdown(definition(name).get_about())];
    Reference::new(["command", "purpose"], names.split(", ").map(row))
}

/// Returns the part `command NAME`.
pub(crate) fn command(name: &str) -> String {
    let command = definition(name);
    let mut text = format!("## Usage\n\n{}", usage(&command, name));
    for (heading, list) in groups(&command) {
        text += &format!("\n### {heading}\n\n{list}");
    }

    for inner in command.get_subcommands() {
        let name = format!("{name} {}", inner.get_name());
        let about = wrapped(&format!("{}.", markdown(inner.get_about())), "");
        text += &format!("\n## raftbox {name}\n\n{about}\n{}", usage(inner, &name));
        let entries = String::from_iter(groups(inner).into_iter().map(|(_, list)| list));
        if !entries.is_empty() {
            text += &format!("\n{entries}");
        }
    }
    text
}

fn usage(command: &Command, name: &str) -> String {
    let usage = command.clone().bin_name(format!("raftbox {name}")).render_usage().to_string();
    format!("```text\n{}\n```\n", usage.trim_start_matches("Usage: "))
}

/// Returns the arguments and the flags of a command as lists, under the headings of its help.
fn groups(command: &Command) -> Vec<(&str, String)> {
    let mut groups = vec![("Arguments", Vec::new()), ("Options", Vec::new())];
    for argument in command.get_arguments().filter(|argument| !argument.is_hide_set()) {
        let heading =
            argument.get_help_heading().unwrap_or(if argument.is_positional() { "Arguments" } else { "Options" });
        match groups.iter_mut().find(|(other, _)| *other == heading) {
            Some((_, rows)) => rows.push(row(argument)),
            None => groups.push((heading, vec![row(argument)])),
        }
    }
    groups.retain(|(_, rows)| !rows.is_empty());

    // Some groups would fit a table, but all groups of a page should look the same.
    let list = |rows| Reference::new(["flag", "values", "default", "effect"], rows).list();
    groups.into_iter().map(|(heading, rows)| (heading, list(rows))).collect()
}

/// Returns the form of an argument or a flag, its possible values, its default, and its help.
fn row(argument: &Arg) -> [String; 4] {
    let help = markdown(argument.get_help());
    let (help, default) = help.split_once(" [default: ").unwrap_or((&help, ""));
    let mut default = default.trim_end_matches(']').to_owned();
    let mut values = Vec::new();
    if argument.get_action().takes_values() {
        values.extend(argument.get_possible_values().iter().map(|value| format!("`{}`", value.get_name())));
        if let Some(value) = argument.get_default_values().first()
            && !argument.is_hide_default_value_set()
        {
            default = format!("`{}`", value.display());
        }
    }
    [form(argument), values.join(", "), default, help.into()]
}

/// Returns an argument or a flag as a user writes it, such as "`--jobs N`" or "`--quiet`, `-q`".
fn form(argument: &Arg) -> String {
    let value = argument.get_value_names().map(|names| names[0].as_str()).unwrap_or_default();
    let Some(name) = argument.get_long() else { return format!("`{value}`") };

    let long = if !argument.get_action().takes_values() {
        format!("`--{name}`")
    } else if argument.is_require_equals_set() {
        format!("`--{name}[={value}]`")
    } else {
        format!("`--{name} {value}`")
    };
    match argument.get_short() {
        Some(short) => format!("{long}, `-{short}`"),
        None => long,
    }
}

/// Returns the exit codes at the end of the help.
pub(crate) fn exit_codes() -> Reference {
    let help = definition("run").get_after_help().unwrap().to_string();

    let mut rows: Vec<[String; 2]> = Vec::new();
    for line in help.split_once("Exit codes:\n").unwrap().1.lines().map(str::trim) {
        match line.split_once("  ") {
            Some((code, meaning)) => rows.push([code.into(), meaning[..1].to_uppercase() + &meaning[1..]]),
            // A long meaning goes on in the next line.
            None => rows.last_mut().unwrap()[1].extend([" ", line]),
        }
    }
    Reference::new(["code", "meaning"], rows)
}

/// Returns the lines that a search prints beside its summary.
pub(crate) fn lines() -> Reference {
    let rows = members(&read("host/src/cli/output/json.rs"), "enum Line {").into_iter().map(|line| {
        // `names` is flattened, and the comment of its variant lists its fields.
        let keys = line.code.split_whitespace().filter_map(|word| word.strip_suffix(':')).filter(|key| *key != "names");
        [Vec::from_iter(keys.map(|key| format!("`{key}`"))).join(", "), line.doc]
    });
    Reference::new(["fields", "printed when"], rows)
}

#[test]
fn each_command_has_its_page_and_a_link_in_the_overview() {
    let overview = read(OVERVIEW);
    for command in definitions() {
        let name = command.get_name();
        let page = page_of(name);
        assert_eq!(page_with(&format!("command {name}")), format!("docs/reference/{page}"));
        assert!(overview.contains(&format!("]({page})")), "{OVERVIEW} lacks a link to {page}");
    }
}

#[test]
#[should_panic(expected = "no page of the manual has the line <!-- generated: command fly -->")]
fn a_command_without_a_page_is_reported() {
    page_with("command fly");
}

#[test]
fn the_page_of_a_command_has_each_flag_of_its_help() {
    for definition in definitions() {
        let name = definition.get_name();
        let words = Vec::from_iter(name.split(' ').chain(["--help"]));
        let (help, _) = raftbox_test_support::command::command(&words);
        let text = command(name);

        // `test` prints the flags for the project in the current folder. The overview has the two flags of all commands.
        let lines = help.lines().filter(|line| name != "test" && line.starts_with("      --"));
        for flag in lines.filter_map(|line| line.trim_start().split([' ', '[']).next()) {
            assert!(["--verbose", "--help"].contains(&flag) || text.contains(&format!("- **`{flag}")), "{name} {flag}");
        }
    }
}

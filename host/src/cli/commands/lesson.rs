//! `lesson`: explains a Raft situation with a real run, or lists the lessons.
//!
//! A lesson follows its run in *beats*: each one has a sentence and a figure of the cluster. Some lessons need the
//! *broken nodes*, which are copies of the built-in node with one deliberate bug. The module `homework` implements
//! `--check`.

mod homework;

use crate::Error;
use crate::checked_lesson::Checked;
use crate::cli::arguments::lesson::Args;
use crate::cli::exit_code;
use crate::cli::output::lesson::{self, LessonPrinter};
use crate::environment::Environment;
use crate::paths::is_scenario_file;
use crate::site::html::HtmlWriter;
use raftbox_scenario::mistake::nearest;
use raftbox_scenario::teaching::Lesson;
use raftbox_tools::error::wrong;
use std::io::{self, BufRead, IsTerminal as _, Write};

/// Runs the command, and returns its exit code.
pub(crate) fn run(args: &Args, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    if !args.check.is_empty() {
        return homework::check(&args.check, args.name.as_deref(), args.format, environment, out);
    }
    let Some(name) = &args.name else {
        lesson::print_contents(environment, out)?;
        return Ok(exit_code::SUCCESS);
    };

    let is_lesson = is_scenario_file(name) || Lesson::built_in(name).is_ok();
    match &args.html {
        Some(_) if !is_lesson => Err(wrong(format!("there is no lesson {name:?}; `raftbox lesson` lists them"))),
        None if !is_lesson => list_topic(name, out),
        Some(file) => {
            let checked = Checked::read(name, environment)?;
            HtmlWriter::prepare(file, environment)?.write_lesson(&checked)?;
            writeln!(out, "saved the lesson in {}", file.display())?;
            Ok(exit_code::SUCCESS)
        }
        None => {
            let stdin = io::stdin();
            let is_terminal = environment.width.is_some() && stdin.is_terminal();
            let mut input = stdin.lock();
            teach(name, environment, if is_terminal { Some(&mut input) } else { None }, out)
        }
    }
}

/// Runs a lesson, and prints it. With an `input`, it waits for the student's guess at each question.
fn teach<'a>(
    name: &'a str,
    environment: &'a Environment,
    input: Option<&'a mut dyn BufRead>,
    out: &'a mut dyn Write,
) -> Result<u8, Error> {
    // A lesson that lacks the broken nodes is printed as far as possible, and its error comes last.
    let mut checked = Checked::read_partly(name, environment)?;
    let lacks_beats = checked.beats.sides.iter().flatten().any(Option::is_none);
    let deferred_error = checked.missing.take().filter(|_| lacks_beats);

    let mut printer = LessonPrinter { width: environment.width, input, out };
    printer.print(name, &checked)?;

    // The author of a lesson should know if its own scenario fails.
    let failures = match checked.run_of(&checked.lesson.scenario) {
        Some(run) => run.failures(environment)?,
        None => Vec::new(),
    };
    printer.print_failures(&failures)?;

    match deferred_error {
        Some(error) => Err(error),
        None if failures.is_empty() => Ok(exit_code::SUCCESS),
        None => Ok(exit_code::FAILURE),
    }
}

/// Lists the lessons whose keywords, further reading or title have a word.
fn list_topic(word: &str, out: &mut dyn Write) -> Result<u8, Error> {
    let lessons = Vec::from_iter(Lesson::all());
    let wanted = searchable(word);

    let mut has_match = false;
    for (name, Lesson { about, .. }) in &lessons {
        let mut texts = about.keywords.iter().chain(&about.read).chain([&about.title]);
        if texts.any(|text| searchable(text).contains(&wanted)) {
            lesson::print_match(name, about, out)?;
            has_match = true;
        }
    }
    if has_match {
        return Ok(exit_code::SUCCESS);
    }

    let names = lessons.iter().map(|(name, _)| *name);
    let keywords = lessons.iter().flat_map(|(_, lesson)| lesson.about.keywords.iter().map(String::as_str));
    let hint = match nearest(word, names.chain(keywords)) {
        Some(known) => format!("did you mean {known}?"),
        None => "`raftbox lesson` lists them".into(),
    };
    Err(wrong(format!("there is no lesson or topic {word:?}; {hint}")))
}

/// Returns a text without the differences that a search ignores: "Pre-Vote" finds "prevote".
fn searchable(text: &str) -> String {
    text.chars().filter(|letter| letter.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn printed_lesson(answers: Option<&str>) -> String {
        let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/released/0.1.3/lesson.toml");
        let mut out = anstream::StripStream::new(Vec::new());
        let environment = Environment::default();
        let mut lines = answers.map(str::as_bytes);
        let answers = lines.as_mut().map(|lines| lines as &mut dyn BufRead);
        assert_eq!(teach(file, &environment, answers, &mut out).unwrap(), exit_code::SUCCESS);
        String::from_utf8(out.into_inner()).unwrap()
    }

    #[test]
    fn a_reader_answers_before_the_next_beat() {
        // The right answer in this lesson is b. "perhaps" is not valid, so the question is repeated. "Only S1
        // has x=2" is a text that follows the question.
        let text = printed_lesson(Some("perhaps\n B \n"));
        let (asked, rest) = text.split_once("Only S1 has x=2").unwrap();
        assert_eq!(asked.matches("Your answer (a, b, or only Enter): ").count(), 2, "one answer was none");
        assert!(rest.contains("The answer is b: No ✓ as you said"), "{rest}");
        assert!(printed_lesson(Some("a\n")).contains("The answer is b: No ✗ you said a"));
    }

    #[test]
    fn without_answers_the_text_is_whole() {
        assert!(!printed_lesson(None).contains("Your answer"));
        assert!(printed_lesson(Some("")).contains("The answer is b: No\n"));
    }
}

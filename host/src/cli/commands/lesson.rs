//! `lesson`: explains a Raft situation, with questions that the run answers. `homework` checks solutions of challenges.

mod homework;

use crate::Error;
use crate::checked_lesson::Checked;
use crate::cli::arguments::lesson::Args;
use crate::cli::exit_code;
use crate::cli::output::lesson::{LessonPrinter, print_contents};
use crate::cli::output::paint::{BAD, FAINT};
use crate::cluster::Recipe;
use crate::environment::Environment;
use crate::site::html::HtmlWriter;
use raftbox_event::printable;
use raftbox_scenario::mistake::nearest;
use raftbox_scenario::teaching::Lesson;
use raftbox_tools::error::wrong;
use std::io::{self, BufRead, IsTerminal as _, Write};

/// Prints a lesson, or lists all lessons. In a terminal, it waits for an answer to each question.
pub(crate) fn run(args: &Args, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    if !args.check.is_empty() {
        return homework::check(&args.check, args.name.as_deref(), args.format, environment, out);
    }
    let Some(name) = &args.name else { return print_contents(environment, out) };
    if !Recipe::is_file(name) && Lesson::built_in(name).is_err() {
        return match args.html {
            Some(_) => Err(wrong(format!("there is no lesson {name:?}; `raftbox lesson` lists them"))),
            None => about(name, out),
        };
    }
    if let Some(file) = &args.html {
        let checked = Checked::read(name, environment)?;
        HtmlWriter::prepare(file, environment)?.write_lesson(&checked)?;
        writeln!(out, "saved the lesson in {}", file.display())?;
        return Ok(exit_code::SUCCESS);
    }
    let stdin = io::stdin();
    let is_terminal = environment.width.is_some() && stdin.is_terminal();
    let mut lines = stdin.lock();
    teach(name, environment, is_terminal.then_some(&mut lines), out)
}

/// Prints a lesson. With `answers`, it reads the student's answer to each question.
fn teach<'a>(
    name: &'a str,
    environment: &'a Environment,
    answers: Option<&'a mut dyn BufRead>,
    out: &'a mut dyn Write,
) -> Result<u8, Error> {
    let mut checked = Checked::read_partly(name, environment)?;
    let missing = checked.missing.take().filter(|_| checked.beats.sides.iter().flatten().any(Option::is_none));
    let mut teller = LessonPrinter { width: environment.width, answers, out };
    teller.start(&checked)?;
    teller.sides(&checked)?;
    teller.end(name, &checked)?;
    let first = checked.run_of(&checked.lesson.scenario);
    let failures = first.map(|run| run.failures(environment)).transpose()?.unwrap_or_default();
    for failure in &failures {
        writeln!(teller.out, "\n{BAD}The scenario fails{BAD:#}: {}", printable(&failure.to_string()))?;
    }
    missing.map_or(Ok(if failures.is_empty() { exit_code::SUCCESS } else { exit_code::FAILURE }), Err)
}

/// Returns a text without the differences that a search ignores: "Pre-Vote" finds "prevote".
fn searchable(text: &str) -> String {
    text.chars().filter(|letter| letter.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Lists the lessons about a topic.
pub(crate) fn about(word: &str, out: &mut dyn Write) -> Result<u8, Error> {
    let (all, wanted) = (Vec::from_iter(Lesson::all()), searchable(word));
    let fits = |(_, Lesson { about, .. }): &&(&str, Lesson)| {
        about.keywords.iter().chain(&about.read).chain([&about.title]).any(|text| searchable(text).contains(&wanted))
    };
    let found = Vec::from_iter(all.iter().filter(fits));
    for (name, Lesson { about, .. }) in &found {
        writeln!(out, "{name:<25} {} {FAINT}({}){FAINT:#}", about.title, about.keywords.join(", "))?;
    }
    if !found.is_empty() {
        return Ok(exit_code::SUCCESS);
    }
    let keywords = all.iter().flat_map(|(_, one)| one.about.keywords.iter().map(String::as_str));
    let known = all.iter().map(|(name, _)| *name).chain(keywords);
    let hint = nearest(word, known)
        .map_or_else(|| "`raftbox lesson` lists them".into(), |near| format!("did you mean {near}?"));
    Err(wrong(format!("there is no lesson or topic {word:?}; {hint}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn told(answers: Option<&str>) -> String {
        let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/released/0.1.3/lesson.toml");
        let (mut out, environment) = (anstream::StripStream::new(Vec::new()), Environment::default());
        let mut lines = answers.map(str::as_bytes);
        let answers = lines.as_mut().map(|lines| lines as &mut dyn BufRead);
        assert_eq!(teach(file, &environment, answers, &mut out).unwrap(), exit_code::SUCCESS);
        String::from_utf8(out.into_inner()).unwrap()
    }

    #[test]
    fn a_reader_answers_before_the_next_beat() {
        let text = told(Some("perhaps\n B \n"));
        let (asked, rest) = text.split_once("Only S1 has x=2").unwrap();
        assert_eq!(asked.matches("Your answer (a, b, or only Enter): ").count(), 2, "one answer was none");
        assert!(rest.contains("The answer is b: No ✓ as you said"), "{rest}");
        assert!(told(Some("a\n")).contains("The answer is b: No ✗ you said a"));
    }

    #[test]
    fn without_answers_the_text_is_whole() {
        assert!(!told(None).contains("Your answer"));
        assert!(told(Some("")).contains("The answer is b: No\n"));
    }
}

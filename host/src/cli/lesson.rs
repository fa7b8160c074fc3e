//! `lesson`: explains a Raft situation, with questions that the run answers. `homework` checks solutions of challenges.

mod homework;

use super::paint::{self, BAD, BOLD, FAINT, GOOD};
use super::{EXIT_CODES, Environment, Error, Format, code, wrong};
use crate::checked_lesson::Checked;
use crate::cluster::Recipe;
use crate::environment::quoted;
use crate::site::html::HtmlWriter;
use clap::ValueHint;
use raftbox_event::printable;
use raftbox_explain::figure::Figure;
use raftbox_explain::lesson::Shown;
use raftbox_scenario::mistake::nearest;
use raftbox_scenario::teaching::{About, LESSONS, Lesson, OPTIONS_MAX};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead, IsTerminal as _, Write};
use std::path::PathBuf;

const EXAMPLES: &str = "\
Examples:
  raftbox lesson
      list all lessons
  raftbox lesson split-vote
      print a lesson: a sentence and a figure for each beat
  raftbox lesson pre-vote
      list the lessons about a topic
  raftbox lesson my.toml
      check a lesson of your own, and print it
  raftbox lesson my.toml --html my.html
      write it as one file for a browser
  raftbox lesson --check links.txt
      say which of your students' links solve their challenge
  raftbox lesson two-truths --check links.txt
      the same, but only this challenge counts
  raftbox serve
      step through the lessons in a browser

With --check, the exit code is 1 if any line is no solution.";

#[derive(clap::Args, Debug)]
#[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
#[command(mut_arg("format", |format| format.requires("check")))]
pub(super) struct Args {
    /// Lesson, topic, or the file of your own lesson; with --check, the only challenge that counts [default: list all lessons]
    name: Option<String>,
    /// Write a web page with the lesson to this file, instead of printing it
    #[arg(long, value_name = "HTML", value_hint = ValueHint::FilePath, requires = "name")]
    html: Option<PathBuf>,
    /// Run these links again, and print which ones solve their challenge; a text file has one in each line, with or without a name
    #[arg(long, value_name = "LINK|FILE", num_args = 1.., value_hint = ValueHint::FilePath, conflicts_with = "html")]
    check: Vec<String>,
    #[command(flatten)]
    format: Format,
}

const NEEDS_BROKEN: &str = "This needs the broken nodes, which a full installation has.";

/// The letters for the options of a question.
const LETTERS: [char; OPTIONS_MAX] = ['a', 'b', 'c', 'd'];

/// Prints a lesson, or lists all lessons. In a terminal, it waits for an answer to each question.
pub(super) fn lesson(args: &Args, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    if !args.check.is_empty() {
        return homework::check(&args.check, args.name.as_deref(), args.format, environment, out);
    }
    let Some(name) = &args.name else { return contents(environment, out) };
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
        return Ok(code::SUCCESS);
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
    let mut teller = Teller { width: environment.width, answers, out };
    teller.start(&checked)?;
    teller.sides(&checked)?;
    teller.end(name, &checked)?;
    let first = checked.run_of(&checked.lesson.scenario);
    let failures = first.map(|run| run.failures(environment)).transpose()?.unwrap_or_default();
    for failure in &failures {
        writeln!(teller.out, "\n{BAD}The scenario fails{BAD:#}: {}", printable(&failure.to_string()))?;
    }
    missing.map_or(Ok(if failures.is_empty() { code::SUCCESS } else { code::FAILURE }), Err)
}

/// Returns a text without the differences that a search ignores: "Pre-Vote" finds "prevote".
fn searchable(text: &str) -> String {
    text.chars().filter(|letter| letter.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Lists the lessons about a topic.
fn about(word: &str, out: &mut dyn Write) -> Result<u8, Error> {
    let (all, wanted) = (Vec::from_iter(Lesson::all()), searchable(word));
    let fits = |(_, Lesson { about, .. }): &&(&str, Lesson)| {
        about.keywords.iter().chain(&about.read).chain([&about.title]).any(|text| searchable(text).contains(&wanted))
    };
    let found = Vec::from_iter(all.iter().filter(fits));
    for (name, Lesson { about, .. }) in &found {
        writeln!(out, "{name:<25} {} {FAINT}({}){FAINT:#}", about.title, about.keywords.join(", "))?;
    }
    if !found.is_empty() {
        return Ok(code::SUCCESS);
    }
    let keywords = all.iter().flat_map(|(_, one)| one.about.keywords.iter().map(String::as_str));
    let known = all.iter().map(|(name, _)| *name).chain(keywords);
    let hint = nearest(word, known)
        .map_or_else(|| "`raftbox lesson` lists them".into(), |near| format!("did you mean {near}?"));
    Err(wrong(format!("there is no lesson or topic {word:?}; {hint}")))
}

/// Lists all lessons by chapter.
fn contents(environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    let (mut topic, mut keywords) = (String::new(), BTreeSet::new());
    for (number, (name, Lesson { about, .. })) in (1..).zip(Lesson::all()) {
        if about.topic != topic {
            writeln!(out, "{}{BOLD}{}{BOLD:#}", if topic.is_empty() { "" } else { "\n" }, about.topic)?;
            topic = about.topic;
        }
        writeln!(
            out,
            "{FAINT}{number:>4}{FAINT:#}  {name:<21} {FAINT}{:<13}{FAINT:#} {}",
            about.level.to_string(),
            about.title
        )?;
        keywords.extend(about.keywords);
    }
    writeln!(out, "\n`raftbox lesson NAME` prints a lesson.")?;
    writeln!(out, "`raftbox lesson pre-vote` lists the lessons about a topic. These are the topics:\n")?;
    writeln!(out, "{}", paint::wrap(&Vec::from_iter(keywords).join(", "), 0, environment.width))?;
    Ok(code::SUCCESS)
}

/// Returns a text of the author on one line, without control characters and the braces around words.
fn plain(text: &str) -> String {
    printable(&text.replace('\n', " ").replace(['{', '}'], "")).into_owned()
}

/// Prints a lesson.
struct Teller<'a> {
    width: Option<usize>,
    /// The input from which the student's answers are read.
    answers: Option<&'a mut dyn BufRead>,
    out: &'a mut dyn Write,
}

impl Teller<'_> {
    fn point(&mut self, mark: &str, text: &str) -> Result<(), Error> {
        Ok(writeln!(self.out, "{mark}{}", paint::wrap(&plain(text), mark.chars().count(), self.width))?)
    }

    fn head(&mut self, text: &str) -> Result<(), Error> {
        Ok(writeln!(self.out, "\n{BOLD}{}{BOLD:#}", paint::wrap(&plain(text), 0, self.width))?)
    }

    fn start(&mut self, Checked { name, lesson, .. }: &Checked) -> Result<(), Error> {
        let place = LESSONS.iter().position(|(known, _)| known == name);
        let number = place.map(|place| format!("{} of {}: ", place + 1, LESSONS.len())).unwrap_or_default();
        writeln!(self.out, "{FAINT}{number}{}{FAINT:#}", plain(&lesson.about.topic))?;
        writeln!(self.out, "{BOLD}{}{BOLD:#}\n", plain(&lesson.about.title))?;
        self.point("", &lesson.about.why)?;
        Ok(writeln!(self.out, "\n{FAINT}{}{FAINT:#}", paint::wrap(Figure::LEGEND, 0, self.width))?)
    }

    /// Prints all beats (steps) of a lesson. A lesson about a rule runs twice: without the rule, then with it from where the runs diverge.
    fn sides(&mut self, Checked { lesson, beats, .. }: &Checked) -> Result<(), Error> {
        let (Some(rule), [off, on]) = (&lesson.about.rule, &beats.sides[..]) else {
            return self.beats(&beats.sides[0], 0);
        };
        self.head(&format!("Rule off: {}", rule.off))?;
        self.beats(off, 0)?;
        self.head(&format!("Rule on: {}", rule.on))?;
        if beats.fork.is_some() {
            self.point("", "The same faults happen again. ◆ marks the first difference.")?;
        }
        self.beats(on, beats.fork.unwrap_or(0).saturating_sub(1))
    }

    fn beats(&mut self, all: &[Option<Shown>], first: usize) -> Result<(), Error> {
        let mut guesses = BTreeMap::new();
        for (place, beat) in all.iter().enumerate().skip(first) {
            let number = format!("{:>3} ", place + 1);
            let Some(Shown { say, more, tag, figure, options, answers, .. }) = beat else {
                if place == 0 || all[place - 1].is_some() {
                    self.point(&format!("\n{number}"), NEEDS_BROKEN)?;
                }
                continue;
            };
            writeln!(self.out)?;
            self.point(&number, &tag.iter().fold(say.clone(), |say, tag| format!("({tag}) {say}")))?;
            if let Some((asked, right)) = answers.filter(|(asked, _)| *asked >= first) {
                let option = all[asked].as_ref().map_or("", |question| &question.options[right]);
                let verdict = match guesses.get(&asked) {
                    Some(yours) if *yours == right => format!(" {GOOD}✓ as you said{GOOD:#}"),
                    Some(yours) => format!(" {BAD}✗ you said {}{BAD:#}", LETTERS[*yours]),
                    None => String::new(),
                };
                writeln!(self.out, "    The answer is {}: {}{verdict}", LETTERS[right], plain(option))?;
            }
            if !more.is_empty() {
                self.point("    ", more)?;
            }
            figure.to_string().lines().try_for_each(|line| writeln!(self.out, "      {line}"))?;
            LETTERS
                .iter()
                .zip(options)
                .try_for_each(|(letter, option)| self.point(&format!("    {letter} "), option))?;
            guesses.extend(self.answer(&LETTERS[..options.len()])?.map(|guess| (place, guess)));
        }
        Ok(())
    }

    /// Waits for the student's answer, if there are options. Returns its index, or `None` if the student only pressed Enter.
    fn answer(&mut self, letters: &[char]) -> Result<Option<usize>, Error> {
        let Some(lines) = self.answers.as_mut().filter(|_| !letters.is_empty()) else { return Ok(None) };
        loop {
            let all = letters.iter().map(char::to_string).collect::<Vec<_>>().join(", ");
            write!(self.out, "    {BOLD}Your answer{BOLD:#} ({all}, or only Enter): ")?;
            self.out.flush()?;
            let mut line = String::new();
            let is_over = lines.read_line(&mut line)? == 0;
            let word = line.trim().to_lowercase();
            let place = letters.iter().position(|letter| word == letter.to_string());
            if is_over {
                writeln!(self.out)?;
            }
            if is_over || word.is_empty() || place.is_some() {
                return Ok(place);
            }
        }
    }

    /// Prints the conclusion, the exercise, further reading, and a task for the page.
    fn end(&mut self, given: &str, Checked { name, lesson, beats, .. }: &Checked) -> Result<(), Error> {
        let About { learnt, read, .. } = &lesson.about;
        if !learnt.is_empty() {
            self.head("Remember")?;
            self.point("  ", learnt)?;
        }
        for (head, beat) in ["Exercise", "Its answer"].into_iter().zip(beats.exercise.iter().flatten()) {
            self.head(head)?;
            self.point("  ", &beat.say)?;
            beat.figure.to_string().lines().try_for_each(|line| writeln!(self.out, "      {line}"))?;
        }
        if !read.is_empty() {
            self.head("Read more")?;
        }
        read.iter().try_for_each(|section| self.point("  · ", section))?;
        self.head("Try it yourself")?;
        lesson.task.iter().try_for_each(|task| self.point("  ◆ ", &task.what))?;
        match Recipe::is_file(given) {
            true => writeln!(self.out, "    raftbox serve {}", quoted(given))?,
            false => writeln!(self.out, "    raftbox serve{FAINT}, then open the lesson{FAINT:#}")?,
        }
        let place = LESSONS.iter().position(|(known, _)| known == name);
        if let Some((next, _)) = place.and_then(|place| LESSONS.get(place + 1)) {
            writeln!(self.out, "\n{GOOD}next{GOOD:#}  raftbox lesson {next}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn told(answers: Option<&str>) -> String {
        let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/released/0.1.3/lesson.toml");
        let (mut out, environment) = (anstream::StripStream::new(Vec::new()), Environment::default());
        let mut lines = answers.map(str::as_bytes);
        let answers = lines.as_mut().map(|lines| lines as &mut dyn BufRead);
        assert_eq!(teach(file, &environment, answers, &mut out).unwrap(), code::SUCCESS);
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

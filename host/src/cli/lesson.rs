//! `lesson`: explains a Raft situation, with questions that the run answers.

use super::events::Filter;
use super::paint::{self, BAD, BOLD, FAINT, GOOD};
use super::watch::Watch;
use super::{EXIT_CODES, Environment, Error, Format, Show, code, wrong};
use crate::checked_lesson::{Checked, Run};
use crate::cluster::Recipe;
use crate::environment::quoted;
use crate::site::html::Page;
use clap::ValueHint;
use raftbox_event::printable;
use raftbox_event::trace::Keep;
use raftbox_scenario::lesson::{LESSONS, Lesson, Question};
use raftbox_scenario::mistake::nearest;
use raftbox_scenario::{text_of, variants};
use std::collections::BTreeSet;
use std::io::{self, BufRead, IsTerminal as _, Write};
use std::path::PathBuf;

const EXAMPLES: &str = "\
Examples:
  raftbox lesson                  list all lessons
  raftbox lesson split-vote       what to watch for, a question, the run, and the answer
  raftbox lesson prevote          list the lessons about a topic
  raftbox run split-vote:fixed    run only a variant of the lesson
  raftbox lesson my.toml          check a lesson of your own, and print it
  raftbox lesson my.toml --html my.html
                                  write it as one file for a browser
  raftbox serve                   step through the same runs in a browser, and change them";

#[derive(clap::Args, Debug)]
#[command(after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"))]
pub(super) struct Args {
    /// Lesson, topic, or the file of your own lesson [default: list all lessons]
    name: Option<String>,
    /// Write a web page with the lesson to this file, instead of printing it
    #[arg(long, value_name = "HTML", value_hint = ValueHint::FilePath, requires = "name")]
    html: Option<PathBuf>,
}

const NEEDS_BROKEN: &str = "This needs the broken nodes.";

/// The letters for the options of a question.
const LETTERS: [char; 4] = ['a', 'b', 'c', 'd'];

/// Prints a lesson, or lists all lessons. In a terminal, it waits for an answer to each question.
pub(super) fn lesson(args: &Args, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    let Some(name) = &args.name else { return contents(environment, out) };
    if LESSONS.iter().all(|(known, _)| known != name) && !Recipe::is_file(name) {
        return match args.html {
            Some(_) => Err(wrong(format!("there is no lesson {name:?}; `raftbox lesson` lists them"))),
            None => about(name, out),
        };
    }
    if let Some(file) = &args.html {
        let checked = Checked::read(name, environment)?;
        Page::find(file, environment)?.write_lesson(&checked)?;
        writeln!(out, "saved the lesson in {}", file.display())?;
        return Ok(code::WELL);
    }
    let stdin = io::stdin();
    let is_terminal = environment.width.is_some() && stdin.is_terminal();
    let mut lines = stdin.lock();
    teach(name, environment, is_terminal.then_some(&mut lines), out)
}

/// Prints a lesson. With `answers`, it reads the reader's answer to each question before the run.
fn teach(
    name: &str,
    environment: &Environment,
    answers: Option<&mut dyn BufRead>,
    out: &mut dyn Write,
) -> Result<u8, Error> {
    let mut checked = Checked::read_partly(name, environment)?;
    let missing = checked.missing.take().filter(|_| checked.answers.contains(&None));
    let checked = &checked;
    let mut teller = Teller { name, checked, environment, out };
    let given = teller.before(&checked.file.lesson, answers)?;
    let as_asked = teller.run()?;
    teller.steps()?;
    teller.after(&checked.file.lesson, &given)?;
    missing.map_or(Ok(if as_asked { code::WELL } else { code::VIOLATED }), Err)
}

/// Returns the topics of all lessons, in alphabetical order.
fn topics() -> Result<BTreeSet<String>, Error> {
    let mut topics = BTreeSet::new();
    for (name, _) in LESSONS {
        topics.extend(Lesson::built_in(name).map_err(|mistake| wrong(mistake.to_string()))?.about);
    }
    Ok(topics)
}

/// Lists the lessons about a topic.
fn about(word: &str, out: &mut dyn Write) -> Result<u8, Error> {
    let mut found = false;
    for (name, _) in LESSONS {
        let lesson = Lesson::built_in(name).map_err(|mistake| wrong(mistake.to_string()))?;
        if lesson.about.iter().any(|about| about.to_lowercase().contains(&word.to_lowercase())) {
            found = true;
            writeln!(out, "{name:<25} {} {FAINT}({}){FAINT:#}", lesson.title, lesson.about.join(", "))?;
        }
    }
    if found {
        return Ok(code::WELL);
    }
    let topics = topics()?;
    let known = LESSONS.iter().map(|(name, _)| *name).chain(topics.iter().map(String::as_str));
    let hint = match nearest(word, known) {
        Some(near) => format!("did you mean {near}?"),
        None => "`raftbox lesson` lists them".into(),
    };
    Err(wrong(format!("there is no lesson or topic {word:?}; {hint}")))
}

/// Lists all lessons by chapter.
fn contents(environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    let mut topic = String::new();
    for (number, (name, _)) in (1..).zip(LESSONS) {
        let lesson = Lesson::built_in(name).map_err(|mistake| wrong(mistake.to_string()))?;
        if lesson.topic != topic {
            writeln!(out, "{}{BOLD}{}{BOLD:#}", if topic.is_empty() { "" } else { "\n" }, lesson.topic)?;
            topic = lesson.topic;
        }
        writeln!(out, "{FAINT}{number:>4}{FAINT:#}  {name:<25} {}", lesson.title)?;
    }
    writeln!(out, "\n`raftbox lesson NAME` shows a lesson: why it matters, what to watch for, and the run.")?;
    writeln!(out, "`raftbox lesson prevote` lists the lessons about a topic. These are the topics:\n")?;
    let topics = topics()?.into_iter().collect::<Vec<_>>().join(", ");
    writeln!(out, "{}", paint::wrap(&topics, 0, environment.width))?;
    Ok(code::WELL)
}

/// Returns a text of the author on one line, without control characters.
fn plain(text: &str) -> String {
    printable(&text.replace('\n', " ")).into_owned()
}

/// Prints a lesson.
struct Teller<'a> {
    name: &'a str,
    checked: &'a Checked,
    environment: &'a Environment,
    out: &'a mut dyn Write,
}

impl Teller<'_> {
    fn paragraph(&mut self, text: &str) -> Result<(), Error> {
        Ok(writeln!(self.out, "{}", paint::wrap(&plain(text), 0, self.environment.width))?)
    }

    fn point(&mut self, mark: &str, text: &str) -> Result<(), Error> {
        let indent = mark.chars().count() + 1;
        Ok(writeln!(self.out, "{mark} {}", paint::wrap(&plain(text), indent, self.environment.width))?)
    }

    fn head(&mut self, text: &str) -> Result<(), Error> {
        Ok(writeln!(self.out, "\n{BOLD}{text}{BOLD:#}")?)
    }

    /// Prints the text before the run: why the lesson matters, what to watch for, and the questions. Returns the places of
    /// the options that the reader chose.
    fn before(&mut self, lesson: &Lesson, mut answers: Option<&mut dyn BufRead>) -> Result<Vec<Option<usize>>, Error> {
        let place = LESSONS.iter().position(|(name, _)| *name == self.name);
        let number = place.map(|place| format!("{} of {}: ", place + 1, LESSONS.len())).unwrap_or_default();
        writeln!(self.out, "{FAINT}{number}{}{FAINT:#}", plain(&lesson.topic))?;
        writeln!(self.out, "{BOLD}{}{BOLD:#}\n", plain(&lesson.title))?;
        self.paragraph(&lesson.why)?;
        self.head("Watch for")?;
        lesson.watch.iter().try_for_each(|what| self.point("  ·", what))?;
        if !lesson.question.is_empty() {
            self.head("What do you expect?")?;
        }
        let mut given = Vec::new();
        for (number, Question { ask, options, variant, .. }) in (1..).zip(&lesson.question) {
            // The text of the step says how the run of a variant differs.
            let step = lesson.step.iter().find(|step| variant.is_some() && step.asks == Some(number));
            let premise = step.map(|step| format!("{} ", step.text)).unwrap_or_default();
            self.point(&format!("{number:>3}"), &(premise + ask))?;
            for (letter, (option, _)) in LETTERS.iter().zip(options) {
                self.point(&format!("      {letter}"), option)?;
            }
            given.push(match &mut answers {
                Some(lines) => self.answer(&LETTERS[..options.len()], *lines)?,
                None => None,
            });
        }
        self.head("The run")?;
        Ok(given)
    }

    /// Waits for the reader's answer. Returns its place, or `None` if the reader only pressed Enter.
    fn answer(&mut self, letters: &[char], lines: &mut dyn BufRead) -> Result<Option<usize>, Error> {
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

    /// Prints the timeline of the run. Returns whether the run is as expected.
    fn run(&mut self) -> Result<bool, Error> {
        let Run { guests, header, .. } = self.checked.run_of(None);
        let engine = guests.engine(header.plan.scenario.arena.0, self.environment)?;
        let show = Show { events: false, quiet: false, format: Format::Text, filter: Filter::default() };
        let mut watch = Watch::new(header, &show, self.environment, self.out);
        let (record, turns) = watch.live(engine, header, &header.bytes(), Keep::Nothing)?;
        let seen = watch.end(&record)?;
        Ok(seen.report(header, &record, turns).is_well())
    }

    /// Prints the subject of each step at its end.
    fn steps(&mut self) -> Result<(), Error> {
        let Checked { file, boards, .. } = self.checked;
        self.head("Step by step")?;
        if file.scenes.iter().any(|scene| scene.focus.logs) {
            self.paragraph(
                "Each entry of a log shows its term. It is in brackets if the node knows that it is committed.",
            )?;
        }
        for (number, ((step, scene), board)) in (1..).zip(file.lesson.step.iter().zip(&file.scenes).zip(boards)) {
            writeln!(self.out, "\n{number:>3} {} {FAINT}(at {}){FAINT:#}", plain(&step.title), step.until)?;
            let Some(board) = board else {
                self.point("   ", NEEDS_BROKEN)?;
                continue;
            };
            board.to_string().lines().try_for_each(|line| writeln!(self.out, "    {line}"))?;
            scene.says.iter().try_for_each(|(sentence, _)| self.point("   ", sentence))?;
        }
        Ok(())
    }

    /// Prints the text after the run: the answers, the variants, further reading, and a task for the page.
    fn after(&mut self, lesson: &Lesson, given: &[Option<usize>]) -> Result<(), Error> {
        if !lesson.question.is_empty() {
            self.head("Answers")?;
        }
        for (((number, question), given), right) in (1..).zip(&lesson.question).zip(given).zip(&self.checked.answers) {
            let Some(right) = right else {
                self.point(&format!("{number:>3}"), NEEDS_BROKEN)?;
                continue;
            };
            let (letter, (option, fact)) = (LETTERS[*right], &question.options[*right]);
            let verdict = match given {
                Some(yours) if yours == right => format!(" {GOOD}✓ as you said{GOOD:#}"),
                Some(yours) => format!(" {BAD}✗ you said {}{BAD:#}", LETTERS[*yours]),
                None => String::new(),
            };
            let answer =
                paint::wrap(&(plain(&format!("{letter}: {option} ({fact})")) + &verdict), 4, self.environment.width);
            writeln!(self.out, "{number:>3} {answer}")?;
            self.point("      ", &question.told)?;
        }
        let scenario = &self.checked.run_of(None).source;
        let variants = variants(scenario, text_of(scenario).unwrap_or_default());
        if !variants.is_empty() {
            self.head("Variants")?;
        }
        for variant in variants {
            writeln!(self.out, "    raftbox run {}", variant.whole)?;
            self.point("      ", &variant.about)?;
        }
        if !lesson.read.is_empty() {
            self.head("Read more")?;
        }
        lesson.read.iter().try_for_each(|section| self.point("  ·", section))?;
        self.head("Try it yourself")?;
        if let Some(goal) = &lesson.goal {
            self.point("  ◆", &goal.what)?;
        }
        match Recipe::is_file(self.name) {
            true => writeln!(self.out, "    raftbox serve {}", quoted(self.name))?,
            false => writeln!(self.out, "    raftbox serve{FAINT}, then open the scenario {}{FAINT:#}", self.name)?,
        }
        let place = LESSONS.iter().position(|(name, _)| *name == self.name);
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
        let mut out = anstream::StripStream::new(Vec::new());
        let mut lines = answers.map(str::as_bytes);
        let answers = lines.as_mut().map(|lines| lines as &mut dyn BufRead);
        let code = teach("silent-leader", &Environment::default(), answers, &mut out).unwrap();
        assert_eq!(code, code::WELL);
        String::from_utf8(out.into_inner()).unwrap()
    }

    #[test]
    fn a_reader_answers_before_the_run() {
        let text = told(Some("c\nperhaps\n B \n"));
        let (asked, rest) = text.split_once("The run").unwrap();
        assert_eq!(asked.matches("Your answer (a, b, c, or only Enter): ").count(), 1);
        assert_eq!(asked.matches("Your answer (a, b, or only Enter): ").count(), 2, "one answer was none");
        assert!(rest.contains("1 c: None (answer to C2 = none) ✓ as you said"), "{rest}");
        assert!(rest.contains("2 a: x is 1 (answer to C2 = 1) ✗ you said b"), "{rest}");
    }

    #[test]
    fn without_answers_the_text_is_whole() {
        assert!(!told(None).contains("Your answer"));
        let text = told(Some(""));
        assert!(text.contains("1 c: None (answer to C2 = none)\n"), "{text}");
    }
}

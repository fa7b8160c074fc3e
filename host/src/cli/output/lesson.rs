//! Prints a lesson in the terminal, and the list of all lessons.
//!
//! A lesson follows a real run in *beats*: each one has a sentence and a figure of the cluster. A beat can ask a
//! question, which a later beat answers. In a terminal, the printer waits for the student's guess.

use super::paint;
use super::paint::{BAD, BOLD, FAINT, GOOD};
use crate::Error;
use crate::checked_lesson::Checked;
use crate::cli::exit_code;
use crate::cluster::Recipe;
use crate::environment::{Environment, quoted};
use raftbox_event::printable;
use raftbox_explain::figure::Figure;
use raftbox_explain::lesson::Shown;
use raftbox_scenario::teaching::{About, LESSONS, Lesson, OPTIONS_MAX};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, Write};

const NEEDS_BROKEN: &str = "This needs the broken nodes, which a full installation has.";

/// The letters for the options of a question.
const LETTERS: [char; OPTIONS_MAX] = ['a', 'b', 'c', 'd'];

/// Lists all lessons by chapter.
pub(crate) fn print_contents(environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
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
    Ok(exit_code::SUCCESS)
}

/// Returns a text of the author on one line, without control characters and the braces around words.
fn plain(text: &str) -> String {
    printable(&text.replace('\n', " ").replace(['{', '}'], "")).into_owned()
}

/// Prints a lesson.
pub(crate) struct LessonPrinter<'a> {
    pub(crate) width: Option<usize>,
    /// The input from which the student's answers are read.
    pub(crate) answers: Option<&'a mut dyn BufRead>,
    pub(crate) out: &'a mut dyn Write,
}

impl LessonPrinter<'_> {
    fn point(&mut self, mark: &str, text: &str) -> Result<(), Error> {
        Ok(writeln!(self.out, "{mark}{}", paint::wrap(&plain(text), mark.chars().count(), self.width))?)
    }

    fn head(&mut self, text: &str) -> Result<(), Error> {
        Ok(writeln!(self.out, "\n{BOLD}{}{BOLD:#}", paint::wrap(&plain(text), 0, self.width))?)
    }

    pub(crate) fn start(&mut self, Checked { name, lesson, .. }: &Checked) -> Result<(), Error> {
        let place = LESSONS.iter().position(|(known, _)| known == name);
        let number = place.map(|place| format!("{} of {}: ", place + 1, LESSONS.len())).unwrap_or_default();
        writeln!(self.out, "{FAINT}{number}{}{FAINT:#}", plain(&lesson.about.topic))?;
        writeln!(self.out, "{BOLD}{}{BOLD:#}\n", plain(&lesson.about.title))?;
        self.point("", &lesson.about.why)?;
        Ok(writeln!(self.out, "\n{FAINT}{}{FAINT:#}", paint::wrap(Figure::LEGEND, 0, self.width))?)
    }

    /// Prints all beats (steps) of a lesson. A lesson about a rule runs twice: without the rule, then with it from
    /// where the runs diverge.
    pub(crate) fn sides(&mut self, Checked { lesson, beats, .. }: &Checked) -> Result<(), Error> {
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

    pub(crate) fn beats(&mut self, all: &[Option<Shown>], first: usize) -> Result<(), Error> {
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

    /// Waits for the student's answer, if there are options. Returns its index, or `None` if the student only pressed
    /// Enter.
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
    pub(crate) fn end(&mut self, given: &str, Checked { name, lesson, beats, .. }: &Checked) -> Result<(), Error> {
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

//! Prints a lesson in the terminal, and the list of all lessons.
//!
//! A lesson follows a real run in *beats*: each one has a sentence and a figure of the cluster. A beat can ask a
//! question, which a later beat answers. In a terminal, the printer waits for the student's guess.
//!
//! A lesson about one rule of Raft has two *sides*: a run without that rule, and then the same faults with it.

use super::paint::{BAD, BOLD, FAINT, GOOD, wrap};
use crate::checked_lesson::Checked;
use crate::environment::{Environment, quoted};
use crate::paths::is_scenario_file;
use crate::progress::Wait;
use raftbox_event::printable;
use raftbox_scenario::judgement::Failure;
use raftbox_scenario::teaching::{About, LESSONS, Lesson, OPTIONS_MAX};
use raftbox_teaching::figure::Figure;
use raftbox_teaching::lesson::Shown;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead, Write};

/// The text of a beat that could not run, because it needs *broken nodes*: Raft nodes with a deliberate bug.
const NEEDS_BROKEN_NODES: &str = "This needs the broken nodes, which a full installation has.";

/// The letters for the options of a question.
const LETTERS: [char; OPTIONS_MAX] = ['a', 'b', 'c', 'd'];

/// Lists all lessons by chapter, and then their keywords.
pub(crate) fn print_contents(environment: &Environment, out: &mut dyn Write) -> io::Result<()> {
    let mut chapter = String::new();
    let mut keywords = BTreeSet::new();
    for (number, (name, Lesson { about, .. })) in (1..).zip(Lesson::all()) {
        if about.topic != chapter {
            if !chapter.is_empty() {
                writeln!(out)?;
            }
            chapter = about.topic;
            writeln!(out, "{BOLD}{chapter}{BOLD:#}")?;
        }

        let level = about.level.to_string();
        writeln!(out, "{FAINT}{number:>4}{FAINT:#}  {name:<21} {FAINT}{level:<13}{FAINT:#} {}", about.title)?;
        keywords.extend(about.keywords);
    }

    writeln!(out, "\n`raftbox lesson NAME` prints a lesson.")?;
    writeln!(out, "`raftbox lesson pre-vote` lists the lessons about a topic. These are the topics:\n")?;
    writeln!(out, "{}", wrap(&Vec::from_iter(keywords).join(", "), 0, environment.width))
}

/// Prints one line for a lesson about the topic that the user has asked for.
pub(crate) fn print_match(name: &str, about: &About, out: &mut dyn Write) -> io::Result<()> {
    writeln!(out, "{name:<25} {} {FAINT}({}){FAINT:#}", about.title, about.keywords.join(", "))
}

/// Prints one lesson.
pub(crate) struct LessonPrinter<'a> {
    pub(crate) width: Option<usize>,
    /// The terminal from which the student's guesses are read.
    pub(crate) input: Option<&'a mut dyn BufRead>,
    pub(crate) out: &'a mut dyn Write,
}

impl LessonPrinter<'_> {
    /// Prints a whole lesson. `argument` is its name or its file, as the user wrote it.
    pub(crate) fn print(&mut self, argument: &str, checked: &Checked) -> io::Result<()> {
        self.print_introduction(checked)?;
        self.print_sides(checked)?;
        self.print_conclusion(checked)?;
        self.print_next_steps(argument, checked)
    }

    pub(crate) fn print_failures(&mut self, failures: &[Failure]) -> io::Result<()> {
        for failure in failures {
            writeln!(self.out, "\n{BAD}The scenario fails{BAD:#}: {}", printable(&failure.to_string()))?;
        }
        Ok(())
    }

    fn print_introduction(&mut self, Checked { name, lesson, .. }: &Checked) -> io::Result<()> {
        let number = match index_of_built_in(name) {
            Some(index) => format!("{} of {}: ", index + 1, LESSONS.len()),
            None => String::new(),
        };
        writeln!(self.out, "{FAINT}{number}{}{FAINT:#}", plain(&lesson.about.topic))?;
        writeln!(self.out, "{BOLD}{}{BOLD:#}\n", plain(&lesson.about.title))?;
        self.print_paragraph("", &lesson.about.why)?;
        writeln!(self.out, "\n{FAINT}{}{FAINT:#}", wrap(Figure::LEGEND, 0, self.width))
    }

    fn print_sides(&mut self, Checked { lesson, beats, .. }: &Checked) -> io::Result<()> {
        let (Some(rule), [without_rule, with_rule]) = (&lesson.about.rule, &beats.sides[..]) else {
            return self.print_beats(&beats.sides[0], 0);
        };
        self.print_heading(&format!("Rule off: {}", rule.off))?;
        self.print_beats(without_rule, 0)?;

        // The second side begins one beat before the runs diverge.
        self.print_heading(&format!("Rule on: {}", rule.on))?;
        if beats.fork.is_some() {
            self.print_paragraph("", "The same faults happen again. ◆ marks the first difference.")?;
        }
        self.print_beats(with_rule, beats.fork.unwrap_or(0).saturating_sub(1))
    }

    /// Prints the beats of one side from `first_index` on. A beat that could not run is `None`.
    fn print_beats(&mut self, beats: &[Option<Shown>], first_index: usize) -> io::Result<()> {
        // The option that the student has chosen, by the index of the beat with the question.
        let mut guesses = BTreeMap::new();

        for (index, beat) in beats.iter().enumerate().skip(first_index) {
            let number = format!("{:>3} ", index + 1);
            let Some(Shown { say, more, tag, figure, options, answers, .. }) = beat else {
                // Several missing beats in a row share one line.
                if index == 0 || beats[index - 1].is_some() {
                    self.print_paragraph(&format!("\n{number}"), NEEDS_BROKEN_NODES)?;
                }
                continue;
            };

            writeln!(self.out)?;
            match tag {
                Some(tag) => self.print_paragraph(&number, &format!("({tag}) {say}"))?,
                None => self.print_paragraph(&number, say)?,
            }
            // If this beat answers a question that was printed earlier, reveal the answer.
            if let Some((question_index, right_option)) = *answers
                && question_index >= first_index
            {
                let text = beats[question_index].as_ref().map_or("", |question| &question.options[right_option]);
                self.print_answer(right_option, text, guesses.get(&question_index).copied())?;
            }
            if !more.is_empty() {
                self.print_paragraph("    ", more)?;
            }
            self.print_figure(figure)?;

            for (letter, option) in LETTERS.iter().zip(options) {
                self.print_paragraph(&format!("    {letter} "), option)?;
            }
            if let Some(guess) = self.read_guess(&LETTERS[..options.len()])? {
                guesses.insert(index, guess);
            }
        }
        Ok(())
    }

    fn print_answer(&mut self, right_option: usize, text: &str, guess: Option<usize>) -> io::Result<()> {
        let verdict = match guess {
            Some(guess) if guess == right_option => format!(" {GOOD}✓ as you said{GOOD:#}"),
            Some(guess) => format!(" {BAD}✗ you said {}{BAD:#}", LETTERS[guess]),
            None => String::new(),
        };
        writeln!(self.out, "    The answer is {}: {}{verdict}", LETTERS[right_option], plain(text))
    }

    /// Waits for one of these letters, if there are any. Returns its index, or `None` if the student enters nothing.
    fn read_guess(&mut self, letters: &[char]) -> io::Result<Option<usize>> {
        let Some(input) = &mut self.input else { return Ok(None) };
        if letters.is_empty() {
            return Ok(None);
        }

        let choices = Vec::from_iter(letters.iter().map(char::to_string));
        loop {
            write!(self.out, "    {BOLD}Your answer{BOLD:#} ({}, or only Enter): ", choices.join(", "))?;
            self.out.flush()?;

            let mut line = String::new();
            let _waiting_for_user = Wait::without_lines();
            if input.read_line(&mut line)? == 0 {
                writeln!(self.out)?;
                return Ok(None);
            }
            let word = line.trim().to_lowercase();
            let guess = choices.iter().position(|choice| *choice == word);
            if word.is_empty() || guess.is_some() {
                return Ok(guess);
            }
        }
    }

    /// Prints the summary, the exercise with its answer, and further reading.
    fn print_conclusion(&mut self, Checked { lesson, beats, .. }: &Checked) -> io::Result<()> {
        let About { learnt, read, .. } = &lesson.about;
        if !learnt.is_empty() {
            self.print_heading("Remember")?;
            self.print_paragraph("  ", learnt)?;
        }

        for (heading, beat) in ["Exercise", "Its answer"].into_iter().zip(beats.exercise.iter().flatten()) {
            self.print_heading(heading)?;
            self.print_paragraph("  ", &beat.say)?;
            self.print_figure(&beat.figure)?;
        }

        if !read.is_empty() {
            self.print_heading("Read more")?;
        }
        for section in read {
            self.print_paragraph("  · ", section)?;
        }
        Ok(())
    }

    /// Prints the task that the student can try in raftbox's web page, and the next lesson.
    fn print_next_steps(&mut self, argument: &str, Checked { name, lesson, .. }: &Checked) -> io::Result<()> {
        self.print_heading("Try it yourself")?;
        if let Some(task) = &lesson.task {
            self.print_paragraph("  ◆ ", &task.what)?;
        }
        if is_scenario_file(argument) {
            writeln!(self.out, "    raftbox serve {}", quoted(argument))?;
        } else {
            writeln!(self.out, "    raftbox serve{FAINT}, then open the lesson{FAINT:#}")?;
        }

        if let Some(index) = index_of_built_in(name)
            && let Some((next_name, _)) = LESSONS.get(index + 1)
        {
            writeln!(self.out, "\n{GOOD}next{GOOD:#}  raftbox lesson {next_name}")?;
        }
        Ok(())
    }

    fn print_heading(&mut self, text: &str) -> io::Result<()> {
        writeln!(self.out, "\n{BOLD}{}{BOLD:#}", wrap(&plain(text), 0, self.width))
    }

    /// Prints a wrapped text. Its further lines are indented by the width of `prefix`.
    fn print_paragraph(&mut self, prefix: &str, text: &str) -> io::Result<()> {
        writeln!(self.out, "{prefix}{}", wrap(&plain(text), prefix.chars().count(), self.width))
    }

    fn print_figure(&mut self, figure: &Figure) -> io::Result<()> {
        for line in figure.to_string().lines() {
            writeln!(self.out, "      {line}")?;
        }
        Ok(())
    }
}

fn index_of_built_in(name: &str) -> Option<usize> {
    LESSONS.iter().position(|(known, _)| *known == name)
}

/// Returns a text of the author on one line, without control characters and the braces around words.
fn plain(text: &str) -> String {
    printable(&text.replace('\n', " ").replace(['{', '}'], "")).into_owned()
}

//! Prints the text of `raftbox workshop`: its list of stages, or a table of results with the failures of each script.
//!
//! A *script* is a student's Raft in JavaScript. A *stage* is one task of the workshop, with a list of runs. The table
//! has a row for each script, and a column for each stage:
//!
//! ```text
//!              1  2  3  passed
//! al/raft.js   ✓  ✓  ✗  2 of 3
//! ```
//!
//! The *account* of a failure lists the few events that led to it. Its *duty* is a step that a node should have taken,
//! such as a reply.

use super::deferred::output_if;
use super::paint::{BAD, BOLD, DOUBT, FAINT, GOOD, cut, padded, print_marked, wrap};
use super::{account, frame};
use crate::Error;
use crate::cli::arguments::submissions::Submissions;
use crate::cli::arguments::workshop::{Args, label};
use crate::cli::results::grade::{Grade, StageGrade};
use crate::cli::results::opened_link::StageVerdict;
use crate::environment::{Environment, quoted};
use anstyle::Style;
use raftbox_event::{abridged, printable};
use raftbox_explain::failure::RowKind;
use raftbox_scenario::judgement::EXPECTATION;
use raftbox_teaching::workshop::Finding;
use raftbox_tools::search::Conclusion;
use serde_json::json;
use std::io::{self, Write};
use unicode_width::UnicodeWidthStr as _;

/// The most characters of a quoted line of code.
const CODE_MAX: usize = 120;

/// The key above the table names each numbered stage. With this many stages in a line, it fits into 80 columns.
const STAGES_PER_KEY_LINE: usize = 5;

/// Lists the stages. Those of `--stage` come with their tasks.
pub(crate) fn print_stages(args: &Args, environment: &Environment, out: &mut dyn Write) -> Result<(), Error> {
    for stage in args.stages() {
        if args.format.is_json() {
            writeln!(out, "{}", json!(stage))?;
            continue;
        }

        writeln!(out, "{:>2}  {BOLD}{:<15}{BOLD:#}{}", label(stage), stage.id, stage.title)?;
        if args.verbose || !args.stage.is_empty() {
            writeln!(out, "\n    {}\n", wrap(&stage.intro, 4, environment.width))?;
            for (index, rule) in stage.rules.iter().enumerate() {
                if let Some(group) = stage.groups.iter().find(|group| group.first_rule == index + 1) {
                    writeln!(out, "    {BOLD}{}{BOLD:#}", group.title)?;
                }
                writeln!(out, "    · {}", wrap(rule, 6, environment.width))?;
            }
            writeln!(out, "\n    Its lesson: raftbox lesson {}\n", stage.lesson)?;
        }
    }

    let next = [("raftbox serve", "has the editor, at workshop.html"), ("raftbox workshop raft.js", "checks a script")];
    frame::print_next(&next, &mut output_if(args.format.is_text(), out))?;
    Ok(())
}

pub(crate) struct Table<'a> {
    pub(crate) args: &'a Args,
    pub(crate) submissions: &'a Submissions,
    /// The heading of each stage's column.
    headings: Vec<String>,
    name_width: usize,
    pub(crate) environment: &'a Environment,
}

impl<'a> Table<'a> {
    pub(crate) fn new(args: &'a Args, submissions: &'a Submissions, environment: &'a Environment) -> Self {
        let headings = args.stages().into_iter().map(|stage| format!(" {:>2}", label(stage))).collect();
        let script_paths = submissions.scripts.iter().map(|script| &script.path);
        let paths = script_paths.chain(submissions.skipped.iter().map(|skipped| &skipped.path));
        let name_width = paths.map(|path| printable(path).width()).max().unwrap_or(0);
        Self { args, submissions, headings, name_width, environment }
    }

    pub(crate) fn print_head(&self, out: &mut dyn Write) -> io::Result<()> {
        let scripts = count(self.submissions.scripts.len(), "script");
        let subject = format!("{scripts} with {}", count(self.headings.len(), "stage"));
        frame::print_title(&subject, self.environment, out)?;

        // A stage without a number has its name above its column.
        let numbered = self.args.stages().into_iter().filter(|stage| label(stage) != stage.id);
        let key = Vec::from_iter(numbered.map(|stage| format!("{} {}", label(stage), stage.id)));
        for line in key.chunks(STAGES_PER_KEY_LINE) {
            writeln!(out, "{FAINT}{}{FAINT:#}", line.join(" · "))?;
        }

        writeln!(out, "\n{}{FAINT}{}  passed{FAINT:#}", " ".repeat(self.name_width), self.headings.concat())
    }

    pub(crate) fn print_row(&self, grade: &Grade, out: &mut dyn Write) -> io::Result<()> {
        write!(out, "{}", padded(&printable(&grade.script), self.name_width))?;
        for (index, heading) in self.headings.iter().enumerate() {
            let (mark, style) = sign(grade.stages.get(index).map(StageGrade::conclusion));
            write!(out, "{style}{mark:>0$}{style:#}", heading.len())?;
        }

        let passed = grade.stages.iter().filter(|stage| stage.ok).count();
        writeln!(out, "  {passed} of {}", self.headings.len())
    }

    /// Prints a row for each file or folder without a grade, so that a teacher overlooks no student.
    pub(crate) fn print_skipped_rows(&self, out: &mut dyn Write) -> io::Result<()> {
        let dashes = String::from_iter(self.headings.iter().map(|heading| format!("{:>1$}", '-', heading.len())));
        for skipped in &self.submissions.skipped {
            write!(out, "{}", padded(&printable(&skipped.path), self.name_width))?;
            writeln!(out, "{DOUBT}{dashes}  not graded:{DOUBT:#} it {}", skipped.reason)?;
        }
        Ok(())
    }

    /// Prints everything below the table.
    pub(crate) fn print_results(&self, grades: &[Grade], out: &mut dyn Write) -> io::Result<()> {
        let width = self.environment.width;
        for grade in grades.iter().filter(|grade| !grade.ok) {
            writeln!(out)?;
            if let Some((stage, finding)) = grade.first_failure() {
                self.print_failure(grade, stage, finding, out)?;
            }
            // Later failures often have the same cause as the first, so each gets only one line.
            for (stage, finding) in grade.failures().skip(1) {
                print_marked('✗', BAD, &describe_failure(&grade.script, stage.stage, finding), width, out)?;
            }
            if let Some(error) = &grade.error {
                print_marked('?', DOUBT, error, width, out)?;
            }
            for StageGrade { stage, error, .. } in &grade.stages {
                if let Some(error) = error {
                    print_marked('?', DOUBT, &format!("{}, stage {stage}: {error}", grade.script), width, out)?;
                }
            }
        }

        let passed = grades.iter().filter(|grade| grade.ok).count();
        let (mark, style) = sign(grades.iter().map(Grade::conclusion).min());
        let others = match self.submissions.skipped.len() {
            0 => String::new(),
            1 => "; 1 other file or folder was not graded".into(),
            count => format!("; {count} other files or folders were not graded"),
        };
        writeln!(out, "\n{style}{mark}{style:#} {passed} of {} passed{others}", count(grades.len(), "script"))
    }

    fn print_failure(
        &self,
        grade: &Grade,
        stage: &StageGrade,
        finding: &Finding,
        out: &mut dyn Write,
    ) -> io::Result<()> {
        let heading = describe_failure(&grade.script, stage.stage, finding);
        print_marked('✗', BAD, &heading, self.environment.width, out)?;

        let shows_steps = self.submissions.scripts.len() == 1 || self.args.verbose;
        print_explanation(&grade.script, &grade.text, finding, shows_steps, self.environment, out)?;
        if !shows_steps {
            writeln!(out, "  {FAINT}{}{FAINT:#}", stage_command(grade, stage))?;
        }

        // A link has thousands of characters. So it is printed only with `--site`, which makes it a clickable URL.
        match &stage.link {
            Some(link) if self.args.site.is_some() => writeln!(out, "{FAINT}link        {FAINT:#}{link}"),
            _ => Ok(()),
        }
    }
}

/// Prints the verdict of a stage on the run of a link. The report of that run explains a violated property itself.
pub(crate) fn print_verdict_of_link(
    StageVerdict { stage, failure, error, script, .. }: &StageVerdict,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    // Call stacks give each script this name.
    const FILE: &str = "raft.js";

    match (failure, error) {
        (Some(finding), _) => {
            print_marked('✗', BAD, &describe_failure(FILE, stage, finding), environment.width, out)?;
            print_explanation(FILE, script, finding, !finding.is_violation, environment, out)
        }
        (None, Some(error)) => print_marked('?', DOUBT, &format!("stage {stage}: {error}"), environment.width, out),
        (None, None) => {
            print_marked('✓', GOOD, &format!("stage {stage}: this run breaks no rule"), environment.width, out)
        }
    }
}

/// Prints the line of a failure in the script `file`, whose content is `text`, and the rows that explain it.
fn print_explanation(
    file: &str,
    text: &str,
    finding: &Finding,
    shows_steps: bool,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    if let Some(frame) = finding.stack.first() {
        let code = (1..).zip(text.lines()).find(|(number, _)| *number == frame.line);
        let code = abridged(code.map_or("", |(_, code)| code.trim()), CODE_MAX);
        let near = if finding.function.is_some() { "near " } else { "" };
        let quote = format!("  {near}{file}:{}: {code}", frame.line);
        writeln!(out, "{}", cut(&printable(&quote), environment.width))?;
    }
    if let Some(caller) = finding.stack.get(1) {
        writeln!(out, "  {FAINT}called from line {}, in {}{FAINT:#}", caller.line, caller.function)?;
    }

    // `advice_rows` includes the missing step, so the account's own row for that duty is left out.
    let mut rows = advice_rows(finding);
    if shows_steps && let Some(account) = &finding.account {
        let steps = account.brief_rows().into_iter().filter(|row| row.kind != RowKind::Duty);
        rows.extend(steps.map(|row| (row.label, row.mark, row.text)));
    }
    account::print_rows(rows, environment, out)
}

/// Returns the rows on the missing step, the function that lacks it, the broken rule, and the run. None has a mark.
fn advice_rows(finding: &Finding) -> Vec<(String, char, String)> {
    let row = |label: &str, text: String| (label.to_owned(), ' ', text);
    let mut rows = Vec::new();

    if let Some(account) = &finding.account
        && let Some(duty) = &account.duty
        && duty.text != finding.sentence
    {
        rows.push(row("missing", duty.text.clone()));
    }
    if let Some(function) = &finding.function {
        let caveat = finding.stack.first().map(|frame| format!("; line {} itself can be correct", frame.line));
        rows.push(row("belongs in", format!("{}{}", printable(function), caveat.unwrap_or_default())));
    }
    rows.push(row("rule", finding.rule.clone()));
    rows.push(row("run", finding.header.plan.scenario.about.clone()));
    rows
}

fn describe_failure(file: &str, stage: &str, finding: &Finding) -> String {
    let kind = if finding.property == EXPECTATION { "a step is missing" } else { &finding.property };
    format!("{file}, stage {stage}: {kind}: {}", finding.sentence)
}

/// Returns the command that checks one stage of one script.
pub(crate) fn stage_command(grade: &Grade, stage: &StageGrade) -> String {
    format!("raftbox workshop {} --stage {}", printable(&quoted(&grade.script)), stage.stage)
}

fn sign(conclusion: Option<Conclusion>) -> (char, Style) {
    match conclusion {
        Some(Conclusion::Pass) => ('✓', GOOD),
        Some(Conclusion::Failure) => ('✗', BAD),
        _ => ('?', DOUBT),
    }
}

fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

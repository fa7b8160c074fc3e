//! Writes the ledger of a search.

use super::{About, Inputs, Searchable, Stop, Summary};
use crate::compat::failures::{load, store};
use crate::error::{Error, wrong};
use crate::files;
use crate::hunt::Outcome;
use crate::hunt::coverage::Covered;
use crate::hunt::ledger::{self, Before, Entry};
use crate::hunt::tally::{Saved, Tally};
use crate::scope::Topic;
use raftbox_event::trace::Digest;
use raftbox_scenario::judgement::{CauseKey, Exit, Failure};
use raftbox_scenario::released::failures::Broken;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, OpenOptions};
use std::io::Write as _;
use std::path::{Path, PathBuf, absolute};

/// A line of a ledger: an entry, and what a merge needs for its report.
#[derive(Serialize, Deserialize)]
pub(super) struct Line {
    #[serde(flatten)]
    pub(super) entry: Entry,
    /// One for each item of `broken`, since format 4. `raftbox merge` groups failures by its `key`. If a program did not end well,
    /// its `exit` has `machine`, `is_server`, `message`, and perhaps the failed `test`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    causes: Vec<StoredCause>,
    /// The number of events.
    #[serde(default)]
    events: u64,
    /// The counts that `raftbox merge` adds up. `counts.scope` is the scope of the seed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    counts: Option<Saved>,
    /// For a test: what this seed covers, unless a lower seed of its search is known to cover it too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) covered: Option<Vec<Covered>>,
    /// The hashes of the files and folders that programs have read or examined since the last line of the search.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    files: BTreeMap<String, String>,
    /// The first line that a search writes describes it, and so does a line without a result.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) search: Option<About>,
    /// Whether the search has ended because of its budget. An interrupted search has no such line.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) used_budget: bool,
}

/// The fields of a failure that a merge needs beside its text.
#[derive(Serialize, Deserialize)]
struct StoredCause {
    key: CauseKey,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    exit: Option<Exit>,
}

impl StoredCause {
    fn of(failure: &Failure) -> Self {
        Self { key: failure.cause.clone(), exit: failure.exit.clone() }
    }

    fn failure(self, Broken { property, event, what }: Broken) -> Failure {
        Failure { property, event, what, cause: self.key, exit: self.exit, breach: None }
    }
}

impl Line {
    /// Returns the outcome, without its digest and its coverage.
    pub(super) fn outcome(self) -> Outcome {
        let (Entry { seed, broken, .. }, tally) = (self.entry, self.counts.map(Saved::tally).unwrap_or_default());
        let failures = if self.causes.len() == broken.len() {
            self.causes.into_iter().zip(broken).map(|(cause, broken)| cause.failure(broken)).collect()
        } else {
            // Format 3 and older have only the texts.
            load(&broken)
        };
        Outcome { seed, digest: Digest(0), events: self.events, failures, tally }
    }
}

/// The content of a ledger before a search.
#[derive(Default)]
struct Earlier {
    text: String,
    before: Before,
}

/// The ledger of a search.
pub(super) struct Book {
    run: String,
    file: Option<(PathBuf, fs::File)>,
    /// The error of the first entry that could not be written. The ledger gets no more entries then.
    pub(super) problem: Option<Error>,
    /// The counts of the seeds that the search skips.
    pub(super) skipped: Tally,
    /// The files whose hashes this search has written.
    hashed: BTreeSet<PathBuf>,
}

/// Returns the summary of a search that has no program to run, and adds it to a ledger. A merge then reports no earlier results.
///
/// # Errors
/// If the ledger cannot be written.
pub fn without_program(about: About, ledger: Option<PathBuf>) -> Result<Summary, Error> {
    let state = if about.build.is_some() { "failed build" } else { "no tests" };
    let (run, wanted) = (ledger::name_of(about.name.as_bytes(), state), about.seeds.end - about.seeds.start);
    let (summary, (mut book, _)) =
        (Summary::new(about, wanted), Book::append_to(ledger, run, &|text| Before::named(text, ""))?);
    book.finish(&summary);
    book.problem.map_or(Ok(summary), Err)
}

impl Book {
    /// Opens the ledger, if there is one, and reads the earlier results of a subject.
    pub(super) fn open(file: Option<PathBuf>, subject: &Searchable<'_>) -> Result<(Self, Before), Error> {
        let (mut book, Earlier { text, mut before }) = Self::append_to(file, subject.run.clone(), &subject.before)?;
        let has_changed = |(path, then): (&String, &String)| {
            subject.inputs.as_deref().is_some_and(|inputs| hash(inputs, Path::new(path)) != *then)
        };
        // Formats 1 and 2 do not describe their searches, and can have other names for this run.
        let accepts_undescribed = subject.about.accepts(&About::default());
        // The last line of each seed, unless its files or its checks have changed.
        let (mut last, mut is_outdated) = (BTreeMap::new(), !accepts_undescribed);
        for (text, line) in ledger::lines::<Line>(&text).flatten().filter(|(_, line)| line.entry.run == book.run) {
            is_outdated = line.search.as_ref().map_or(is_outdated, |then| !subject.about.accepts(then))
                || line.files.iter().any(has_changed);
            last.insert(line.entry.seed, (!is_outdated).then_some(text));
        }
        before.held.retain(|seed| last.get(seed).map_or(accepts_undescribed, Option::is_some));
        for text in before.held.iter().filter(|seed| subject.about.has(**seed)).filter_map(|seed| *last.get(seed)?) {
            book.skipped.merge(&serde_json::from_str::<Line>(text).expect("it was read before").outcome().tally);
        }
        Ok((book, before))
    }

    fn append_to(
        file: Option<PathBuf>,
        run: String,
        read: &dyn Fn(&str) -> Result<Before, usize>,
    ) -> Result<(Self, Earlier), Error> {
        let book = Self { run, file: None, problem: None, skipped: Tally::default(), hashed: BTreeSet::new() };
        let Some(path) = file else { return Ok((book, Earlier::default())) };
        let (file, name) = (path.as_path(), path.display());
        files::check_new("--ledger", file, ledger::MARK, "ledger")?;
        let Earlier { mut text, mut before } = Earlier::default();
        if file.exists() && !files::is_device(file) {
            text = files::read_text(file, "ledger")?;
            before = read(&text)
                .map_err(|line| wrong(format!("--ledger {name}:{line}: this line is not a ledger entry; remove it")))?;
            let complete = complete(&text);
            if fs::read(file).is_ok_and(|bytes| bytes != complete.as_bytes()) {
                // The next entry must begin on a line of its own, in the same encoding.
                files::write_new("--ledger", file, complete.as_bytes())?;
            }
        }
        let opened = OpenOptions::new().create(true).append(true).open(file);
        let opened = opened.map_err(|error| wrong(format!("--ledger {name}: cannot write this file: {error}")))?;
        Ok((Self { file: Some((path, opened)), ..book }, Earlier { text, before }))
    }

    /// Adds the result of a seed, which `summary` does not have yet.
    pub(super) fn write(&mut self, outcome: &Outcome, summary: &Summary, inputs: Option<&dyn Inputs>) {
        let Some((ledger, _)) = &self.file else { return };
        // Folders that contain the ledger or the current folder are not hashed: the search writes its own reports there.
        let has_reports = |path: &Path| {
            let [folder, ledger, here] =
                [path, ledger, Path::new("")].map(|path| absolute(Path::new(".").join(path)).ok());
            folder.is_some_and(|folder| ledger.iter().chain(&here).any(|inner| inner.starts_with(&folder)))
        };
        let mut files = BTreeMap::new();
        if let Some(inputs) = inputs {
            let new =
                inputs.take_used().into_iter().filter(|path| self.hashed.insert(path.clone()) && !has_reports(path));
            files.extend(new.map(|path| (path.to_string_lossy().into_owned(), hash(inputs, &path))));
        }
        let mut tally = Cow::Borrowed(&outcome.tally);
        for (name, _) in summary.tally.recorded.of(Topic::TestName) {
            tally.to_mut().recorded.remove(Topic::TestName, name);
        }
        let line = Line {
            files,
            entry: Entry {
                run: self.run.clone(),
                seed: outcome.seed,
                digest: outcome.digest.to_string(),
                broken: store(&outcome.failures),
            },
            causes: outcome.failures.iter().map(StoredCause::of).collect(),
            events: outcome.events,
            counts: tally.saved(),
            covered: outcome.tally.coverage.beyond(&summary.tally.coverage),
            search: (summary.seeds == 0).then(|| summary.about.clone()),
            used_budget: false,
        };
        self.append(&line);
    }

    /// Describes a search in which no seed ran, because a merge would otherwise report the search before it. Also records the end
    /// of a budget, which excuses the missing seeds.
    pub(super) fn finish(&mut self, Summary { seeds, about, stopped, .. }: &Summary) {
        let used_budget = *stopped == Some(Stop::Budget);
        if *seeds == 0 || used_budget {
            // No range of seeds contains `u64::MAX`, so an older release cannot mistake this line for a passed seed.
            let entry =
                Entry { run: self.run.clone(), seed: u64::MAX, digest: ledger::NO_RUN.into(), broken: Vec::new() };
            self.append(&Line {
                entry,
                causes: Vec::new(),
                events: 0,
                counts: None,
                covered: None,
                files: BTreeMap::new(),
                search: Some(about.clone()),
                used_budget,
            });
        }
    }

    fn append(&mut self, line: &Line) {
        let Some((path, file)) = self.file.as_mut().filter(|_| self.problem.is_none()) else { return };
        let line = serde_json::to_string(line).expect("every field has a JSON form") + "\n";
        self.problem = file.write_all(line.as_bytes()).err().map(|error| files::unwritten("--ledger", path, &error));
    }
}

fn hash(inputs: &dyn Inputs, path: &Path) -> String {
    ledger::short_hash(&inputs.content(path))
}

/// Returns the complete lines of a ledger. An ended process or a full disk can leave half of the last line.
fn complete(text: &str) -> Cow<'_, str> {
    let (lines, last) = text.split_at(text.rfind('\n').map_or(0, |end| end + 1));
    if last.is_empty() || serde_json::from_str::<Entry>(last).is_err() {
        return lines.into();
    }
    format!("{text}\n").into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn half_a_line_goes_and_a_whole_one_gets_its_end() {
        let line = Entry { run: "a".into(), seed: 1, digest: "d".into(), broken: Vec::new() }.line();
        assert_eq!(complete(&line), line);
        assert_eq!(complete(line.trim_end()), line);
        assert_eq!(complete(&format!("{line}{}", &line[..9])), line);
        assert_eq!(complete(""), "");
    }
}

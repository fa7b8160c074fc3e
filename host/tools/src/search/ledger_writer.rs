//! Opens the ledger of a search, finds the seeds that the search can skip, and appends the new results.
//!
//! A ledger is a file with one line of JSON for each seed. A line names its *run*: the plan and the modules, without
//! the seed. `hunt/ledger.rs` finds the seeds that passed under that name. This module then drops each pass that is
//! outdated, because it had other checks, or because a file that the programs read has changed. With `--cover`, a pass
//! is also outdated unless its search has counted the lines of the same build.
//!
//! People pass ledgers on, so a line masks the values of `env` and `headers` in all that it quotes from programs.
//!
//! To keep the lines short, a search writes its description and the hash of each file only once. They hold for all
//! later lines of that search:
//!
//! ```text
//! seed  description  files     after an edit of b.json
//! 0     yes          a.json    skipped
//! 1     -            b.json    runs again
//! 2     -            -         runs again: it may have read b.json too
//! 3     yes          a.json    skipped: another search begins here
//! ```

use super::subject::{About, FiredProbes, Inputs, Probes, Searchable};
use super::summary::{Stop, Summary};
use crate::compat;
use crate::error::{Error, wrong};
use crate::files;
use crate::hunt::Outcome;
use crate::hunt::coverage::Covered;
use crate::hunt::ledger::StoredFailure;
use crate::hunt::ledger::{self, Before, Entry};
use crate::hunt::tally::{StoredTally, Tally};
use crate::masking::Secrets;
use crate::scope::Topic;
use raftbox_check::LibraryBug;
use raftbox_event::trace::Digest;
use raftbox_scenario::judgement::{Exit, Failure, GroupKey};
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
    /// One for each item of `broken`, since format 4. `raftbox merge` groups failures by its `key`. If a program did
    /// not end well, its `exit` has `machine`, `is_server`, `message`, and perhaps the failed `test`.
    #[serde(rename = "causes", default, skip_serializing_if = "Vec::is_empty")]
    groups: Vec<StoredGroup>,
    /// The number of events.
    #[serde(default)]
    events: u64,
    /// The counts that `raftbox merge` adds up. `counts.scope` is the scope of the seed, and `counts.measured` has its
    /// measurements.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    counts: Option<StoredTally>,
    /// For a test: what this seed covers, unless a lower seed of its search is known to cover it too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) covered: Option<Vec<Covered>>,
    /// The hashes of the files and folders that programs have read or examined since the last line of the search.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    files: BTreeMap<String, String>,
    /// With `--cover`: for each build, the probes for lines of code that have fired since the last line of the search.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    probes: FiredProbes,
    /// The first line that a search writes describes it, and so does a line without a result.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "compat::ledgers::read_search")]
    pub(super) search: Option<About>,
    /// Whether the search has ended because of its budget. An interrupted search has no such line.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) used_budget: bool,
}

/// The fields of a failure that a merge needs beside its text.
#[derive(Serialize, Deserialize)]
struct StoredGroup {
    key: GroupKey,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    exit: Option<Exit>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    library_bug: Option<LibraryBug>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    cause: Option<String>,
}

impl StoredGroup {
    fn from_failure(failure: &Failure) -> Self {
        let Failure { group, exit, library_bug, cause, .. } = failure.clone();
        Self { key: group, exit, library_bug, cause }
    }

    fn into_failure(self, StoredFailure { property, event, what }: StoredFailure) -> Failure {
        let Self { key, exit, library_bug, cause } = self;
        Failure { property, event, what, group: key, exit, library_bug, cause, breach: None }
    }
}

impl Line {
    /// Parses a line that is known to be valid, and returns its outcome, without the digest and the coverage.
    pub(super) fn parse_outcome(text: &str) -> Outcome {
        let line: Self = serde_json::from_str(text).expect("it was read before");
        let Entry { seed, broken, .. } = line.entry;
        let has_groups = line.groups.len() == broken.len();
        let failures = if has_groups {
            line.groups.into_iter().zip(broken).map(|(group, broken)| group.into_failure(broken)).collect()
        } else {
            broken.into_iter().map(compat::ledgers::failure_from_text).collect()
        };
        let tally = line.counts.map(|counts| counts.load(seed)).unwrap_or_default();
        Outcome { seed, digest: Digest(0), events: line.events, broken: failures, tally }
    }

    /// Whether one of the files in this line has another content today.
    fn has_changed_file(&self, inputs: &dyn Inputs) -> bool {
        self.files.iter().any(|(path, stored_hash)| hash_input(inputs, Path::new(path)) != *stored_hash)
    }
}

/// The content of a ledger before a search.
#[derive(Default)]
struct LedgerContent {
    text: String,
    /// The passed and the failed seeds of the run. Some passes can be outdated.
    seeds: Before,
}

/// The results of earlier searches that count for this one.
pub(super) struct EarlierResults {
    /// The seeds to skip, and those to retry.
    pub(super) seeds: Before,
    /// The counts of the skipped seeds of this shard.
    pub(super) skipped_tally: Tally,
}

impl LedgerContent {
    /// Reads an existing ledger, and repairs its end. `find_seeds` fails with the number of an invalid line.
    fn read_and_repair(path: &Path, find_seeds: &dyn Fn(&str) -> Result<Before, usize>) -> Result<Self, Error> {
        let text = files::read_text(path, "ledger")?;

        // The next entry must begin on a line of its own, in the same encoding.
        let repaired = complete_lines(&text);
        let seeds = find_seeds(&repaired).map_err(|line| {
            wrong(format!("--ledger {}:{line}: this line is not a ledger entry; remove it", path.display()))
        })?;

        if fs::read(path).is_ok_and(|bytes| bytes != repaired.as_bytes()) {
            files::write_new("--ledger", path, repaired.as_bytes())?;
        }
        Ok(Self { text, seeds })
    }

    /// Drops the outdated passes, and adds up the counts of the others. The subject gets back their fired probes.
    fn into_valid_results(self, subject: &Searchable<'_>) -> EarlierResults {
        let Self { text, mut seeds } = self;
        let own_probes = subject.probes.map(Probes::fired).unwrap_or_default();
        let accepts_undescribed =
            own_probes.is_empty() && subject.about.accepts_passes_of(&compat::ledgers::undescribed_search());

        // Find the text of the last line of each seed. `None` stands for an outdated line.
        let mut last_lines = BTreeMap::new();
        let mut is_outdated = !accepts_undescribed;
        for (line_text, line) in ledger::parse_lines::<Line>(&text).flatten() {
            if line.entry.run != subject.run_name {
                continue;
            }
            if let Some(earlier_search) = &line.search {
                let has_same_probes = own_probes.keys().all(|build| line.probes.contains_key(build));
                is_outdated = !has_same_probes || !subject.about.accepts_passes_of(earlier_search);
            }
            if !is_outdated && let Some(inputs) = subject.inputs.as_deref() {
                is_outdated = line.has_changed_file(inputs);
            }
            if !is_outdated && let Some(probes) = subject.probes {
                probes.restore(&line.probes);
            }
            last_lines.insert(line.entry.seed, if is_outdated { None } else { Some(line_text) });
        }

        // `held` has the seeds that have passed.
        seeds.held.retain(|seed| match last_lines.get(seed) {
            Some(line_text) => line_text.is_some(),
            // The seed has passed under the name that the run had in an earlier release.
            None => accepts_undescribed,
        });

        // The faults and checks of a skipped seed still count as tested.
        let mut skipped_tally = Tally::default();
        for seed in &seeds.held {
            if subject.about.shard_contains(*seed)
                && let Some(Some(line_text)) = last_lines.get(seed)
            {
                skipped_tally.merge(&Line::parse_outcome(line_text).tally);
            }
        }
        EarlierResults { seeds, skipped_tally }
    }
}

/// Returns the summary of a search that has no program to run, and adds it to a ledger. A merge then reports this
/// search, and not an earlier one.
///
/// # Errors
/// If the ledger cannot be written.
pub fn record_search_without_program(about: About, ledger: Option<PathBuf>) -> Result<Summary, Error> {
    // In the name of the run, the reason stands for the missing modules.
    let reason = if about.build.is_some() { "failed build" } else { "no tests" };
    let run_name = ledger::name_of(about.name.as_bytes(), reason);
    let seed_count = about.seeds.end - about.seeds.start;
    let summary = Summary::new(about, seed_count);

    // No earlier result matters, but an invalid line is still an error.
    let (writer, _) = LedgerWriter::open_for_append(ledger, run_name, &|text| Before::named(text, ""))?;
    writer.finish(&summary)?;
    Ok(summary)
}

/// Appends the results of a search to its ledger.
pub(super) struct LedgerWriter {
    run_name: String,
    secrets: Secrets,
    /// `None` if the search has no ledger. The writer then does nothing.
    file: Option<(PathBuf, fs::File)>,
    /// The error of the first line that could not be written. The ledger gets no more lines then.
    write_error: Option<Error>,
    /// The files and folders that earlier lines of this search have dealt with.
    known_inputs: BTreeSet<PathBuf>,
    /// The probes that earlier lines of this search have.
    known_probes: FiredProbes,
}

impl LedgerWriter {
    /// Opens the ledger, if there is one, and reads the earlier results of a subject.
    pub(super) fn open(path: Option<PathBuf>, subject: &Searchable<'_>) -> Result<(Self, EarlierResults), Error> {
        let (writer, content) = Self::open_for_append(path, subject.run_name.clone(), &subject.read_earlier_results)?;
        let writer = Self { secrets: subject.secrets.clone(), ..writer };
        Ok((writer, content.into_valid_results(subject)))
    }

    fn open_for_append(
        path: Option<PathBuf>,
        run_name: String,
        find_seeds: &dyn Fn(&str) -> Result<Before, usize>,
    ) -> Result<(Self, LedgerContent), Error> {
        let mut writer = Self {
            run_name,
            secrets: Secrets::default(),
            file: None,
            write_error: None,
            known_inputs: BTreeSet::new(),
            known_probes: FiredProbes::new(),
        };
        let Some(path) = path else { return Ok((writer, LedgerContent::default())) };

        // Refuse an existing file that is no ledger. A device, such as `/dev/stdout`, is only written.
        files::check_new("--ledger", &path, ledger::MARK, "ledger")?;
        let content = if path.exists() && !files::is_device(&path) {
            LedgerContent::read_and_repair(&path, find_seeds)?
        } else {
            LedgerContent::default()
        };

        let file = OpenOptions::new()
            .create(true)
            .append(true)
            .open(&path)
            .map_err(|error| wrong(format!("--ledger {}: cannot write this file: {error}", path.display())))?;
        writer.file = Some((path, file));
        Ok((writer, content))
    }

    /// Appends the result of a seed, which `summary` must not have yet.
    pub(super) fn write_outcome(
        &mut self,
        outcome: &Outcome,
        summary: &Summary,
        inputs: Option<&dyn Inputs>,
        probes: Option<&dyn Probes>,
    ) {
        let Some((ledger_path, _)) = &self.file else { return };

        let mut files = BTreeMap::new();
        if let Some(inputs) = inputs {
            for path in inputs.take_used() {
                let is_new = self.known_inputs.insert(path.clone());
                if is_new && !may_contain_reports(&path, ledger_path) {
                    files.insert(path.to_string_lossy().into_owned(), hash_input(inputs, &path));
                }
            }
        }

        // A search writes the name of each test only once.
        let mut tally = Cow::Borrowed(&outcome.tally);
        for (name, _) in summary.tally.recorded.items(Topic::TestName) {
            tally.to_mut().recorded.remove(Topic::TestName, name);
        }

        let failures = Vec::from_iter(outcome.broken.iter().map(|failure| masked_failure(failure, &self.secrets)));
        if !self.secrets.is_empty() {
            tally.to_mut().recorded.mask_quotes(|text| self.secrets.masked_text(text));
        }

        let probes = probes.map(|probes| self.keep_new_probes(probes.fired())).unwrap_or_default();
        let is_first_line = summary.seeds == 0;
        let entry = Entry {
            run: self.run_name.clone(),
            seed: outcome.seed,
            digest: outcome.digest.to_string(),
            broken: failures.iter().map(StoredFailure::from).collect(),
        };
        self.append(&Line {
            entry,
            groups: failures.iter().map(StoredGroup::from_failure).collect(),
            events: outcome.events,
            counts: tally.store(),
            covered: outcome.tally.coverage.beyond(&summary.tally.coverage),
            files,
            probes,
            search: if is_first_line { Some(summary.about.clone()) } else { None },
            used_budget: false,
        });
    }

    /// Returns the probes that no earlier line of this search has. The first line names each build, even without any.
    fn keep_new_probes(&mut self, fired: FiredProbes) -> FiredProbes {
        let mut new_probes = fired.clone();
        for (build, known) in std::mem::replace(&mut self.known_probes, fired) {
            let numbers = &new_probes.remove(&build).unwrap_or_default() - &known;
            if !numbers.is_empty() {
                new_probes.insert(build, numbers);
            }
        }
        new_probes
    }

    /// Ends the ledger of this search. Fails if any of its lines could not be written.
    ///
    /// Two cases need a last line without a result. If no seed ran, a merge would otherwise report the search before
    /// this one. If the time budget ran out, a merge must know that the missing seeds are no error.
    pub(super) fn finish(mut self, summary: &Summary) -> Result<(), Error> {
        let used_budget = summary.stopped == Some(Stop::Budget);
        if summary.seeds == 0 || used_budget {
            // No range of seeds contains `u64::MAX`, so an older release cannot mistake this line for a passed seed.
            let entry =
                Entry { run: self.run_name.clone(), seed: u64::MAX, digest: ledger::NO_RUN.into(), broken: Vec::new() };
            self.append(&Line {
                entry,
                groups: Vec::new(),
                events: 0,
                counts: None,
                covered: None,
                files: BTreeMap::new(),
                probes: FiredProbes::new(),
                search: Some(summary.about.clone()),
                used_budget,
            });
        }
        self.write_error.map_or(Ok(()), Err)
    }

    fn append(&mut self, line: &Line) {
        let Some((path, file)) = &mut self.file else { return };
        if self.write_error.is_some() {
            return;
        }

        let text = serde_json::to_string(line).expect("every field has a JSON form") + "\n";
        if let Err(error) = file.write_all(text.as_bytes()) {
            self.write_error = Some(files::unwritten("--ledger", path, &error));
        }
    }
}

/// Returns a failure as a ledger stores it: without its secrets, and without its violation.
fn masked_failure(failure: &Failure, secrets: &Secrets) -> Failure {
    let what = secrets.masked_text(&failure.what);
    let exit = failure.exit.clone().map(|exit| Exit { message: secrets.masked_text(&exit.message), ..exit });

    // A key has the words of its message without their digits, so no mask would find a secret there.
    let group = if what == failure.what || failure.library_bug.is_some() || failure.cause.is_some() {
        failure.group.clone()
    } else {
        GroupKey::of_message(&failure.property, exit.as_ref().map_or(&what, |exit| &exit.message))
    };
    Failure { what, exit, group, breach: None, ..failure.clone() }
}

/// Whether a folder contains the ledger or the current folder.
///
/// The search writes its own reports there. If it hashed such a folder, it would make its own passes outdated.
fn may_contain_reports(folder: &Path, ledger_path: &Path) -> bool {
    // `absolute` rejects an empty path, which means the current folder here.
    let resolve = |path: &Path| absolute(Path::new(".").join(path)).ok();
    let Some(folder) = resolve(folder) else { return false };
    let is_inside = |path: &Path| resolve(path).is_some_and(|path| path.starts_with(&folder));
    is_inside(ledger_path) || is_inside(Path::new(""))
}

fn hash_input(inputs: &dyn Inputs, path: &Path) -> String {
    ledger::short_hash(&inputs.content(path))
}

/// Returns the complete lines of a ledger. An ended process or a full disk can leave half of the last line.
fn complete_lines(text: &str) -> Cow<'_, str> {
    let last_line_start = text.rfind('\n').map_or(0, |newline| newline + 1);
    let (terminated_lines, last_line) = text.split_at(last_line_start);
    let lacks_only_newline = !last_line.is_empty() && serde_json::from_str::<serde_json::Value>(last_line).is_ok();
    if lacks_only_newline { format!("{text}\n").into() } else { terminated_lines.into() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn half_a_line_goes_and_a_whole_one_gets_its_end() {
        let line = Entry { run: "a".into(), seed: 1, digest: "d".into(), broken: Vec::new() }.line();
        assert_eq!(complete_lines(&line), line);
        assert_eq!(complete_lines(line.trim_end()), line);
        assert_eq!(complete_lines(&format!("{line}{}", &line[..9])), line);
        assert_eq!(complete_lines(""), "");
    }
}

//! The ledger of a search: a file with the result of each seed as a line of JSON.
//!
//! This module names runs, and reads their earlier results. `search/ledger_writer.rs` writes the lines, and
//! `compat/ledgers.rs` describes those of earlier releases.
//!
//! The name of a run identifies its *plan* (its scenario and other inputs) without the seed, and its *guests*, the
//! modules that the nodes run. Each line has that name, so one file can contain results of several scenarios and
//! guests. To merge two files, append one to the other. An incomplete last line is ignored. If two lines have the same
//! seed, the later one counts.
//!
//! A search skips seeds that passed with the same plan and the same guests. It runs failed seeds first, even if they
//! failed with another guest: the new guest may have fixed the bug, or may have the same bug.
//!
//! ```text
//! run        seed  result   the next search of plan-new
//! plan-old   1     failed   runs it first
//! plan-old   2     passed   runs it, because it passed only with another guest
//! plan-old   3     failed
//! plan-new   3     passed   skips it
//! ```

use crate::scope::Scope;
use raftbox_scenario::judgement::Failure;
use raftbox_scenario::plan::{Header, sha256};
use raftbox_scenario::{Library, Scenario};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The number of hexadecimal digits in a hash.
const HASH_DIGITS: usize = 16;

/// A line of a ledger.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// The name of the run: a hash of the plan without its seed, `-`, and a hash of the guests.
    pub run: String,
    /// The seed.
    pub seed: u64,
    /// The digest of the run. It is `none` in the line of a search in which no seed ran, and in the line with
    /// `used_budget`.
    pub digest: String,
    /// The properties that were violated or could not be judged. A seed that passed has none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub broken: Vec<StoredFailure>,
}

/// The text of a failure in a ledger.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StoredFailure {
    /// The name of the property. In a Go or Rust test, the name of the test.
    pub property: String,
    /// The event that violated it, from 0; `None` if it is undecided.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event: Option<u64>,
    /// The violation, or the reason why it is undecided.
    pub what: String,
}

impl From<&Failure> for StoredFailure {
    fn from(failure: &Failure) -> Self {
        Self { property: failure.property.clone(), event: failure.event, what: failure.what.clone() }
    }
}

/// Returns the name of the run of a header. It does not depend on the seed.
#[must_use]
pub fn name(header: &Header) -> String {
    let mut plan = header.clone();
    plan.plan.seed = 0;
    let guests = std::mem::take(&mut plan.guests).join(" ");
    // Ledgers have kept this form of the plan since format 2, so that a search can continue one of an earlier release.
    name_of(&plan.identity(2), &guests)
}

/// Returns the name of a run from its plan and its modules.
#[must_use]
pub fn name_of(plan: &[u8], modules: &str) -> String {
    format!("{}-{}", short_hash(plan), short_hash(modules.as_bytes()))
}

/// Returns a hash as a ledger stores it.
#[must_use]
pub fn short_hash(bytes: &[u8]) -> String {
    sha256(bytes)[..HASH_DIGITS].to_owned()
}

/// Returns the *variant* of a run: a hash of the inputs that decide its result, and are no part of its name.
///
/// These are the scenario's expectations, the faults and checks that it demands, and the sources of its `files`. The
/// steps count too, because they can expect conditions and answers.
#[must_use]
pub fn variant_hash(scenario: &Scenario, demanded: &Scope) -> String {
    let files = Vec::from_iter(scenario.programs().map(|(_, program)| &program.files));
    let parts = (&scenario.expect, &scenario.step, demanded, files);
    let bytes = serde_json::to_vec(&parts).expect("every field has a JSON form");
    short_hash(&bytes)
}

impl Entry {
    /// Returns the entry as a line.
    ///
    /// # Panics
    /// Never: every field has a JSON form.
    #[must_use]
    pub fn line(&self) -> String {
        serde_json::to_string(self).expect("every field has a JSON form") + "\n"
    }
}

/// The digest in a line that has no result, and only describes a search.
pub(crate) const NO_RUN: &str = "none";

/// The start of every ledger.
pub const MARK: &str = "{\"run\":\"";

/// Reads the entries of a ledger for the run with this name, by seed. It ignores an incomplete last line.
///
/// # Errors
/// The number, from 1, of the first line that is not an entry.
pub fn read(text: &str, run: &str) -> Result<BTreeMap<u64, Entry>, usize> {
    last_entries(text, |name| name == run)
}

/// Parses the lines of a ledger, and returns each with its text. An error is the number of an invalid line, from 1.
pub(crate) fn parse_lines<T: DeserializeOwned>(text: &str) -> impl Iterator<Item = Result<(&str, T), usize>> {
    (1..).zip(text.split_inclusive('\n')).filter_map(|(number, line)| match serde_json::from_str(line) {
        Ok(entry) => Some(Ok((line, entry))),
        // A killed process or a full disk can leave half of the last line.
        Err(_) if !line.ends_with('\n') || line.trim().is_empty() => None,
        Err(_) => Some(Err(number)),
    })
}

/// Returns the last result of each seed, among the runs with a wanted name.
fn last_entries(text: &str, is_wanted_run: impl Fn(&str) -> bool) -> Result<BTreeMap<u64, Entry>, usize> {
    let mut entries = BTreeMap::new();
    for line in parse_lines::<Entry>(text) {
        let (_, entry) = line?;
        if is_wanted_run(&entry.run) && entry.digest != NO_RUN {
            entries.insert(entry.seed, entry);
        }
    }
    Ok(entries)
}

/// The earlier results of the seeds of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Before {
    /// The seeds that passed with the same plan and the same guests.
    pub held: BTreeSet<u64>,
    /// The seeds that failed in their last run.
    pub broke: Vec<u64>,
}

/// The names that the results of a run can have in a ledger.
pub(crate) struct RunNames {
    /// The names of this plan with the same guests. Their passes and their failures count.
    pub(crate) identical: Vec<String>,
    /// The starts of the names of this plan, and of its earlier versions, with any guests. Only their failures count.
    pub(crate) related_prefixes: Vec<String>,
}

impl RunNames {
    /// Returns the names of a run that has this [`name`] in the current format.
    pub(crate) fn new(name: &str) -> Self {
        Self { identical: vec![name.to_owned()], related_prefixes: vec![plan_prefix(name).to_owned()] }
    }
}

/// Returns the part of a [`name`] that identifies the plan: the first hash, and the `-` after it.
pub(crate) fn plan_prefix(name: &str) -> &str {
    name.get(..=HASH_DIGITS).unwrap_or(name)
}

impl Before {
    /// Reads the earlier results for the run of a header from a ledger of any format. If the scenario has changed since
    /// an earlier release, the seeds that passed there run again, and the seeds that failed there are known.
    ///
    /// # Errors
    /// The number, from 1, of the first line that is not an entry.
    pub fn read_for_header(text: &str, header: &Header) -> Result<Self, usize> {
        Self::read_for_names(text, &RunNames::in_all_releases(header, Library::CURRENT))
    }

    /// Reads the earlier results for the run with this name, which has the form of [`name`].
    ///
    /// # Errors
    /// The number, from 1, of the first line that is not an entry.
    pub fn named(text: &str, name: &str) -> Result<Self, usize> {
        Self::read_for_names(text, &RunNames::new(name))
    }

    pub(crate) fn read_for_names(text: &str, names: &RunNames) -> Result<Self, usize> {
        let is_identical = |run: &str| names.identical.iter().any(|name| name == run);
        let is_related = |run: &str| names.related_prefixes.iter().any(|prefix| run.starts_with(prefix));
        let own_results = last_entries(text, is_identical)?;

        // A result of this very run counts more than one of another guest, even if that one is later.
        let mut all_results = last_entries(text, is_related)?;
        all_results.extend(own_results.clone());

        let passed = own_results.into_values().filter(|entry| entry.broken.is_empty());
        let failed = all_results.into_values().filter(|entry| !entry.broken.is_empty());
        Ok(Self { held: passed.map(|entry| entry.seed).collect(), broke: failed.map(|entry| entry.seed).collect() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_scenario::Setting;
    use raftbox_scenario::compat::kept_releases::RELEASES;
    use raftbox_scenario::plan::Plan;

    #[test]
    fn what_broke_with_another_guest_comes_first_and_what_held_is_run_again() {
        let header = |guest: &str| {
            let plan = Plan { scenario: Scenario::default(), seed: 3, interventions: Vec::new() };
            Header::new(plan, guest.to_owned())
        };
        let broken = vec![StoredFailure { property: "notes".into(), event: None, what: "x".into() }];
        let line = |guest: &str, seed, broke: bool| {
            let broken = if broke { broken.clone() } else { Vec::new() };
            Entry { broken, ..entry(&name(&header(guest)), seed, "d") }.line()
        };
        let text = [line("a", 1, true), line("a", 2, false), line("a", 4, true), line("b", 4, false)].concat();
        let read = |guest: &str| Before::read_for_header(&text, &header(guest)).unwrap();
        assert_eq!(read("a"), Before { held: [2].into(), broke: vec![1, 4] });
        assert_eq!(read("b"), Before { held: [4].into(), broke: vec![1] });
        assert_eq!(read("c"), Before { held: [].into(), broke: vec![1] }, "seed 4 passed in its last run");
    }

    #[test]
    fn a_changed_scenario_keeps_the_seeds_that_broke() {
        // The next version has more nodes in its scenario, and more clients in its profile.
        let (_, chaos) = Library::CURRENT.scenarios.iter().find(|(name, _)| *name == "chaos").unwrap();
        let mut chaos: toml::Table = toml::from_str(chaos).unwrap();
        chaos.insert("nodes".into(), 7.into());
        let chaos = toml::to_string(&chaos).unwrap();
        let profiles =
            Library::CURRENT.profiles.iter().map(|(name, text)| (*name, text.replace("count = ", "count = 1")));
        let profiles: Vec<(&str, String)> = profiles.collect();
        let profiles: Vec<(&str, &str)> = profiles.iter().map(|(name, text)| (*name, text.as_str())).collect();
        let next = Library { scenarios: &[("chaos", chaos.as_str())], profiles: &profiles };
        let texts = RELEASES[RELEASES.len() - 1].texts();
        let own = |library: Library<'_>| library.read("mine", "profile = \"chaos\"\nfor = \"3s\"", None, None).unwrap();
        let built_in = |library: Library<'_>| library.built_in("chaos", None).unwrap();
        for [then, now] in [[texts.with(own), own(next)], [texts.with(built_in), built_in(next)]] {
            let header = |mut scenario: Scenario, guest: &str| {
                scenario.node.insert("check_quorum".into(), Setting::Switch(false));
                Header::new(Plan { scenario, seed: 0, interventions: Vec::new() }, guest.into())
            };
            let then = name(&header(then, "a"));
            let broken = vec![StoredFailure { property: "liveness".into(), event: None, what: "x".into() }];
            let text = entry(&then, 1, "1").line() + &Entry { broken, ..entry(&then, 2, "2") }.line();
            for guest in ["a", "b"] {
                let changed = header(now.clone(), guest);
                assert_ne!(plan_prefix(&name(&changed)), plan_prefix(&then));
                let before = Before::read_for_names(&text, &RunNames::in_all_releases(&changed, next));
                assert_eq!(before, Ok(Before { held: [].into(), broke: vec![2] }), "{guest}");
            }
            // With other settings it is another run.
            let mut other = header(now, "a");
            other.plan.scenario.node.clear();
            assert_eq!(Before::read_for_names(&text, &RunNames::in_all_releases(&other, next)), Ok(Before::default()));
        }
    }

    fn entry(run: &str, seed: u64, digest: &str) -> Entry {
        Entry { run: run.into(), seed, digest: digest.into(), broken: Vec::new() }
    }

    #[test]
    fn two_ledgers_are_one_behind_the_other_and_the_later_line_counts() {
        let broken = vec![StoredFailure { property: "notes".into(), event: Some(7), what: "a\nline".into() }];
        let last = Entry { broken, ..entry("a", 1, "3") };
        let lines = [entry("a", 1, "1"), entry("b", 1, "2"), last.clone(), entry("a", 2, "4")];
        let text: String = lines.iter().map(Entry::line).collect();
        assert!(text.lines().count() == 4 && text.starts_with(MARK));
        let read = read(&text, "a").unwrap();
        assert_eq!(read.into_values().collect::<Vec<_>>(), [last, entry("a", 2, "4")]);
    }

    #[test]
    fn a_last_line_that_was_cut_off_is_left_out_and_any_other_is_told() {
        let text = entry("a", 1, "1").line() + &entry("a", 2, "2").line();
        assert_eq!(read(&text[..text.len() - 3], "a").unwrap().len(), 1);
        assert_eq!(read(&format!("{text}hello\n"), "a"), Err(3));
    }
}

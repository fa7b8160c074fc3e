//! The ledger of a hunt: the result of each seed as a line of JSON.
//!
//! A line identifies the plan and the guests of its run, so one file can contain results of several scenarios and
//! guests. To merge two files, append one to the other. An incomplete last line is ignored. If two lines have the same
//! seed, the later one counts.
//!
//! A hunt skips seeds that passed with the same plan and the same guests. It runs failed seeds first, even if they failed
//! with another guest: the new guest may have fixed the bug, or may have the same bug.
//!
//! A built-in scenario can change between releases, and so the hash of its plan changes. To find the results of an
//! earlier release, raftbox computes the hash that the plan had there.
//!
//! | format | `run` in a line | written by |
//! |---|---|---|
//! | 1 | a hash of plan and guests together, 16 digits | 0.1.0 |
//! | 2 | a hash of the plan, `-`, and a hash of the guests | 0.1.1 and 0.1.2. For programs: one hash of 32 digits |
//! | 3 | the same for guests, programs and tests. A line also has counts, for `raftbox merge` | 0.1.3 |
//! | 4 | the same. A line also has the key of the cause of each failure, and the scope. A search without a seed has a line too, and so has the end of a budget | since 0.1.4 |

use crate::scope::Scope;
use raftbox_scenario::plan::{Header, Plan, sha256};
use raftbox_scenario::release::RELEASES;
use raftbox_scenario::released::failures::Broken;
use raftbox_scenario::{Library, Scenario};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// A line of a ledger.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// The name of the run: a hash of the plan without its seed, `-`, and a hash of the guests.
    pub run: String,
    /// The seed.
    pub seed: u64,
    /// The digest of the run. It is `none` in the line of a search in which no seed ran, and in the line with `used_budget`.
    pub digest: String,
    /// The properties that were violated or could not be judged. A seed that passed has none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub broken: Vec<Broken>,
}

/// Returns the name of the run of a header. It does not depend on the seed.
#[must_use]
pub fn name(header: &Header) -> String {
    let mut plan = header.clone();
    plan.plan.seed = 0;
    let guests = std::mem::take(&mut plan.guests).join(" ");
    name_of(&plan.bytes_of_format_2(), &guests)
}

/// Returns the name of a run from its plan and its modules.
#[doc(hidden)]
#[must_use]
pub fn name_of(plan: &[u8], modules: &str) -> String {
    format!("{}-{}", short_hash(plan), short_hash(modules.as_bytes()))
}

/// Returns a hash as a ledger stores it.
#[doc(hidden)]
#[must_use]
pub fn short_hash(bytes: &[u8]) -> String {
    sha256(bytes)[..16].to_owned()
}

/// Returns a hash of all that a scenario expects and demands, and of the sources of its `files`. Its steps can expect facts and answers.
#[doc(hidden)]
#[must_use]
pub fn variant(scenario: &Scenario, demanded: &Scope) -> String {
    let files = Vec::from_iter(scenario.programs().map(|(_, program)| &program.files));
    let parts = (&scenario.expect, scenario.store().step, demanded, files);
    let bytes = serde_json::to_vec(&parts).expect("every field has a JSON form");
    short_hash(&bytes)
}

/// Returns the name of the run of a header in format 1.
fn name_of_format_1(header: &Header) -> String {
    let mut header = header.clone();
    header.plan.seed = 0;
    short_hash(&header.bytes_of_format_1())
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
    entries(text, |name| name == run)
}

/// Reads the lines of a ledger, each with its text. An error has the number of its line. An incomplete last line is none.
pub(crate) fn lines<T: DeserializeOwned>(text: &str) -> impl Iterator<Item = Result<(&str, T), usize>> {
    (1..).zip(text.split_inclusive('\n')).filter_map(|(number, line)| match serde_json::from_str(line) {
        Ok(entry) => Some(Ok((line, entry))),
        Err(_) if !line.ends_with('\n') || line.trim().is_empty() => None,
        Err(_) => Some(Err(number)),
    })
}

fn entries(text: &str, is_wanted: impl Fn(&str) -> bool) -> Result<BTreeMap<u64, Entry>, usize> {
    let all = lines::<Entry>(text)
        .filter(|line| line.as_ref().map_or(true, |(_, entry)| is_wanted(&entry.run) && entry.digest != NO_RUN));
    all.map(|line| line.map(|(_, entry)| (entry.seed, entry))).collect()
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
struct Names {
    /// The names of this plan with the same guests.
    same: Vec<String>,
    /// The starts of the names of this plan, and of the versions that it had in earlier releases, with any guests.
    any: Vec<String>,
}

impl Names {
    /// Returns the names of a run that has this [`name`] in the current format.
    fn of(name: &str) -> Self {
        Self { same: vec![name.to_owned()], any: vec![plan_of(name).to_owned()] }
    }

    /// Returns the names of the run of a header. `today` has the built-in scenarios of this version.
    fn of_header(header: &Header, today: Library<'_>) -> Self {
        let mut names = Self::of(&name(header));
        names.same.push(name_of_format_1(header));
        for release in RELEASES {
            let Some(scenario) = release.version_from(today, &header.plan.scenario) else { continue };
            let own = release.guest_hashes(&scenario);
            let then = Header { plan: Plan { scenario, ..header.plan.clone() }, ..header.clone() };
            names.any.push(plan_of(&name(&then)).to_owned());
            // Format 1 has the texts of the scenario and the guests in the same hash.
            let list = if then.bytes() == header.bytes() { &mut names.same } else { &mut names.any };
            list.push(name_of_format_1(&then));
            names.any.extend(own.map(|guests| name_of_format_1(&Header { guests, ..then })));
        }
        names
    }
}

/// Returns the part of a [`name`] that identifies the plan.
pub(crate) fn plan_of(name: &str) -> &str {
    name.get(..17).unwrap_or(name)
}

impl Before {
    /// Reads the earlier results for the run of a header from a ledger of any format. If the scenario has changed since
    /// an earlier release, the seeds that passed there run again, and the seeds that failed there are known.
    ///
    /// # Errors
    /// The number, from 1, of the first line that is not an entry.
    #[doc(hidden)]
    pub fn of_run(text: &str, header: &Header) -> Result<Self, usize> {
        Self::of(text, &Names::of_header(header, Library::CURRENT))
    }

    /// Reads the earlier results for the run with this name, which has the form of [`name`].
    ///
    /// # Errors
    /// The number, from 1, of the first line that is not an entry.
    pub fn named(text: &str, name: &str) -> Result<Self, usize> {
        Self::of(text, &Names::of(name))
    }

    /// Does the same as [`named`](Self::named) for a run of programs. Release 0.1.2 named it by a hash of the text `earlier`.
    #[doc(hidden)]
    pub fn of_programs(text: &str, name: &str, earlier: &str) -> Result<Self, usize> {
        let (mut names, earlier) = (Names::of(name), sha256(earlier.as_bytes())[..32].to_owned());
        names.same.push(earlier.clone());
        names.any.push(earlier);
        Self::of(text, &names)
    }

    fn of(text: &str, names: &Names) -> Result<Self, usize> {
        let same = entries(text, |run| names.same.iter().any(|name| name == run))?;
        let mut last = entries(text, |run| names.any.iter().any(|start| run.starts_with(start)))?;
        last.extend(same.clone());
        let broke = last.into_values().filter(|entry| !entry.broken.is_empty()).map(|entry| entry.seed).collect();
        let held = same.into_values().filter(|entry| entry.broken.is_empty()).map(|entry| entry.seed).collect();
        Ok(Self { held, broke })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_scenario::Setting;

    #[test]
    fn what_broke_with_another_guest_comes_first_and_what_held_is_run_again() {
        let header = |guest: &str| {
            let plan = Plan { scenario: Scenario::default(), seed: 3, interventions: Vec::new() };
            Header::new(plan, guest.to_owned())
        };
        let broken = vec![Broken { property: "notes".into(), event: None, what: "x".into() }];
        let line = |guest: &str, seed, broke: bool| {
            let broken = if broke { broken.clone() } else { Vec::new() };
            Entry { broken, ..entry(&name(&header(guest)), seed, "d") }.line()
        };
        let text = [line("a", 1, true), line("a", 2, false), line("a", 4, true), line("b", 4, false)].concat();
        let read = |guest: &str| Before::of_run(&text, &header(guest)).unwrap();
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
            let broken = vec![Broken { property: "liveness".into(), event: None, what: "x".into() }];
            let text = entry(&then, 1, "1").line() + &Entry { broken, ..entry(&then, 2, "2") }.line();
            for guest in ["a", "b"] {
                let changed = header(now.clone(), guest);
                assert_ne!(plan_of(&name(&changed)), plan_of(&then));
                let before = Before::of(&text, &Names::of_header(&changed, next));
                assert_eq!(before, Ok(Before { held: [].into(), broke: vec![2] }), "{guest}");
            }
            // With other settings it is another run.
            let mut other = header(now, "a");
            other.plan.scenario.node.clear();
            assert_eq!(Before::of(&text, &Names::of_header(&other, next)), Ok(Before::default()));
        }
    }

    fn entry(run: &str, seed: u64, digest: &str) -> Entry {
        Entry { run: run.into(), seed, digest: digest.into(), broken: Vec::new() }
    }

    #[test]
    fn two_ledgers_are_one_behind_the_other_and_the_later_line_counts() {
        let broken = vec![Broken { property: "notes".into(), event: Some(7), what: "a\nline".into() }];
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

//! Reads the ledgers of earlier releases. A ledger is a file with the result of each seed, as a line of JSON.
//!
//! A line stores no format number, and one file can have lines of several releases. So the format shows only in the
//! name of the run, and in the fields that are missing.
//!
//! A *plan* is a scenario with a seed. *Guests* are the WebAssembly modules of Raft nodes, and *programs* are ordinary
//! servers. The *scope* counts what a run has really tested. A *variant* is a hash of the inputs that decide a result
//! and are not in the name of the run, such as expectations.
//!
//! | format | written by | `run` in a line | new content |
//! |---|---|---|---|
//! | 1 | 0.1.0 | one hash of plan and guests, 16 digits | |
//! | 2 | 0.1.1, 0.1.2 | a hash of the plan, `-`, and a hash of the guests. For programs: one hash of 32 digits | |
//! | 3 | 0.1.3 | the two hashes, also for programs and tests | counts for `raftbox merge`, and `search` |
//! | 4 | since 0.1.4 | the same | keys of causes, the scope, and lines for a search without a seed or a used budget |

use crate::hunt::ledger::StoredFailure;
use crate::hunt::ledger::{self, Before, RunNames, plan_prefix, short_hash};
use crate::hunt::tally::Tally;
use crate::scope::{Absence, Item, Scope, Topic};
use crate::search::About;
use raftbox_check::Breach;
use raftbox_observe::EventRef;
use raftbox_scenario::Library;
use raftbox_scenario::compat::kept_releases::RELEASES;
use raftbox_scenario::compat::schedule_flag::without_schedule;
use raftbox_scenario::judgement::Failure;
use raftbox_scenario::plan::{Header, Plan, sha256};
use serde::{Deserialize, Deserializer};
use std::collections::BTreeMap;

/// The information that the description of a search lacks, because an earlier release wrote it.
pub(crate) struct SearchQuirks {
    /// No line records the end of the budget. So a merge assumes that a search with a budget has used it up.
    pub(crate) lacks_end_of_budget: bool,
    /// The description has neither `variant` nor `folder`. So its passes count for each variant and folder.
    pub(crate) lacks_variant: bool,
}

impl SearchQuirks {
    pub(crate) fn from_stored(search: &About) -> Self {
        // Format 4 always writes `twice` for a search that ran.
        Self { lacks_end_of_budget: search.twice.is_none(), lacks_variant: search.variant.is_none() }
    }
}

/// Returns the description to assume for lines of the formats 1 and 2, which do not describe their search.
pub(crate) fn undescribed_search() -> About {
    About::default()
}

/// Reads the description of a search. Up to release 0.1.7, the command of a Go test had the flag `--schedule`.
pub(crate) fn read_search<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<About>, D::Error> {
    let mut search = Option::<About>::deserialize(deserializer)?;
    if let Some(About { command: Some([before_seed, after_seed]), invocation, .. }) = &mut search
        && before_seed.starts_with("raftbox go test")
    {
        for text in invocation.iter_mut().chain([after_seed]) {
            *text = without_schedule(&Vec::from_iter(text.split(' '))).join(" ");
        }
    }
    Ok(search)
}

/// The variant to assume for lines of format 3, which name none.
///
/// A later search of the same run has skipped their seeds, so they belong to the variant of that search.
pub(crate) struct AssumedVariants {
    by_run: BTreeMap<String, String>,
}

impl AssumedVariants {
    /// Takes the searches of all ledgers, each with the name of its run. The last variant of a run counts.
    pub(crate) fn from_searches(searches: impl Iterator<Item = (String, About)>) -> Self {
        Self { by_run: searches.filter_map(|(run, search)| Some((run, search.variant?))).collect() }
    }

    pub(crate) fn get(&self, run: &str) -> Option<&String> {
        self.by_run.get(run)
    }
}

/// Adds the steps that never had an effect, if the counts come from lines before format 4. Those have no scope.
pub(crate) fn add_steps_if_scope_is_missing(tally: &Tally, scope: &mut Scope) {
    if tally.recorded.is_empty() {
        for remark in tally.never_happened() {
            scope.add(Topic::Step, remark, Item::counted(0).if_absent(Absence::Notable, remark));
        }
    }
}

/// Returns the name of the run of a header in format 1.
fn name_in_format_1(header: &Header) -> String {
    let mut header = header.clone();
    header.plan.seed = 0;
    short_hash(&header.identity(1))
}

impl RunNames {
    /// Returns the names that the run of a header has in this release, and had in earlier ones.
    ///
    /// A built-in scenario can change between releases, and the hash of its plan changes with it. So this computes the
    /// hash that the plan had in each release. `current_library` has the built-in scenarios of this one.
    pub(crate) fn in_all_releases(header: &Header, current_library: Library<'_>) -> Self {
        let mut names = Self::new(&ledger::name(header));
        names.identical.push(name_in_format_1(header));

        for release in RELEASES {
            let Some(scenario) = release.version_from(current_library, &header.plan.scenario) else { continue };
            let released_guests = release.guest_hashes(&scenario);
            let old_header = Header { plan: Plan { scenario, ..header.plan.clone() }, ..header.clone() };
            names.related_prefixes.push(plan_prefix(&ledger::name(&old_header)).to_owned());

            // Format 1 also hashes the descriptions in a scenario, so even an unchanged run can have had another name.
            if old_header.bytes() == header.bytes() {
                names.identical.push(name_in_format_1(&old_header));
            } else {
                names.related_prefixes.push(name_in_format_1(&old_header));
            }

            // Format 1 hashes the plan and the guests together. So lines with other guests can be found only if their
            // hashes are known, which is true of the guests that came with the release.
            if let Some(guests) = released_guests {
                names.related_prefixes.push(name_in_format_1(&Header { guests, ..old_header }));
            }
        }
        names
    }
}

impl Before {
    /// Does the same as [`named`](Self::named) for a run of programs, which release 0.1.2 named by a hash of
    /// `old_description`.
    pub fn read_for_programs(text: &str, name: &str, old_description: &str) -> Result<Self, usize> {
        let old_name = sha256(old_description.as_bytes())[..32].to_owned();
        let mut names = RunNames::new(name);
        names.identical.push(old_name.clone());
        names.related_prefixes.push(old_name);
        Self::read_for_names(text, &names)
    }
}

/// Recovers a failure from a line that has only its text. The time of its violation is unknown.
pub(crate) fn failure_from_text(StoredFailure { property, event, what }: StoredFailure) -> Failure {
    match event {
        Some(event) => Breach::from_ledger_text(&property, EventRef { event, at: 0 }, &what).into(),
        None => Failure::new(&property, None, what),
    }
}

//! The requests of one `raftbox test`: one for each kept file and each search, with the user's flags.
//!
//! A *kept file* is a regression test from `raftbox keep`. A *shard* is one machine's part of the seeds.

use super::kept_request;
use super::target::Target;
use crate::Error;
use crate::cli::arguments::request::Request;
use crate::cli::arguments::subject_flags;
use crate::cli::arguments::test::{JUNIT, OwnFlags};
use crate::cli::results::runs::Runs;
use crate::cli::work::project::DefaultSearch;
use crate::kept::KeptFile;
use crate::paths::real_path;
use raftbox_tools::error::wrong;
use raftbox_tools::search::shard;
use std::collections::BTreeSet;
use std::ffi::OsString;
use std::hash::{BuildHasher as _, RandomState};
use std::io;
use std::path::PathBuf;

/// The number of seeds for `--fresh-seeds`, if no flag and no project gives one.
const USUAL_SEED_COUNT: u64 = 100;

/// Fresh seeds begin at a multiple of this, so that their numbers stay readable. The multiplier is random, and below
/// this number too.
const FRESH_SEED_BLOCK: u64 = 1_000_000;

/// All that one `raftbox test` runs.
#[derive(Default)]
pub(super) struct Plan {
    pub(super) jobs: Vec<Job>,
    /// The folder of `--artifacts`.
    pub(super) artifacts: Option<PathBuf>,
    /// The files and flags that have no effect, for the user.
    pub(super) notes: BTreeSet<String>,
    /// The Raft library of a project that has only its tests to run, because it has no cluster file.
    pub(super) unused_raft_library: Option<String>,
    /// The first seed of each search, with `--fresh-seeds`.
    fresh_seed: Option<u64>,
}

/// A kept file, or the searches of one argument. The last line of the output counts jobs.
pub(super) struct Job {
    pub(super) name: String,
    pub(super) requests: Vec<Request>,
    pub(super) kept_file: Option<KeptFile>,
    pub(super) has_users_seeds: bool,
    /// Whether its commands say more than the user's own command line.
    pub(super) is_printed: bool,
}

impl Plan {
    pub(super) fn new(targets: Vec<Target>, flags: &[OsString]) -> Result<Self, Error> {
        let mut plan = Self::default();
        for target in targets {
            plan.unused_raft_library = plan.unused_raft_library.take().or(target.unused_raft_library);
            if target.is_kept_file {
                plan.add_named_kept_files(target.kept_files, flags)?;
            } else if target.searches.is_empty() {
                plan.add_folder_of_kept_files(target.kept_files, flags)?;
            } else {
                plan.add_project(target.kept_files, target.searches, flags)?;
            }
        }

        if plan.jobs.len() > 1 {
            plan.jobs.iter_mut().for_each(|job| job.is_printed = true);
        }
        Ok(plan)
    }

    pub(super) fn requests(&self) -> impl Iterator<Item = &Request> {
        self.jobs.iter().flat_map(|job| &job.requests)
    }

    /// Parses the user's flags for some runs.
    fn parse(&mut self, runs: Runs, flags: &[OsString]) -> Result<(Request, OwnFlags), Error> {
        let (mut request, own_flags) = subject_flags::parse_test(runs, flags)?;
        if let Some(folder) = &own_flags.artifacts {
            request.execution.reports.junit.get_or_insert_with(|| folder.join(JUNIT));
            self.artifacts = Some(folder.clone());
        }
        Ok((request, own_flags))
    }

    /// Adds kept files that the user has named. They take all flags.
    fn add_named_kept_files(&mut self, kept_files: Vec<KeptFile>, flags: &[OsString]) -> Result<(), Error> {
        for file in kept_files {
            let stored = kept_request::read(&file)?;
            let (mut request, _) = self.parse(stored.runs, flags)?;
            request.execution.twice |= stored.execution.twice;
            self.add_kept_file(file, request);
        }
        Ok(())
    }

    /// Adds the files of a folder `raftbox-kept`. They take only the flags that do not change what they test.
    fn add_folder_of_kept_files(&mut self, kept_files: Vec<KeptFile>, flags: &[OsString]) -> Result<(), Error> {
        // Clusters have more of those flags than tests, and `false` sorts first.
        let Some(example) = kept_files.iter().min_by_key(|file| file.kept.is_of_test()) else { return Ok(()) };
        let (users_request, _) = self.parse(Runs::new(kept_request::kind_of_subject(example)), flags)?;

        let ignored = kept_request::unshared_flags(&users_request)?;
        if !ignored.is_empty() {
            self.notes.insert(format!("these kept files run their own seeds and settings, and ignore{ignored}"));
        }
        self.add_kept_files(kept_files, &users_request)
    }

    /// Adds the searches of a project or a file, with its kept files.
    fn add_project(
        &mut self,
        kept_files: Vec<KeptFile>,
        searches: Vec<DefaultSearch>,
        flags: &[OsString],
    ) -> Result<(), Error> {
        let mut job = Job {
            name: String::new(),
            requests: Vec::new(),
            kept_file: None,
            has_users_seeds: false,
            is_printed: false,
        };
        let mut reason_to_skip = None;
        for search in searches {
            let guest = search.runs.changes.guest.clone();
            let (mut request, own_flags) = self.parse(search.runs, flags)?;

            // The user's seeds or budget replace both the default seeds and the default budget.
            job.has_users_seeds = request.has_seeds();
            request.fill_budget_with_seeds();
            if !request.has_seeds() {
                request.runs.seeds.clone_from(&search.seeds);
                request.execution.budget = search.budget;
            }
            reason_to_skip = reason_to_skip_kept_files(&request);
            if own_flags.fresh_seeds {
                self.move_seeds(&mut request)?;
            }

            let has_default_seeds = !job.has_users_seeds && search.seeds.is_some();
            job.is_printed |= !search.is_named || guest.is_some() || has_default_seeds || own_flags.fresh_seeds;
            job.name = match guest {
                Some(guest) if !search.is_named => guest.to_string_lossy().into_owned(),
                _ => request.runs.subject.name(),
            };
            job.requests.push(request);
        }

        if let Some(reason) = reason_to_skip {
            if !kept_files.is_empty() {
                self.notes.insert(format!("no kept file runs {reason}"));
            }
        } else if let Some(users_request) = job.requests.first() {
            self.add_kept_files(kept_files, users_request)?;
        }
        self.jobs.push(job);
        Ok(())
    }

    fn add_kept_files(&mut self, kept_files: Vec<KeptFile>, users_request: &Request) -> Result<(), Error> {
        for file in kept_files {
            let mut request = kept_request::read(&file)?;
            kept_request::share_flags(users_request, &mut request);
            self.add_kept_file(file, request);
        }
        Ok(())
    }

    /// Adds a kept file, unless another argument has added it.
    fn add_kept_file(&mut self, file: KeptFile, mut request: Request) {
        let path = real_path(&file.path);
        if self.jobs.iter().flat_map(|job| &job.kept_file).any(|other| real_path(&other.path) == path) {
            return;
        }

        // A kept file passes only if all its seeds have run. So it has no budget, and no shard of a job scheduler.
        let has_users_seeds = request.has_seeds();
        if !has_users_seeds {
            request.runs.seeds = Some(0..file.kept.seeds);
            request.execution.budget = None;
            request.execution.shard = Some((1, 1));
        }
        self.jobs.push(Job {
            name: file.path.to_string_lossy().into_owned(),
            requests: vec![request],
            is_printed: !has_users_seeds || file.kept.is_of_test(),
            kept_file: Some(file),
            has_users_seeds,
        });
    }

    /// Lets the seeds of a search begin at a random seed. Their number stays.
    fn move_seeds(&mut self, request: &mut Request) -> Result<(), Error> {
        if request.execution.shard.is_some() {
            return Err(wrong("--fresh-seeds gives each machine its own seeds, so it needs no --shard"));
        }
        let count = request.runs.seeds.as_ref().map_or(USUAL_SEED_COUNT, |seeds| seeds.end - seeds.start);
        if count == 1 {
            return Err(wrong("--fresh-seeds needs a range of seeds, such as --seeds 0..1000"));
        }

        let first_seed = *self.fresh_seed.get_or_insert_with(draw_first_seed);
        request.runs.seeds = Some(first_seed..first_seed.saturating_add(count));
        // Each task of a job scheduler draws its own range, so it runs all of that.
        request.execution.shard = Some((1, 1));
        Ok(())
    }
}

#[allow(clippy::disallowed_types, reason = "the output has the seeds, so each run still repeats")]
fn draw_first_seed() -> u64 {
    (1 + RandomState::new().hash_one(0) % (FRESH_SEED_BLOCK - 1)) * FRESH_SEED_BLOCK
}

/// Returns the reason why no kept file runs before a search, if there is one.
fn reason_to_skip_kept_files(request: &Request) -> Option<&'static str> {
    // Without the flag, the environment can name the shard. Any range of several seeds gives the same one.
    let of_scheduler = || shard::of_this_process(&(0..USUAL_SEED_COUNT), &mut io::sink());
    let (shard_number, _) = request.execution.shard.unwrap_or_else(of_scheduler);

    if request.runs.chosen_seed().is_some() {
        Some("with a single seed")
    } else if request.execution.pack.is_some() {
        Some("with --pack, and the pack has none; `raftbox test raftbox-kept` runs them")
    } else if request.outputs.comparison.is_some() {
        Some("with --compare")
    } else if shard_number > 1 {
        Some("in a later shard")
    } else {
        None
    }
}

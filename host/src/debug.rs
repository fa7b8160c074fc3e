//! Opens a run in the debugger: builds its programs again with debug information, and records a replay with them.
//!
//! The debugger adds a *probe*, a call of the host, before each statement. Its replay must have the same events as the
//! original run. An unoptimised build shows the most variables, but is the least likely to give the same run. So
//! [`Target::open`] tries each `Variant` of the build in turn, and takes the first one that does:
//!
//! ```text
//! unoptimised                  gives another run: refused
//! optimised, with variables    gives the same run: the session uses this build
//! line tables only             not tried
//! ```
//!
//! The cache (a `Memo`) keeps that session, so further questions about the run need no build.

pub(crate) mod cover;
pub(crate) mod errors;
mod rebuild;

pub(crate) use errors::convert;
pub(crate) use rebuild::{Build, can_open, compile_programs};

use crate::Error;
use crate::cluster::Nodes;
use crate::environment::Environment;
use raftbox_debug::{ClusterRun, Session, Subject};
use raftbox_event::trace::Keep;
use raftbox_scenario::judgement::Known;
use raftbox_scenario::plan::Header;
use raftbox_toolchain::debug::Variant;
use raftbox_toolchain::memo::Memo;
use raftbox_tools::run_file::RunFile;
use rebuild::{Compile, Rebuild};
use serde::{Deserialize, Serialize};
use std::rc::Rc;
use xxhash_rust::xxh3::Xxh3;

/// A run, and the way to build its programs again.
pub(crate) struct Target<'a> {
    /// The run, of a cluster or of a test.
    pub(crate) subject: Subject,
    /// Identifies the run and its code in the cache.
    pub(crate) key: String,
    /// The builds to try, the best first.
    pub(crate) variants: Vec<Variant>,
    pub(crate) build: Build<'a>,
    pub(crate) compile: Compile<'a>,
}

/// The build that a session uses.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Choice {
    pub(crate) variant: Variant,
    /// The reason why the build before it in the list was refused.
    pub(crate) refusal: Option<String>,
    /// Renaming a variable can leave the module unchanged. So a cached session is valid only for the same sources.
    sources_hash: u64,
}

/// The first violation in a run of a cluster.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Violation {
    pub(crate) property: String,
    pub(crate) event: u64,
}

impl<'a> Target<'a> {
    /// Returns a run of a cluster with its violation of `property`, or else with its first one.
    ///
    /// The run is that of a `file`, or else that of the plan in `header`.
    pub(crate) fn of_cluster(
        nodes: &Nodes,
        header: &Header,
        file: Option<&RunFile>,
        property: Option<&str>,
        environment: &'a Environment,
    ) -> Result<(Self, Option<Violation>), Error> {
        let rebuild = Rebuild::of(nodes, &header.plan.scenario, environment)?;
        let Rebuild { kinds, replaced_kinds, files_key, variants, build, compile } = rebuild;

        let digest = file.map(|file| file.head.digest);
        let key = format!("{} {files_key} {digest:?} {property:?}", String::from_utf8_lossy(&header.bytes()));
        let _progress = environment.show_progress(&format!("running seed {}", header.plan.seed));
        let (events, violation) = record_events(nodes, header, file, property, Memo::new(&environment.builds(), &key))?;

        let failure = violation.as_ref().map(|violation| violation.event);
        let run = ClusterRun { file: events, kinds, replaced_kinds, failure };
        Ok((Self { subject: Subject::Cluster(run.into()), key, variants, build, compile }, violation))
    }

    /// Returns the session, from the cache if it has one.
    ///
    /// The user's own files get probes. So does each other file whose name contains one of `included`.
    pub(crate) fn open(self, included: &[String], environment: &Environment) -> Result<(Session, Choice), Error> {
        let compile = |modules: &[&[u8]]| {
            (self.compile)(modules).map_err(|error| raftbox_debug::Error::Unable(error.to_string()))
        };
        let subject = Rc::new(self.subject);
        let memo = Memo::new(&environment.builds(), &format!("debugger {} {:?} {included:?}", self.key, self.variants));
        if let Some((choice, saved)) = memo.as_ref().and_then(Memo::read::<Choice>)
            && let Ok(session) = Session::restore(Rc::clone(&subject), saved, &compile)
            && hash_sources(&session) == choice.sources_hash
        {
            return Ok((session, choice));
        }

        let mut refusal = None;
        for variant in self.variants.iter().copied() {
            let progress = environment.show_build(&format!("compiling {}", describe(variant)));
            let builds = (self.build)(variant, included)?;
            drop(progress);

            let _progress = environment.show_progress(&format!("recording the run with {}", describe(variant)));
            match Session::record(Rc::clone(&subject), builds, included, &compile) {
                Ok(session) => {
                    let choice = Choice { variant, refusal, sources_hash: hash_sources(&session) };
                    if let Some(memo) = memo {
                        memo.write(&choice, &session.save());
                    }
                    return Ok((session, choice));
                }
                Err(raftbox_debug::Error::OtherRun(reason)) => {
                    refusal = Some(format!("{} gives another run: {reason}", describe(variant)));
                }
                Err(error) => return Err(convert(error)),
            }
        }
        Err(Error::File(format!("the debugger cannot show this run, because even {}", refusal.unwrap_or_default())))
    }
}

fn describe(variant: Variant) -> &'static str {
    match variant {
        Variant::Unoptimised => "the unoptimised build",
        Variant::Optimised => "the optimised build with variables",
        Variant::LinesOnly => "the build without variables",
    }
}

/// Returns all events of a run with its violation, from the cache if it has them.
fn record_events(
    nodes: &Nodes,
    header: &Header,
    file: Option<&RunFile>,
    property: Option<&str>,
    memo: Option<Memo>,
) -> Result<(RunFile, Option<Violation>), Error> {
    if let Some((violation, bytes)) = memo.as_ref().and_then(Memo::read)
        && let Ok(events) = RunFile::read(&bytes)
    {
        return Ok((events, violation));
    }

    let record = match file {
        Some(file) => nodes.replay(file, Keep::All)?,
        None => nodes.run(header, &header.bytes(), &nodes.disk(), Keep::All)?,
    };
    if file.and_then(|file| file.head.digest).is_some_and(|digest| digest != record.trace.digest()) {
        return Err(Error::File("this run file does not repeat; `raftbox replay` shows where it differs".into()));
    }

    // Take the earliest violation of `property`, or else of any property. Known failures of the scenario do not count.
    let mut rulings = record.rulings();
    rulings.retain(|ruling| !Known::accept(&header.plan.scenario.known, ruling));
    let breaches = rulings.iter().filter_map(|ruling| ruling.breach());
    let breach = breaches.min_by_key(|breach| (property != Some(&*breach.property), breach.event));
    let violation = breach.map(|breach| Violation { property: breach.property.to_string(), event: breach.event.get() });

    let events = RunFile::of(header.clone(), &record.trace);
    if let Some(memo) = memo {
        memo.write(&violation, &events.write());
    }
    Ok((events, violation))
}

fn hash_sources(session: &Session) -> u64 {
    let mut hasher = Xxh3::new();
    for path in session.source_paths() {
        hasher.update(&std::fs::read(path).unwrap_or_default());
    }
    hasher.digest()
}

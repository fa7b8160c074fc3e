//! A run that is ready for the debugger's questions.
//!
//! [`Session::record`] inserts a *probe*, a call of the debugger, before each statement of the run's programs. Each
//! such program is an `Image`. One replay then records the *trace*: the statement of each [`Moment`], which is one call
//! of a probe. That is slow, so a session can be saved and restored.
//!
//! The trace has no values. A question that needs some replays the run again, and reads the paused process at the
//! moments that it has chosen.

use crate::answer::{Location, Position};
use crate::dwarf::EntryId;
use crate::dwarf::lines::Line;
use crate::error::{Error, Result};
use crate::image::{Image, Tables, keep_forever};
use crate::moment::Moment;
use crate::placement::Statement;
use crate::replay::{MachineCode, Subject};
use crate::sources::SourceFile;
use crate::trace::{MOMENTS_MAX, Recorder, Trace};
use crate::tracker::{Observer, Paused, ProcessState, Visit};
use crate::value::text::short_function_name;
use raftbox_event::Endpoint;
use raftbox_programs::probes::{Preemptions, ProbeCall, Role, lower_for_debugger};
use raftbox_toolchain::debug::DebugBuild;
use std::collections::BTreeMap;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;

/// Compiles the modules with probes, one for each build.
pub type Compile<'a> = &'a dyn Fn(&[&[u8]]) -> std::result::Result<MachineCode, Error>;

/// A run that is ready for questions.
pub struct Session {
    pub(crate) subject: Rc<Subject>,
    pub(crate) images: Arc<Vec<Image>>,
    code: MachineCode,
    /// The points at which the threads of Rust were interrupted in the usual build. The debugger's build has other
    /// code, so it must repeat these. It is `None` if no build needs that.
    preemptions: Option<Arc<Preemptions>>,
    pub(crate) trace: Trace,
}

impl Session {
    /// Inserts probes into the builds of a run's programs, and records its trace.
    ///
    /// `included` has parts of the names of further files that get probes.
    ///
    /// # Errors
    /// [`Error::OtherRun`] if these builds give another run.
    pub fn record(
        subject: Rc<Subject>,
        builds: Vec<DebugBuild>,
        included: &[String],
        compile: Compile<'_>,
    ) -> Result<Self> {
        let preemptions = record_preemptions(&subject, &builds, compile)?;
        let role = preemptions.as_ref().map(|_| Role::Follows);
        let images = builds.into_iter().map(|build| Image::prepare(build, included, role)).collect::<Result<_>>()?;
        let mut session = Self::new(subject, images, preemptions, Trace::default(), compile)?;

        session.trace = session.observe(Recorder::default())?.trace;
        if session.trace.is_cut_short {
            let advice = "shrink the run, shorten its `for`, or include fewer files";
            return Err(Error::Unable(format!(
                "this run has more than {MOMENTS_MAX} statements with probes; {advice}"
            )));
        }
        if session.trace.last() == Moment(0) {
            return Err(Error::Unable("no line of your code or of a Raft library runs; add files with --in".into()));
        }
        Ok(session)
    }

    fn new(
        subject: Rc<Subject>,
        images: Vec<Image>,
        preemptions: Option<Preemptions>,
        trace: Trace,
        compile: Compile<'_>,
    ) -> Result<Self> {
        let code = compile(&Vec::from_iter(images.iter().map(|image| &image.probed[..])))?;
        Ok(Self { subject, images: Arc::new(images), code, preemptions: preemptions.map(Arc::new), trace })
    }

    /// Returns the results of [`record`](Self::record), for a cache of this build of raftbox.
    #[must_use]
    pub fn save(&self) -> Vec<u8> {
        let images = Vec::from_iter(self.images.iter().map(|image| (image.linked, &image.probed, &image.tables)));
        postcard::to_stdvec(&(images, self.preemptions.as_deref(), &self.trace)).unwrap_or_default()
    }

    /// Opens a session that was saved for the same subject.
    ///
    /// # Errors
    /// If the bytes are not a saved session, or a module does not compile.
    pub fn restore(subject: Rc<Subject>, saved: Vec<u8>, compile: Compile<'_>) -> Result<Self> {
        type SavedImage = (&'static [u8], &'static [u8], Tables);
        let (images, preemptions, trace): (Vec<SavedImage>, Option<Preemptions>, Trace) =
            postcard::from_bytes(keep_forever(saved))
                .map_err(|error| Error::Unable(format!("the debugger cannot read its file in the cache: {error}")))?;

        let images =
            images.into_iter().map(|(linked, probed, tables)| Image::from_parts(linked, probed.into(), tables));
        Self::new(subject, images.collect::<Result<_>>()?, preemptions, trace, compile)
    }

    /// Returns the paths of the files with probes. A saved session is valid until one of them changes.
    pub fn source_paths(&self) -> impl Iterator<Item = &Path> {
        self.images.iter().flat_map(|image| &image.tables.sites.files).filter_map(|file| file.path.as_deref())
    }

    /// Returns the last moment of the run.
    #[must_use]
    pub fn last_moment(&self) -> Moment {
        self.trace.last()
    }

    /// Replays the run until an observer is done, and returns that.
    pub(crate) fn observe<O: Observer>(&self, observer: O) -> Result<O> {
        Ok(self.subject.replay(&self.images, &self.code, self.preemptions.as_ref(), observer)?.observer)
    }

    /// Replays the run, and calls `look` at each of some moments. They must be in the order of the run.
    pub(crate) fn look_at<T: Send + 'static>(
        &self,
        moments: &[Moment],
        look: impl FnMut(Paused<'_>) -> T + Send + 'static,
    ) -> Result<Vec<T>> {
        if moments.is_empty() {
            return Ok(Vec::new());
        }
        let remaining = moments.iter().rev().map(|moment| (*moment, self.trace.point(*moment).site)).collect();
        let MomentReader { results, .. } = self.observe(MomentReader { remaining, look, results: Vec::new() })?;
        if results.len() == moments.len() {
            Ok(results)
        } else {
            Err(Error::OtherRun("it runs other statements".into()))
        }
    }

    /// Does the same for one moment.
    pub(crate) fn look_once<T: Send + 'static>(
        &self,
        moment: Moment,
        look: impl FnMut(Paused<'_>) -> T + Send + 'static,
    ) -> Result<T> {
        Ok(self.look_at(&[moment], look)?.remove(0))
    }

    /// Returns the program and the statement of a moment.
    pub(crate) fn statement(&self, moment: Moment) -> (&Image, &Statement) {
        let image = &self.images[self.trace.process(moment).image];
        (image, image.statement(self.trace.point(moment).site))
    }

    /// Describes a moment.
    #[must_use]
    pub fn position(&self, moment: Moment) -> Position {
        let stretch = self.trace.stretch(moment);
        let (image, statement) = self.statement(moment);
        Position {
            moment,
            time_us: stretch.time,
            node: self.trace.process(moment).node.map(|node| Endpoint::of_node(node).to_string()),
            event: stretch.event,
            language: image.language(),
            task: stretch.task,
            location: image.statement_location(statement),
        }
    }
}

/// Replays a cluster with the usual builds of its programs in Rust, if the debugger's builds must repeat the
/// interruptions of their threads.
fn record_preemptions(subject: &Subject, builds: &[DebugBuild], compile: Compile<'_>) -> Result<Option<Preemptions>> {
    let Subject::Cluster(run) = subject else { return Ok(None) };
    let mut kinds = Vec::new();
    let mut modules = Vec::new();
    for (kind, build) in run.replaced_kinds.iter().zip(builds) {
        if let (Some(usual_module), Some(workspace)) = (&build.usual_module, &build.workspace) {
            kinds.push(*kind);
            modules.push(lower_for_debugger(usual_module, workspace, Some(Role::Leads), &mut BTreeMap::new())?);
        }
    }
    if modules.is_empty() {
        return Ok(None);
    }

    let MachineCode::Programs(programs) = compile(&Vec::from_iter(modules.iter().map(Vec::as_slice)))? else {
        unreachable!("a guest has no threads")
    };
    run.record_preemptions(kinds.into_iter().zip(programs)).map(Some)
}

impl Image {
    pub(crate) fn statement_location(&self, statement: &Statement) -> Location {
        self.location_in(self.file_of(statement), statement.line, Some(statement.instance))
    }

    /// Returns the line of a statement, followed by those of the calls through which it is inlined.
    pub(crate) fn inlined_calls(&self, statement: &Statement) -> Vec<Location> {
        let mut locations = vec![self.statement_location(statement)];
        if let Some(function) = self.dwarf.function(statement.function) {
            let callers = self.dwarf.calls_at(&function, statement.address).into_iter().take(statement.inline_depth);
            locations.extend(callers.rev().map(|call| self.location(&call.line, Some(call.instance))));
        }
        locations
    }

    pub(crate) fn location(&self, line: &Line, function: Option<EntryId>) -> Location {
        self.location_in(&self.tables.sources.file(&line.file), line.number, function)
    }

    fn location_in(&self, file: &SourceFile, line: u32, function: Option<EntryId>) -> Location {
        let lines = self.tables.sources.lines(file);
        let source = lines.get((line as usize).wrapping_sub(1)).map_or("", |text| text.trim());
        Location {
            file: self.short_name(file).into(),
            path: file.path.clone(),
            line,
            function: function.map(|id| short_function_name(&self.dwarf.function_name(id))).unwrap_or_default(),
            source: source.into(),
            has_probes: self.tables.sources.has_probes(file),
        }
    }
}

/// Stops at some moments.
struct MomentReader<F, T> {
    /// The remaining moments in reverse order, each with the number of the probe that the trace has for it.
    remaining: Vec<(Moment, u32)>,
    look: F,
    results: Vec<T>,
}

impl<F: FnMut(Paused<'_>) -> T + Send + 'static, T: Send + 'static> Observer for MomentReader<F, T> {
    fn visit(&mut self, visit: &Visit, _: &ProbeCall<'_>, _: &ProcessState) -> bool {
        self.remaining.last() == Some(&(visit.moment, visit.site))
    }

    fn stop(&mut self, _: Moment, paused: Paused<'_>) {
        self.remaining.pop();
        self.results.push((self.look)(paused));
    }

    fn is_done(&self) -> bool {
        self.remaining.is_empty()
    }
}

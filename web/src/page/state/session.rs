//! The run that the page shows: simulated a little at a time, recorded as it grows, and seen at any of its events.
//!
//! An action of a person becomes a step at the time shown, and the run starts again from the beginning with it. So the
//! result is the run that anybody gets from the same link. The page shows the old run until the new one has reached
//! that time.
//!
//! The browser cannot run programs. So a run of these comes from a file with all its events, and the command makes the next one.

use crate::built_in::built_in;
use crate::engine::{Browser, BrowserNode};
use crate::guest::Admitted;
use crate::last_engine;
use crate::page::browser;
use raftbox_check::{Contradiction, LINEARIZABILITY, Ruling, ends_the_run};
use raftbox_event::trace::{Digest, Keep, Trace};
use raftbox_event::{Endpoint, EventNumber, Micros, NodeId, datagram};
use raftbox_explain::event_lines::log_line;
use raftbox_explain::judged_run::{JudgedRun, Printed};
use raftbox_explain::view::outlook::Outlook;
use raftbox_explain::view::picture::Picture;
use raftbox_explain::view::{Recording, View};
use raftbox_guest_bytes::BYTES;
use raftbox_scenario::Declaration;
use raftbox_scenario::builds::is_module;
use raftbox_scenario::expectation::Expectations;
use raftbox_scenario::fact::Fact;
use raftbox_scenario::plan::{Header, Plan, sha256};
use raftbox_sim::engine::{Abort, Engine as _, Node};
use raftbox_sim::scheduler::script::{Origin, Remark};
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::{LogLine, Turn};
use raftbox_tools::run_file::RunFile;
use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;

/// A run that the command has recorded, with the findings of the second module.
pub(crate) struct RecordedRun {
    file: RunFile,
    judged: JudgedRun,
}

/// A run to be shown: what is run, by which guests, and the bytes with which its digest starts.
#[derive(Clone)]
pub(crate) struct RunSpec {
    pub(crate) header: Header,
    pub(crate) identity: Vec<u8>,
    /// A run of programs, with its account.
    pub(crate) recorded: Option<Arc<RecordedRun>>,
}

impl RunSpec {
    /// The run of a plan by the guests in use.
    pub(crate) fn new(plan: Plan) -> Self {
        let guests = guest_hashes(&plan);
        Self::of(Header::by(plan, guests))
    }

    pub(crate) fn of(header: Header) -> Self {
        Self { identity: header.bytes(), header, recorded: None }
    }

    /// The recorded run of programs in a file.
    pub(crate) fn recorded(file: RunFile, account: &str) -> Self {
        let (header, identity) = (file.header(), file.identity().to_vec());
        Self { header, identity, recorded: Some(Arc::new(RecordedRun { file, judged: JudgedRun::read(account) })) }
    }

    /// Whether only the command can make this run.
    pub(crate) fn needs_command(&self) -> bool {
        self.recorded.is_none() && self.header.plan.scenario.has_programs()
    }
}

thread_local! {
    /// The run that is shown. Nodes of an engine belong to this thread, and signals do not hold what does.
    static SESSION: RefCell<Option<Session>> = const { RefCell::new(None) };
    /// The run that is to be shown next, while it is made.
    static COMING: RefCell<Option<Session>> = const { RefCell::new(None) };
    /// The run that is shown beside it, for comparison.
    static BESIDE: RefCell<Option<Session>> = const { RefCell::new(None) };
    /// The guest in use, if it is one that somebody brought.
    static BROUGHT: RefCell<Option<UserGuest>> = const { RefCell::new(None) };
    /// The hashes of the broken nodes that are here, by their names.
    static BROKEN: RefCell<Vec<(String, String)>> = const { RefCell::new(Vec::new()) };
    /// The programs that the command behind this page can run.
    static SERVED: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
}

/// Where the events of a run come from.
enum Source {
    /// The browser simulates it. The node never boots; it puts datagrams into words.
    Engine(Box<Simulation<Browser>>, BrowserNode),
    /// The command has recorded it.
    File(Arc<RecordedRun>),
}

/// A run that is looked at.
pub(crate) struct Session {
    header: Header,
    source: Source,
    recording: Recording,
    /// The view that was last asked for: the next is mostly near.
    view: View,
    over: bool,
    /// The event of the first violation that was judged.
    judged: Option<EventNumber>,
    /// Why what clients were answered is not linearizable; known in the end.
    contradiction: Option<Contradiction>,
}

/// A guest that somebody brought, and that the gate has admitted.
#[derive(Clone, PartialEq)]
pub(crate) struct UserGuest {
    /// Its hash.
    pub(crate) sha256: String,
    /// Where it lies, if that is beside the page: an address can name it.
    pub(crate) path: Option<String>,
    /// What it declares of itself.
    pub(crate) declaration: Declaration,
}

impl UserGuest {
    /// The guest that the gate gave.
    pub(crate) fn read(admitted: &[u8], path: Option<String>) -> Option<Self> {
        let Admitted { sha256, declaration, .. } = Admitted::read(admitted)?;
        Some(Self { sha256, path, declaration })
    }
}

/// The guest that somebody brought, if it is in use.
pub(crate) fn user_guest() -> Option<UserGuest> {
    BROUGHT.with_borrow(Clone::clone)
}

/// From now on runs are run by this guest, or by the built-in one.
pub(crate) fn set_user_guest(guest: Option<UserGuest>) {
    BROUGHT.set(guest);
}

/// The hash of a broken node, if it is here.
fn named_guest_hash(name: &str) -> Option<String> {
    let of = |(known, _): &&(String, String)| known == name;
    BROKEN.with_borrow(|broken| broken.iter().find(of).map(|(_, hash)| hash.clone()))
}

/// The hash of the guest in use.
pub(crate) fn default_guest_hash() -> String {
    user_guest().map_or_else(built_in_hash, |guest| guest.sha256)
}

/// The first guest that a plan names and that is not here yet.
pub(crate) fn first_missing_guest(plan: &Plan) -> Option<String> {
    plan.scenario.guests().into_iter().flatten().find(|name| named_guest_hash(name).is_none()).map(str::to_owned)
}

/// A guest that plans name, which the gate has admitted, is here. A module replaces an earlier one of its name.
pub(crate) fn register_named_guest(name: String, sha256: String) {
    BROKEN.with_borrow_mut(|broken| {
        broken.retain(|(known, _)| *known != name);
        broken.push((name, sha256));
    });
}

/// The hashes of the guests that run a plan, all of which are here.
pub(crate) fn guest_hashes(plan: &Plan) -> Vec<String> {
    let hash = |name: Option<&str>| name.and_then(named_guest_hash).unwrap_or_else(default_guest_hash);
    plan.scenario.guests().into_iter().map(hash).collect()
}

fn engine(guests: &[String], arena: u64) -> Result<Rc<Browser>, String> {
    let admitted = |hash: &String| {
        if *hash == sha256(BYTES) {
            return Ok(built_in(arena));
        }
        let admitted = browser::admitted(hash, arena).and_then(|bytes| Admitted::read(&bytes));
        admitted.ok_or("The guest in use cannot have as much memory as this run gives it.")
    };
    last_engine::get(guests, arena, || Ok(guests.iter().map(admitted).collect::<Result<_, _>>()?))
}

/// The hash of the built-in guest.
pub(crate) fn built_in_hash() -> String {
    sha256(BYTES)
}

/// Whether a guest of that hash can run: it is the built-in one, or the gate has admitted it.
pub(crate) fn is_guest_loaded(hash: &str) -> bool {
    hash == built_in_hash() || browser::has(hash)
}

/// Begins to make the run that is to be shown next.
///
/// # Errors
/// If the browser has no room, or a guest cannot have as much memory as the plan gives it.
pub(crate) fn prepare(opened: RunSpec) -> Result<(), String> {
    COMING.set(Some(begin(opened)?));
    Ok(())
}

/// Does something with the run that is to be shown next, if one is made.
pub(crate) fn with_pending<T>(what: impl FnOnce(&mut Session) -> T) -> Option<T> {
    COMING.with_borrow_mut(|session| session.as_mut().map(what))
}

/// Shows the run that was made; or forgets it, and what was shown stays.
pub(crate) fn arrive(shows: bool) {
    let coming = COMING.take();
    if shows && coming.is_some() {
        SESSION.set(coming);
    }
}

/// Shows a run beside the other, before its first event.
///
/// # Errors
/// As [`prepare`] has them.
pub(crate) fn open_beside(opened: RunSpec) -> Result<(), String> {
    BESIDE.set(Some(begin(opened)?));
    Ok(())
}

/// Nothing is shown beside any more.
pub(crate) fn close_beside() {
    BESIDE.set(None);
}

/// Whether a node runs one of raftbox's broken nodes. Unlike `Tables::has_bugs`, the module of a user does not count.
pub(crate) fn has_planted_bug(header: &Header) -> bool {
    header.plan.scenario.guests().into_iter().flatten().any(|name| !is_module(name))
}

/// Whether the nodes lack a rule on purpose, and the scenario names no violation. They take wrong steps all the time, so the film waits for harm.
fn awaits_harm(header: &Header) -> bool {
    header.plan.scenario.expected_violations().is_empty() && has_planted_bug(header)
}

/// Returns the rulings without the step rules that only the list of checks shows.
pub(crate) fn rulings_in_film(header: &Header, mut rulings: Vec<Ruling>) -> Vec<Ruling> {
    let expected = header.plan.scenario.expected_violations();
    let awaits_harm = awaits_harm(header);
    rulings.retain(|ruling| ends_the_run(ruling.property, expected, awaits_harm));
    rulings
}

fn begin(RunSpec { header, identity, recorded }: RunSpec) -> Result<Session, String> {
    let scenario = &header.plan.scenario;
    let mut recording = Recording::of(scenario);
    let source = if let Some(recorded) = recorded {
        let words = |bytes: &[u8]| Some(String::from_utf8_lossy(bytes).into_owned());
        let describe = if scenario.has_programs() { datagram::describe } else { words };
        recording.extend(recorded.file.body(), describe).map_err(|malformed| malformed.to_string())?;
        recording.add_judged(&recorded.judged);
        Source::File(recorded)
    } else {
        let engine = engine(&header.guests, scenario.arena.0)?;
        let describer = engine.node(0).map_err(|abort| abort.to_string())?;
        let mut simulation =
            Simulation::start_as(engine, &header, &identity, Keep::All).map_err(|abort| abort.to_string())?;
        if awaits_harm(&header) {
            simulation.await_harm();
        }
        Source::Engine(Box::new(simulation), describer)
    };
    Ok(Session {
        source,
        view: recording.start().clone(),
        recording,
        over: false,
        judged: None,
        contradiction: None,
        header,
    })
}

/// Has the command make a run of programs, if that is needed, and then does something with it.
pub(crate) fn fetch_if_needed(opened: RunSpec, then: Box<dyn FnOnce(Result<RunSpec, String>)>) {
    if !opened.needs_command() {
        return then(Ok(opened));
    }
    let RunSpec { header, identity, .. } = opened;
    let plan = RunFile::of(header.store(), &Trace::new(&identity, Keep::Nothing)).write();
    browser::programs(&plan, true, move |read| {
        then(read.and_then(|(file, account)| {
            let file = RunFile::read(&file).map_err(|broken| broken.to_string())?;
            Ok(RunSpec::recorded(file, &account))
        }));
    });
}

/// Whether the command behind this page can run these programs.
pub(crate) fn is_served(programs: &[String]) -> bool {
    SERVED.with_borrow(|served| served == programs)
}

/// The command behind this page can run these programs.
pub(crate) fn set_served_programs(programs: Vec<String>) {
    SERVED.set(programs);
}

/// Does something with the run that is shown, if one is.
pub(crate) fn with<T>(what: impl FnOnce(&mut Session) -> T) -> Option<T> {
    SESSION.with_borrow_mut(|session| session.as_mut().map(what))
}

/// Does something with the run that is shown beside, if one is.
pub(crate) fn with_beside<T>(what: impl FnOnce(&mut Session) -> T) -> Option<T> {
    BESIDE.with_borrow_mut(|session| session.as_mut().map(what))
}

/// Does something with the run that is shown and the one beside it, if there are two.
pub(crate) fn with_both<T>(what: impl FnOnce(&mut Session, &mut Session) -> T) -> Option<T> {
    with(|shown| with_beside(|beside| what(shown, beside))).flatten()
}

impl Session {
    /// Takes so many steps, or as many as are left, and records them; `false` when the run is over.
    ///
    /// # Errors
    /// If the browser failed.
    pub(crate) fn advance(&mut self, steps: u32) -> Result<bool, String> {
        let Source::Engine(simulation, describer) = &mut self.source else {
            self.over = true;
            return Ok(false);
        };
        for _ in 0..steps {
            if !simulation.step(|_| ()).map_err(|abort| abort.to_string())? {
                self.over = true;
                break;
            }
        }
        let record = simulation.record();
        self.recording.follow(&record.trace, |datagram| <BrowserNode as Node<Turn>>::describe(describer, datagram));
        // To judge takes long, so it is done where there is something new to say.
        let first = record.checkers.first_breach().map(|breach| breach.event);
        if first != self.judged || self.over {
            let rulings = rulings_in_film(&self.header, record.rulings());
            self.recording.mark_violations(&rulings);
            self.judged = first;
            let makes_no_sense = |ruling: &Ruling| ruling.property == LINEARIZABILITY && ruling.is_violated();
            if self.over && rulings.iter().any(makes_no_sense) {
                self.contradiction = record.checkers.contradiction();
            }
        }
        Ok(!self.over)
    }

    /// The simulation, if the browser makes the run.
    pub(crate) fn simulation(&self) -> Option<&Simulation<Browser>> {
        if let Source::Engine(simulation, _) = &self.source { Some(simulation) } else { None }
    }

    /// Whether it is a run of programs.
    pub(crate) fn has_programs(&self) -> bool {
        self.simulation().is_none()
    }

    /// Whether it is a run of programs whose Raft was watched, so that their logs are known.
    pub(crate) fn is_watched(&self) -> bool {
        raftbox_explain::watched_run::is_one(&self.header)
    }

    /// Whether something can be done to the run.
    pub(crate) fn can_act(&self) -> bool {
        !self.has_programs() || is_served(&self.header.guests)
    }

    /// The bytes with which the digest starts.
    fn identity(&self) -> &[u8] {
        match &self.source {
            Source::Engine(simulation, _) => simulation.record().trace.identity(),
            Source::File(recorded) => recorded.file.identity(),
        }
    }

    /// What is run.
    pub(crate) fn header(&self) -> &Header {
        &self.header
    }

    /// All that is recorded.
    pub(crate) fn recording(&self) -> &Recording {
        &self.recording
    }

    /// The digest so far.
    pub(crate) fn digest(&self) -> Digest {
        match &self.source {
            Source::Engine(simulation, _) => simulation.record().trace.digest(),
            Source::File(recorded) => recorded.file.head.digest.unwrap_or(Digest(0)),
        }
    }

    /// What there is to know of what was done to the run last, so far.
    pub(crate) fn last_action_remark(&self) -> Option<String> {
        let last = u32::try_from(self.header.plan.interventions.len()).ok()?;
        let is_it = |remark: &&Remark| (remark.origin, remark.number) == (Origin::Intervention, last);
        let remark = self.simulation()?.remarks().iter().find(is_it)?;
        Some(format!("{}: {}.", remark.step, remark.why))
    }

    /// Why what clients were answered is not linearizable, if it is not, and the run is over.
    pub(crate) fn contradiction(&self) -> Option<&Contradiction> {
        match &self.source {
            Source::Engine(..) => self.contradiction.as_ref(),
            Source::File(recorded) => recorded.judged.contradiction.as_ref(),
        }
    }

    /// The label of the printed operation that begins in an event. Only programs print operations.
    pub(crate) fn operation_label(&self, asked: u64) -> Option<&Printed> {
        match &self.source {
            Source::Engine(..) => None,
            Source::File(recorded) => recorded.judged.label(asked),
        }
    }

    /// What the guest of a node says of its state when so many events had happened, after the turn of the last one. The run is
    /// simulated again up to there.
    ///
    /// # Errors
    /// If the browser failed.
    pub(crate) fn inspect(&self, node: NodeId, events: u64) -> Result<Option<String>, Abort> {
        let engine = engine(&self.header.guests, self.header.plan.scenario.arena.0).map_err(Abort)?;
        let mut run = Simulation::start_as(engine, &self.header, self.identity(), Keep::Nothing)?;
        while run.record().trace.events() < events && run.step(|_| ())? {}
        Ok(run.world().inspect(node))
    }

    /// The lines that guests have logged, each with its event.
    pub(crate) fn log(&self) -> &[(u64, LogLine)] {
        self.simulation().map_or(&[], |simulation| &simulation.record().log)
    }

    /// Describes a message between guests.
    pub(crate) fn describe(&mut self, message: &[u8]) -> Option<String> {
        let Source::Engine(_, describer) = &mut self.source else { return None };
        <BrowserNode as Node<Turn>>::describe(describer, message)
    }

    /// What nodes, or one of them, logged right after an event, as a sentence.
    pub(crate) fn logged_after(&self, event: u64, of: Option<Endpoint>) -> Option<String> {
        let log = self.log();
        let lines = log[log.partition_point(|(after, _)| *after < event)..].iter();
        let lines = lines.take_while(|(after, _)| *after == event).map(|(_, line)| line);
        let lines = lines.filter(|line| of.is_none_or(|of| of == Endpoint::Node(line.node)));
        let lines = lines.map(|line| log_line(line.node, line.level, &line.line)).collect::<Vec<_>>().join("; ");
        Some(lines).filter(|lines| !lines.is_empty())
    }

    /// What the scenario and its steps expect, and whether it is so.
    pub(crate) fn expectations(&self) -> Expectations {
        self.simulation().map(Simulation::judge_expectations).unwrap_or_default()
    }

    /// Whether, when the run of that scenario was over in which somebody did something, a property was violated and a fact was so,
    /// as far as they are named.
    pub(crate) fn meets_challenge(&self, scenario: &str, violates: Option<&str>, fact: Option<&str>) -> bool {
        let plan = &self.header.plan;
        if !self.over || plan.interventions.is_empty() || !self.is_scenario(scenario) {
            return false;
        }
        let is_violated =
            |property| self.rulings().iter().any(|ruling| ruling.property == property && ruling.is_violated());
        fact.is_none_or(|fact| self.fact(fact) == Some(true)) && violates.is_none_or(is_violated)
    }

    /// Whether its clients write as long as somebody watches.
    pub(crate) fn is_endless(&self) -> bool {
        self.header.plan.scenario.clients.simple && self.header.plan.scenario.duration.0 > 10 * super::LOOKAHEAD
    }

    /// Whether the run is one of that scenario.
    pub(crate) fn is_scenario(&self, scenario: &str) -> bool {
        self.header.plan.scenario.name == scenario
    }

    /// When a property is violated, if it is. An empty name stands for any property.
    pub(crate) fn violated_at(&self, property: &str) -> Option<Micros> {
        let violations = self.recording.tables().ticks.violations();
        violations
            .iter()
            .find(|violation| property.is_empty() || violation.property == property)
            .map(|violation| violation.at)
    }

    /// Whether a fact is so at the end of the run; nothing while that is not known.
    fn fact(&self, fact: &str) -> Option<bool> {
        let (fact, facts) = (fact.parse::<Fact>().ok()?, self.simulation()?.facts()?);
        self.over.then(|| fact.ask(facts).1)
    }

    /// What became of each property so far.
    pub(crate) fn rulings(&self) -> Vec<Ruling> {
        match &self.source {
            Source::Engine(simulation, _) => simulation.record().rulings(),
            Source::File(recorded) => recorded.judged.rulings.clone(),
        }
    }

    /// The state when so many events had happened.
    pub(crate) fn view(&mut self, events: u64) -> &View {
        match events.checked_sub(1) {
            Some(last) => self.recording.seek(&mut self.view, last),
            None => self.view.clone_from(self.recording.start()),
        }
        &self.view
    }

    /// What a stage shows when so many events had happened, with messages that arrived since then.
    pub(crate) fn picture(&mut self, events: u64, since: Micros) -> Picture {
        let (view, recording) = self.view_and_recording(events);
        Picture::new(recording, view, since)
    }

    /// Whether new writes can commit after a number of events. The faults of a recorded run are not all known.
    pub(crate) fn outlook(&mut self, events: u64) -> Option<Outlook> {
        self.simulation()?;
        let (view, recording) = self.view_and_recording(events);
        Outlook::of(recording, view)
    }

    /// The state when so many events had happened, and all that is recorded.
    pub(crate) fn view_and_recording(&mut self, events: u64) -> (&View, &Recording) {
        self.view(events);
        (&self.view, &self.recording)
    }

    /// The plan of the run as a run file.
    pub(crate) fn plan_file(&self) -> Vec<u8> {
        RunFile::of(self.header.store(), &Trace::new(self.identity(), Keep::Nothing)).write()
    }

    /// The run so far as a run file. Guests are not in it, but programs are.
    pub(crate) fn file(&self) -> RunFile {
        match &self.source {
            Source::Engine(simulation, _) => RunFile::of(self.header.store(), &simulation.record().trace),
            Source::File(recorded) => recorded.file.clone(),
        }
    }
}

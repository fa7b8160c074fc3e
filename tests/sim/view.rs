//! Runs the golden files in `tests/scripts/view`. They test [`Recording`], the model from which raftbox's web page
//! shows a run.
//!
//! A golden file first makes a run. It either simulates one, or writes the events by hand if a real cluster would not
//! produce them. Then it moves a cursor to an event, and prints parts of the state there.
//!
//! | command | example | meaning |
//! |---|---|---|
//! | `scenario`, any section, `step`, `run` | `run seed=7` | a run of a scenario, as in `scenarios.rs` |
//! | `run` | `run tour seed=1` | a run of a built-in scenario |
//! | `hand` | `hand 3` | begins a handwritten run with this number of nodes |
//! | `S1`, `C1`, `link`, `tick`, `message` | `S1 append 1@1` | an event of a run by hand; see `view/hand.rs` |
//! | `at` | `at "leads term" nth=2` | moves to the event whose sentence contains all the words |
//! | `at` | `at time=2s`, `at first`, `at last` | moves to the last event up to a time, or to an end of the run |
//! | `on`, `back` | `on 3` | moves forward or back by a number of events |
//! | `show` | `show nodes` | `nodes`, `messages`, `links`, `clients`, `bands`, `values`, `syncs`, `progress` |
//! | `log` | `log S1 from=3 to=9` | entries of a node |
//! | `sentences` | `sentences 5` | the descriptions of the event and of those after it |
//! | `why` | `why`, `why 3` | explains the event, or the commit of an entry |
//! | `markers` | `markers election` | each `election`, `fault`, `commit` or `violation` |
//! | `cone` | `cone` | the causal past and future of the event |
//! | `diff` | `diff` | what the event changed; `time=2s`: what changed since then |
//! | `diagram` | `diagram from=1s to=2s most=5` | what a diagram of that window shows |
//! | `story` | `story max=3` | the run's main events |
//! | `judge` | `judge` | runs the checkers on a handwritten run |

mod hand;
mod programs;
mod show;

use crate::golden::{BoxError, keys, words};
use goldenscript::{Command, Context};
use hand::HandwrittenRun;
use raftbox_event::trace::Keep;
use raftbox_event::units::Span;
use raftbox_explain::view::Recording;
use raftbox_explain::view::diagram::Window;
use raftbox_explain::view::diff::diff;
use raftbox_guest_bytes::BYTES;
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::{Header, Plan, sha256};
use raftbox_sim::engine::{Engine, Node};
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
use raftbox_test_support::native;
use std::rc::Rc;

#[test]
fn scripts() {
    crate::golden::run_all("view", 25, Runner::default);
}

/// The state of one golden file.
#[derive(Default)]
struct Runner {
    /// The TOML that the commands have built so far.
    scenario: String,
    hand: Option<HandwrittenRun>,
    recording: Option<Recording>,
    /// The sentence of each event.
    sentences: Vec<String>,
    /// The cursor.
    event: u64,
}

impl goldenscript::Runner for Runner {
    type Command = Command;

    fn run(&mut self, command: &Command, _: &Context) -> Result<String, BoxError> {
        let name = command.name.as_str();
        match name {
            "scenario" => {
                self.scenario = keys(command);
                Ok(String::new())
            }
            "run" => self.simulate(command),
            "hand" => {
                let nodes = words(command).first().ok_or("of how many nodes?")?.parse()?;
                self.hand = Some(HandwrittenRun::new(nodes));
                Ok(String::new())
            }
            "judge" => {
                let rulings = self.hand.as_ref().ok_or("no run was begun by hand")?.rulings();
                self.recording.as_mut().ok_or("nothing was run")?.mark_violations(&rulings);
                Ok(String::new())
            }
            "at" | "on" | "back" => self.move_cursor(command),
            "show" | "log" | "sentences" | "why" | "markers" | "cone" | "diff" | "diagram" | "story" => {
                self.print(command)
            }
            _ if name.starts_with(['S', 'C']) || ["link", "tick", "message"].contains(&name) => {
                let hand = self.hand.as_mut().ok_or("no run was begun by hand")?;
                hand.event(command)?;
                let recording = hand.recording();
                self.set_recording(recording);
                Ok(String::new())
            }
            section => {
                let head = if section == "step" { "[[step]]".to_owned() } else { format!("[{section}]") };
                self.scenario += &format!("{head}\n{}", keys(command));
                Ok(String::new())
            }
        }
    }
}

impl Runner {
    /// Replaces the run, and moves the cursor to its last event.
    fn set_recording(&mut self, recording: Recording) {
        self.sentences = recording.sentences(0, usize::MAX).into_iter().map(|sentence| sentence.text).collect();
        self.event = recording.events().saturating_sub(1);
        self.recording = Some(recording);
    }

    fn simulate(&mut self, command: &Command) -> Result<String, BoxError> {
        let mut arguments = command.consume_args();
        let seed = arguments.take_key("seed").map_or(Ok(1), str::parse)?;
        let mut scenario = match arguments.next_pos() {
            Some(name) => Scenario::built_in(name, None)?,
            None => Scenario::read("script", &self.scenario, None)?,
        };
        if let Some(duration) = arguments.take_key("for") {
            scenario.duration = duration.parse::<Span>()?;
        }

        let engine = native();
        let header = Header::new(Plan { scenario, seed, interventions: Vec::new() }, sha256(BYTES));
        let mut describer = Engine::<Turn>::node(&*engine, 0)?;
        let mut recording = Recording::of(&header.plan.scenario);
        let mut simulation = Simulation::start(Rc::clone(&engine), &header, Keep::All)?;

        // Record in pieces of an arbitrary size, as the page does while the simulation still runs.
        let mut steps: u64 = 0;
        while simulation.step(|_| ())? {
            steps += 1;
            if steps.is_multiple_of(997) {
                recording
                    .follow(&simulation.record().trace, |datagram| Node::<Turn>::describe(&mut describer, datagram));
            }
        }
        recording.follow(&simulation.record().trace, |datagram| Node::<Turn>::describe(&mut describer, datagram));
        recording.finish();
        recording.mark_violations(&simulation.record().checkers.rulings());
        self.set_recording(recording);
        Ok(String::new())
    }

    fn recording(&self) -> Result<&Recording, BoxError> {
        self.recording.as_ref().ok_or_else(|| "nothing was run".into())
    }

    fn move_cursor(&mut self, command: &Command) -> Result<String, BoxError> {
        let mut arguments = command.consume_args();
        let nth = arguments.take_key("nth").map_or(Ok(1), str::parse::<usize>)?;
        let time = arguments.take_key("time");
        let words = words(command);
        let last = self.recording()?.events().saturating_sub(1);
        self.event = match (command.name.as_str(), time, words.first().map(String::as_str)) {
            ("on", _, count) => (self.event + count.unwrap_or("1").parse::<u64>()?).min(last),
            ("back", _, count) => self.event.saturating_sub(count.unwrap_or("1").parse()?),
            (_, Some(time), _) => {
                self.recording()?.event_at(time.parse::<Span>()?.0).ok_or("nothing has happened then")?
            }
            (_, None, Some("first")) => 0,
            (_, None, Some("last")) => last,
            _ => {
                let found = (0..)
                    .zip(&self.sentences)
                    .filter(|(_, sentence)| words.iter().all(|word| sentence.contains(word.as_str())));
                found.map(|(event, _)| event).nth(nth - 1).ok_or("there is no such event")?
            }
        };
        let moment = self.recording()?.iter(self.event).next().ok_or("there are no events")?.0;
        let sentence = &self.sentences[usize::try_from(self.event)?];
        Ok(format!("{} {sentence}\n", show::time(moment.at)))
    }

    fn print(&mut self, command: &Command) -> Result<String, BoxError> {
        let recording = self.recording()?;
        let event = self.event;
        let mut arguments = command.consume_args();
        let span =
            |text: Option<&str>, default| text.map_or(Ok(default), |text| text.parse::<Span>().map(|span| span.0));
        Ok(match command.name.as_str() {
            "show" => show::state(recording, event, arguments.next_pos().ok_or("show what?")?)?,
            "log" => {
                let node =
                    arguments.next_pos().and_then(|node| node.strip_prefix('S')).ok_or("of which node?")?.parse()?;
                let from = arguments.take_key("from").map_or(Ok(1), str::parse)?;
                let to = arguments.take_key("to").map_or(Ok(u64::MAX), str::parse)?;
                show::log(recording, event, node, from..=to)?
            }
            "sentences" => {
                let most = arguments.next_pos().unwrap_or("1").parse()?;
                let sentences = recording.sentences(event, most).into_iter();
                sentences.map(|line| format!("{} {} {}\n", show::time(line.at), line.mark, line.text)).collect()
            }
            "why" => {
                let why = match arguments.next_pos() {
                    Some(index) => Some(recording.why_committed(event, index.parse()?)),
                    None => recording.why(event),
                };
                show::why(why.as_ref())
            }
            "markers" => show::markers(recording, event, arguments.next_pos().ok_or("of which kind?")?)?,
            "cone" => show::cone(recording, event)?,
            "diff" => {
                let before = match arguments.take_key("time") {
                    Some(time) => recording.event_at(time.parse::<Span>()?.0).map(|event| recording.view(event)),
                    None => Some(recording.before(event)),
                };
                show::rows(&diff(&before.ok_or("nothing has happened then")?, &recording.view(event)))
            }
            "diagram" => {
                let from = span(arguments.take_key("from"), 0)?;
                let to = span(arguments.take_key("to"), recording.at())?;
                let most = arguments.take_key("most").map_or(Ok(1000), str::parse)?;
                let clients = arguments.next_pos() == Some("clients");
                show::diagram(&recording.diagram(&Window { from, to, most, clients }))
            }
            _ => {
                let most = arguments.take_key("max").map_or(Ok(usize::MAX), str::parse)?;
                let sentences = recording.story().iter().take(most);
                sentences.map(|line| format!("{} {} {}\n", show::time(line.at), line.mark, line.text)).collect()
            }
        })
    }
}

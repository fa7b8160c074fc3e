//! Runs the golden files in `tests/scripts/scenarios`, in wasmtime. Each shows one kind of fault, or one thing that a
//! cluster must do, by printing the events of a real run or their summary, the story.
//!
//! | command | example | meaning |
//! |---|---|---|
//! | `scenario` | `scenario nodes=3 for=4s` | begins a scenario; keys of the top level |
//! | any section | `network loss=1/5 late=1` | keys of `[network]`; also `disk`, `clock`, `clients`, `node`, `faults` |
//! | `step` | `step at=2s do=isolate node=leader` | a `[[step]]` |
//! | `act` | `act after=500 do=pause node=S1` | a step that a user adds to a running simulation |
//! | `run` | `run seed=7` | runs it twice, replays its recorded inputs, and prints its story unless `quiet` |
//! | `events` | `events S1 boots max=3` | the event lines that contain all the words, and how many more there are |
//! | `between` | `between 1 1.01 S1` | the lines between two times, in seconds, that contain all the words |
//! | `expectations` | `expectations` | each expectation of the scenario, and the actual state if it is not met |
//! | `remarks` | `remarks` | the warnings about steps that did nothing |
//! | `count` | `count loses` | how many lines hold all the words |
//! | `verdicts` | `verdicts` | the properties that do not pass, or a line that all pass |
//! | `tally` | `tally` | the number of client operations with each outcome |

use crate::golden::{keys, words};
use goldenscript::{Command, Context};
use raftbox_check::Verdict;
use raftbox_event::trace::{Keep, causes};
use raftbox_explain::event_lines::Text;
use raftbox_explain::story::{StoryWriter, seconds};
use raftbox_guest_bytes::BYTES;
use raftbox_scenario::Scenario;
use raftbox_scenario::expectation::Expectation;
use raftbox_scenario::plan::{Header, Plan, sha256};
use raftbox_sim::engine::{Engine as _, Node as _};
use raftbox_sim::simulation::{Simulation, replay};
use raftbox_test_support::{verdicts, wasmtime_with};
use std::error::Error;
use std::fmt::Write as _;
use std::rc::Rc;

#[test]
fn scripts() {
    crate::golden::run_all("scenarios", 12, Runner::default);
}

/// The state of one golden file.
#[derive(Default)]
struct Runner {
    /// The TOML that the commands have built so far.
    scenario: String,
    /// The TOML of the `act` commands.
    acts: String,
    /// The event lines of the last run. The following fields are also results of that run.
    lines: Vec<String>,
    verdicts: Vec<(&'static str, Verdict)>,
    tally: String,
    remarks: String,
    expectations: String,
}

impl goldenscript::Runner for Runner {
    type Command = Command;

    fn run(&mut self, command: &Command, _: &Context) -> Result<String, Box<dyn Error>> {
        match command.name.as_str() {
            "scenario" => {
                self.scenario = keys(command);
                self.acts.clear();
                Ok(String::new())
            }
            "run" => self.simulate(command),
            "events" => {
                let most = command.consume_args().take_key("max").map_or(Ok(10), str::parse)?;
                let words = words(command);
                let found: Vec<_> = self.with(&words).collect();
                let mut told = found.iter().take(most).map(|line| format!("{line}\n")).collect::<String>();
                if found.len() > most {
                    writeln!(told, "... and {} more", found.len() - most)?;
                }
                Ok(told)
            }
            "count" => Ok(format!("{}\n", self.with(&words(command)).count())),
            "verdicts" => {
                let others = self.verdicts.iter().filter(|(_, verdict)| *verdict != Verdict::Pass);
                let told: String = others.map(|(property, verdict)| format!("{property}: {verdict:?}\n")).collect();
                Ok(if told.is_empty() { "every property passes\n".into() } else { told })
            }
            "between" => {
                let words = words(command);
                let [from, to, words @ ..] = words.as_slice() else { return Err("between needs two times".into()) };
                let [from, to]: [f64; 2] = [from.parse()?, to.parse()?];
                let time = |line: &str| line.split_whitespace().next().and_then(|time| time.parse::<f64>().ok());
                let within = |line: &&String| time(line).is_some_and(|time| from <= time && time <= to);
                Ok(self.with(words).filter(within).map(|line| format!("{line}\n")).collect())
            }
            "tally" => Ok(self.tally.clone()),
            "remarks" => Ok(self.remarks.clone()),
            "expectations" => Ok(self.expectations.clone()),
            "act" => {
                self.acts += &format!("[[step]]\n{}", keys(command));
                Ok(String::new())
            }
            section => {
                let head = if ["step", "version"].contains(&section) {
                    format!("[[{section}]]")
                } else {
                    format!("[{section}]")
                };
                writeln!(self.scenario, "{head}")?;
                self.scenario += &keys(command);
                Ok(String::new())
            }
        }
    }
}

impl Runner {
    fn with(&self, words: &[String]) -> impl Iterator<Item = &String> {
        self.lines.iter().filter(move |line| words.iter().all(|word| line.contains(word.as_str())))
    }

    fn simulate(&mut self, command: &Command) -> Result<String, Box<dyn Error>> {
        let mut arguments = command.consume_args();
        let seed = arguments.take_key("seed").map_or(Ok(1), str::parse)?;
        let quiet = arguments.next_pos() == Some("quiet");
        let scenario = Scenario::read("script", &self.scenario, None)?;
        // The acts are parsed as the steps of a dummy scenario, and then checked against the real one.
        let interventions = Scenario::read("acts", &format!("nodes = 9\n{}", self.acts), None)?.step;
        scenario.check_steps("act", &interventions).map_err(|wrong| wrong.what)?;
        let engine = wasmtime_with(scenario.arena);
        let header = Header::new(Plan { scenario, seed, interventions }, sha256(BYTES));

        // Run it. An extra instance of the node only turns messages into text.
        let mut describer = engine.node(0)?;
        let mut text = Text::new(|datagram: &[u8]| describer.describe(datagram));
        let mut story = StoryWriter::of(&header.plan.scenario);
        let mut simulation = Simulation::start(Rc::clone(&engine), &header, Keep::Causes)?;
        self.lines.clear();
        let lines = &mut self.lines;
        let mut see = |observed: &raftbox_check::Observed<'_>| {
            lines.push(text.line(observed).to_string());
            story.observe(observed);
        };
        while simulation.step(&mut see)? {}
        story.finish();
        self.verdicts = verdicts(&simulation.record().checkers);
        self.tally = format!("{:?}\n", story.tally());
        let digest = simulation.record().trace.digest();
        let remarks = simulation.remarks().iter();
        self.remarks = remarks.map(|remark| format!("{remark}\n")).collect();
        let mark = |expectation: &Expectation| if expectation.is_met() { '✓' } else { '✗' };
        let told = |expectation: &Expectation| format!("{} {expectation}\n", mark(expectation));
        self.expectations = simulation.judge_expectations().listed().iter().map(told).collect();

        // Check that the run is deterministic. The causes are the recorded inputs of its nodes.
        let mut again = Simulation::start(Rc::clone(&engine), &header, Keep::Nothing)?;
        again.run()?;
        assert_eq!(digest, again.record().trace.digest(), "the same seed gives the same run");
        let causes = causes(simulation.record().trace.iter());
        let (replayed, _) = replay(engine, &header, &header.bytes(), &causes, Keep::Nothing, |_, _| ())?;
        assert_eq!(digest, replayed.trace.digest(), "the same causes give the same run");

        let told = story.take().into_iter();
        let told = told.map(|entry| format!("{:>9}  {} {}\n", seconds(entry.at), entry.mark, entry.text));
        Ok(if quiet { String::new() } else { told.collect() })
    }
}

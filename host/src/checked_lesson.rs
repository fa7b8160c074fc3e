//! A lesson with its scenarios. Each of its claims is checked against their runs.

use crate::Error;
use crate::cluster::guests::Guests;
use crate::cluster::{Changes, Recipe};
use crate::environment::Environment;
use raftbox_event::trace::Keep;
use raftbox_explain::view::Recording;
use raftbox_explain::view::board::Board;
use raftbox_scenario::Scenario;
use raftbox_scenario::fact::{Fact, Facts};
use raftbox_scenario::lesson::{LessonFile, Question};
use raftbox_scenario::plan::{Header, Plan};
use raftbox_scenario::step::Step;
use raftbox_sim::engine::{Engine as _, Node as _};
use raftbox_sim::simulation::Simulation;
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use std::path::Path;

/// A lesson whose claims are true.
pub(crate) struct Checked {
    /// Its name in the page: that of a built-in lesson, or one that is made from its title.
    pub(crate) name: String,
    pub(crate) file: LessonFile,
    /// The scenario itself, and the variants that the lesson shows.
    pub(crate) runs: Vec<Run>,
    /// The place of the correct option of each question.
    pub(crate) answers: Vec<Option<usize>>,
    /// The subject of each step at its end.
    pub(crate) boards: Vec<Option<Board>>,
    /// The reason why a variant has no run, if this command lacks its broken nodes. Its steps have no boards and no answers.
    pub(crate) missing: Option<Error>,
}

/// The scenario of a lesson, or a variant of it.
pub(crate) struct Run {
    pub(crate) variant: Option<String>,
    /// The name by which `raftbox run` finds it.
    pub(crate) source: String,
    pub(crate) guests: Guests,
    /// Its header, with seed 1.
    pub(crate) header: Header,
}

impl Run {
    /// Returns the header with the steps of a reader.
    pub(crate) fn with(&self, interventions: &[Step]) -> Header {
        let plan = Plan { interventions: interventions.to_vec(), ..self.header.plan.clone() };
        Header { plan, ..self.header.clone() }
    }
}

impl Checked {
    /// Reads a built-in lesson or a file, runs its scenarios, and checks its claims.
    pub(crate) fn read(name: &str, environment: &Environment) -> Result<Self, Error> {
        let mut checked = Self::read_partly(name, environment)?;
        checked.missing.take().map_or(Ok(checked), Err)
    }

    /// Does the same, but leaves out the variants whose nodes are missing.
    pub(crate) fn read_partly(name: &str, environment: &Environment) -> Result<Self, Error> {
        let (path, is_file) = (Path::new(name), Recipe::is_file(name));
        if is_file && !path.exists() {
            return Err(wrong(format!("{name}: there is no such lesson file")));
        }
        let file =
            if is_file { LessonFile::read(name, &files::read_scenario(path)?) } else { LessonFile::built_in(name) };
        let file = file.map_err(|mistake| wrong(mistake.to_string()))?;
        let name = if is_file { slug(&file.lesson.title) } else { name.to_owned() };
        let has_own_scenario = Recipe::is_file(&file.scenario);
        let source = match path.parent().filter(|_| has_own_scenario) {
            Some(folder) => folder.join(&file.scenario).to_string_lossy().into_owned(),
            None => file.scenario.clone(),
        };
        let (mut runs, mut missing) = (Vec::new(), None);
        for (variant, key) in file.variants() {
            let of = |base: &str| variant.map_or_else(|| base.to_owned(), |variant| format!("{base}:{variant}"));
            let recipe = Recipe::read(&of(&source), has_own_scenario, &Changes::default());
            let mistake = |error: Error| wrong(file.mistake(&key, error.to_string()).to_string());
            let mut scenario = Scenario { name: of(&name), ..recipe.map_err(mistake)?.scenario };
            file.check_against(variant, &scenario).map_err(|mistake| wrong(mistake.to_string()))?;
            // A run keeps the facts that answer questions only if its scenario expects something.
            scenario.expect.get_or_insert_default();
            let guests = match Guests::read(&scenario, None, environment) {
                Err(error) if variant.is_some() && !is_file => {
                    missing = Some(error);
                    continue;
                }
                guests => guests?,
            };
            let header = Header::by(Plan { scenario, seed: 1, interventions: Vec::new() }, guests.sha256());
            runs.push(Run { variant: variant.map(str::to_owned), source: of(&source), guests, header });
        }
        let (answers, boards) = (vec![None; file.lesson.question.len()], vec![None; file.scenes.len()]);
        let mut checked = Self { name, file, runs, answers, boards, missing };
        (0..checked.runs.len()).try_for_each(|run| checked.check_run(run, environment))?;
        checked.check_goal(environment)?;
        Ok(checked)
    }

    pub(crate) fn run_of(&self, variant: Option<&str>) -> &Run {
        self.runs.iter().find(|run| run.variant.as_deref() == variant).expect("each variant of the lesson has a run")
    }

    fn wrong(&self, key: &str, what: String) -> Error {
        wrong(self.file.mistake(key, what).to_string())
    }

    /// Checks the closing sentences and the questions about a run, and keeps their boards and answers.
    fn check_run(&mut self, run: usize, environment: &Environment) -> Result<(), Error> {
        let (Run { variant, guests, header, .. }, lesson) = (&self.runs[run], &self.file.lesson);
        let scenario = &header.plan.scenario;
        let steps = (0..lesson.step.len()).filter(|place| lesson.variant(&lesson.step[*place]) == variant.as_deref());
        let facts = Facts::new(scenario.nodes).counting_only_requested(scenario.has_no_own_entries());
        let mut ends: Vec<(usize, Facts)> = steps.map(|place| (place, facts.clone())).collect();
        let engine = guests.engine(scenario.arena.0, environment)?;
        let (mut describer, mut simulation) = (engine.node(0)?, Simulation::start(engine, header, Keep::All)?);
        while simulation.step(|observed| {
            for (_, facts) in ends.iter_mut().filter(|(place, _)| observed.at <= lesson.step[*place].until.0) {
                facts.observe(observed);
                facts.decide(facts.elected().unwrap_or(1), 1);
            }
        })? {}
        let mut recording = Recording::of(scenario);
        recording.follow(&simulation.record().trace, |datagram| describer.describe(datagram));
        for (place, facts) in ends {
            let (until, scene) = (lesson.step[place].until, &self.file.scenes[place]);
            if let Some((_, fact)) = scene.says.as_ref().filter(|(_, fact)| !fact.ask(&facts).1) {
                let what = format!(
                    "the run does not bear this out: at {until}, \"{fact}\" is false; the value is {}",
                    fact.actual(&facts)
                );
                return Err(self.wrong(&format!("step.{place}.says"), what));
            }
            let view = recording.before(recording.events_at(until.0));
            let last = view.shown().map(|(_, node)| node.noted.log.last()).max().unwrap_or(0);
            if let Some(index) = scene.focus.entry.filter(|index| *index > last) {
                let what = format!("at {until}, no log has entry {index}; the longest one has {last}");
                return Err(self.wrong(&format!("step.{place}.shows"), what));
            }
            self.boards[place] = Some(Board::new(&recording, &view, &scene.focus));
        }
        let facts = simulation.facts().expect("the scenario expects something");
        for (place, question) in lesson.question.iter().enumerate().filter(|(_, question)| question.variant == *variant)
        {
            let unanswered = || self.wrong(&format!("question.{place}.options"), unanswered(question, facts));
            self.answers[place] = Some(question.answer(facts).ok_or_else(unanswered)?);
        }
        Ok(())
    }

    /// Checks that the solution reaches the goal, and that the run alone does not.
    fn check_goal(&self, environment: &Environment) -> Result<(), Error> {
        let Some(goal) = &self.file.lesson.goal else { return Ok(()) };
        let Some(run) = self.runs.iter().find(|run| run.variant == goal.variant) else { return Ok(()) };
        let engine = run.guests.engine(run.header.plan.scenario.arena.0, environment)?;
        let is_reached = |by: &[Step]| {
            let mut simulation = Simulation::start(engine.clone(), &run.with(by), Keep::Nothing)?;
            simulation.run()?;
            let facts = simulation.facts().expect("the scenario expects something");
            let value =
                goal.fact.as_ref().map(|fact| format!("; at the end of `for`, the value is {}", fact.actual(facts)));
            Ok::<_, Error>((
                goal.is_reached(facts, || simulation.record().checkers.verdicts()),
                value.unwrap_or_default(),
            ))
        };
        match (is_reached(&[])?, is_reached(&goal.steps())?) {
            ((true, _), _) => Err(self.wrong("goal", "the run reaches this goal by itself".into())),
            (_, (false, value)) => Err(self.wrong("goal.by", format!("these steps do not reach the goal{value}"))),
            _ => Ok(()),
        }
    }
}

/// Returns a name for addresses, from which the page can make the title again.
fn slug(title: &str) -> String {
    let words: Vec<&str> =
        title.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
    Some(words.join("-")).filter(|slug| slug.is_ascii() && !slug.is_empty()).unwrap_or_else(|| "lesson".into())
}

/// Explains why a run gives no single answer to a question.
fn unanswered(question: &Question, facts: &Facts) -> String {
    let value = |(_, fact): &(String, Fact)| match fact.ask(facts).1 {
        true => format!("\"{fact}\" is true"),
        false => format!("\"{fact}\" is false (the value is {})", fact.actual(facts)),
    };
    let values: Vec<String> = question.options.iter().map(value).collect();
    format!("exactly one option must be true at the end of the scenario, but {}", values.join(", and "))
}

//! Converts a lesson in the format of release 0.1.3 to today's [`Lesson`].
//!
//! An old lesson is a list of *steps*, each about a span of a run. Today's has *beats*, each about one moment. A step
//! becomes a beat at its end. If it asks a question, that becomes one more beat before it:
//!
//! ```text
//! step from 1 s until 3 s, with a question asked at 2 s   ──▶   beat at 2 s: the question
//!                                                               beat at 3 s: the answer
//! ```

use super::{Focus, LessonFile, Says};
use crate::teaching::challenge::Goal;
use crate::teaching::{About, Beat, Detail, FigureParts, Lesson, Level, Question, Task};

impl From<LessonFile> for Lesson {
    fn from(file: LessonFile) -> Self {
        let beats = convert_steps(&file);
        let LessonFile { lesson, scenario, source, .. } = file;
        let task = lesson.goal.map(|goal| convert_goal(goal, &scenario));

        // Today's lessons have no `watch`, so append its texts to `why`. Skip those that only repeat a step.
        let mut why = lesson.why;
        for text in &lesson.watch {
            let repeats_step = lesson.step.iter().any(|step| text.ends_with(&step.text));
            if !repeats_step {
                why = format!("{why} {text}");
            }
        }
        let about = About {
            title: lesson.title,
            topic: lesson.topic,
            level: Level::Beginner,
            minutes: None,
            keywords: lesson.about,
            why,
            learnt: lesson.learnt,
            read: lesson.read,
            word: None,
            rule: None,
        };
        Self { about, scenario, sides: vec![beats], exercise: Vec::new(), task, source }
    }
}

impl From<&Focus> for FigureParts {
    fn from(focus: &Focus) -> Self {
        let details =
            [(focus.data, Detail::Data), (focus.members, Detail::Members), (focus.conflict, Detail::Conflict)];
        Self {
            details: details.into_iter().filter_map(|(is_shown, detail)| is_shown.then_some(detail)).collect(),
            entry: focus.entry,
            clients: focus.clients.clone(),
            all_clients: focus.all_clients,
            ..Self::default()
        }
    }
}

fn convert_goal(goal: Goal, scenario: &str) -> Task {
    let run = goal.scenario(scenario);
    Task { run, from: 0, by: goal.by, what: goal.what, violates: goal.violates, condition: goal.condition }
}

fn convert_steps(LessonFile { lesson, scenario, scenes, .. }: &LessonFile) -> Vec<Beat> {
    let mut beats: Vec<Beat> = Vec::new();
    for (index, (step, scene)) in lesson.step.iter().zip(scenes).enumerate() {
        let run = lesson.scenario(step, scenario);
        let first_beat_at = match (step.asks, step.asked) {
            (Some(_), Some(asked)) => asked.0,
            (Some(_), None) => scene.from,
            (None, _) => step.until.0,
        };

        // The fields that both beats of a step share.
        let mut beat = Beat {
            key: format!("step.{index}"),
            more: format!("{}. {}", step.title, step.text),
            restarts: beats.last().is_none_or(|last| last.run != run || last.at > Some(first_beat_at)),
            run,
            shows: FigureParts::from(&scene.focus),
            ..Beat::default()
        };

        if let Some(number) = step.asks {
            let old_question = &lesson.question[number - 1];
            let question = Question {
                key: format!("question.{}.options", number - 1),
                options: old_question.options.clone(),
                answered_by: beats.len() + 1,
                is_about_end: true,
            };
            beats.push(Beat {
                say: old_question.ask.clone(),
                at: Some(first_beat_at),
                question: Some(question),
                shows: FigureParts { entry: None, ..beat.shows.clone() },
                ..beat.clone()
            });
            beat.more.clone_from(&old_question.told);
            beat.restarts = false;
        }

        // A step without a closing sentence says its whole text.
        if let Some(Says(sentence, condition)) = &step.says {
            beat.say.clone_from(sentence);
            beat.holds = vec![condition.clone()];
        } else {
            beat.say = std::mem::take(&mut beat.more);
        }
        beat.at = Some(step.until.0);
        beats.push(beat);
    }
    beats
}

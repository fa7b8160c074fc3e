//! The figure of a failure in the sandbox, a teacher's own lesson, and files for slides.
//!
//! The figure has the steps that explain a failure. The *wrong step* breaks a rule of Raft, and the *harm* is the
//! damage that follows. A *walk* is a scenario of large steps, such as `lead`, which elects a node. A *challenge* asks
//! the user to break a faulty Raft, and a win shows the *clash* of the two things that contradict each other.

use super::eyes::prefer;
use super::stage::{Page, with_any_document, with_browser};
use crate::tools::folder_with;
use raftbox_test_support::manual::toml_blocks;
use serde_json::{Value, json};

/// `spoken` returns the figure's text for a screen reader, and `saved` the words of a saved SVG file.
const FIGURE: &str = "
    const spoken = () => $('#failure .figure')?.checkVisibility() && $('#failure .figure').getAttribute('aria-label');
    const says = (text) => until(`said ${text}`, () => $('#say, #failure .line')?.textContent.includes(text));
    const caught = async (act) => {
        let blob;
        const { createObjectURL } = URL;
        HTMLAnchorElement.prototype.click = () => {};
        URL.createObjectURL = (made) => createObjectURL(/^(image|video)/.test(made.type) ? (blob = made) : made);
        await act();
        await until('saved a file', () => blob);
        return blob;
    };
    const saved = async (button) => {
        const file = new DOMParser().parseFromString(await (await caught(() => $(button).click())).text(), 'image/svg+xml');
        return [...file.querySelectorAll('text, parsererror')].map((text) => text.textContent).join(' ');
    };
";

fn run(page: &Page<'_>, script: &str) -> Value {
    page.eval(&[FIGURE, script].concat())
}

#[test]
fn a_failure_opens_at_its_wrong_step_and_ends_with_its_harm() {
    with_browser(|page| {
        page.open("scenario=lecture-commits:off&seed=1");
        let script = "const before = Boolean(spoken());
            await over();
            await scrub($('#scrub').max);
            await says('Wrong step');
            const wrong = [spoken(), $('.account').clientWidth > innerWidth - 20, Boolean($('.figure .wrong')), (await saved('#save-figure')).includes('4@2')];
            const steps = document.querySelectorAll('#failure [data-step]').length;
            key('ArrowRight');
            await says('The harm');
            const isMarked = Boolean($('.figure .wrong'));
            key('!');
            await says('Wrong step');
            $('#show-cluster').click();
            $('#tab-Checks').click();
            await until('showed the account', () => $('#account .now.wrong')?.checkVisibility());
            const ring = [Boolean(spoken()), $('#cluster canvas').checkVisibility({ visibilityProperty: true })];
            return [before, steps === $('#account > .story').children.length + 1, isMarked, wrong, ring];";
        let found = run(page, script);
        assert_eq!(
            [&found[0], &found[1], &found[2], &found[4]],
            [&json!(false), &json!(true), &json!(false), &json!([false, true])]
        );
        let leader = "S1: leader, term 4, voted for S1; entries 1 to 3; entry 4 plum from term 2, committed; 3 of 5 copies, term 2, not 4, but commits.";
        assert!(found[3][0].as_str().unwrap().contains(leader), "{found}");
        assert_eq!(found[3].as_array().unwrap()[1..], [true, true, true]);
        page.eval("await scrub($('#scrub').max); await until('dropped the promise', () => !$('#commits .can'))");
    });
}

#[test]
fn a_walk_has_the_steps_of_the_command() {
    with_any_document(|page| {
        let steps = r#"{ do = "lead", node = "S1" }, { do = "ask", node = "S1", among = ["S1", "S2"] }, { do = "lead", node = "S3", among = ["S2", "S3"] }"#;
        let walk = format!("profile = 'steps'\nnodes = 3\nguest = 'log_not_compared'\nstep = [{steps}]");
        let folder = folder_with(&[("walk.toml", &walk)]);
        let said = page.open_written(&folder, "run @walk.toml", 1);
        let script = "await says('Wrong step');
            const lines = [];
            for (const step of document.querySelectorAll('#failure [data-step]')) {
                step.dispatchEvent(new MouseEvent('click'));
                await until('went to the step', () => step.ariaCurrent);
                lines.push($('#failure .line').lastChild.data);
            }
            return lines;";
        let lines: Vec<String> = serde_json::from_value(run(page, script)).unwrap();
        assert!(lines.len() > 1 && lines.iter().all(|line| said.contains(line)), "{lines:#?} {said}");
    });
}

#[test]
fn a_challenge_plays_on_to_its_goal_and_shows_its_failure() {
    with_browser(|page| {
        prefer(page, "prefers-reduced-motion", "no-preference");
        page.open_endless("lesson=two-truths");
        // The key `n` splits the network, which wins this challenge.
        let script = "await go(3);
            key('n');
            await until('showed the clash', () => $('#clash')?.checkVisibility());
            $('#clash-account').click();
            await until('showed the failure', () => spoken() && $('#lesson h2'));
            await says('Wrong step');
            const wrong = spoken();
            $('#step-back').click();
            await new Promise((done) => setTimeout(done, 400));
            return $('#lesson h2') && wrong;";
        let found = run(page, script);
        assert!(found.as_str().unwrap().contains("only 2 of 5 copies, but commits"), "{found}");
    });
}

#[test]
fn views_are_saved_as_svg_and_a_film_ends_with_a_pause() {
    with_browser(|page| {
        let script = "
            const files = [await saved('#draw-svg')];
            for (const tab of ['Story', 'Messages', 'Clients']) {
                $(`#tab-${tab}`).click();
                await turn();
                files.push(await saved('#draw-panel'));
            }
            const film = await caught(async () => {
                $('#film').click();
                await until('filmed', () => document.body.textContent.includes('Filming: 1 s'));
                if ($('#play').ariaLabel === 'Pause') $('#play').click();
            });
            return [files, film.size > 0];";
        prefer(page, "prefers-reduced-motion", "no-preference");
        page.open("scenario=two-leaders&seed=1&at=1.2");
        let found = run(page, script);
        for (place, word) in ["x=3", "leads", "S5", "C1"].into_iter().enumerate() {
            assert!(found[0][place].as_str().unwrap().contains(word), "{word}: {found}");
        }
        assert_eq!(found[1], true);
    });
}

#[test]
fn a_lesson_of_ones_own_is_one_file_in_which_text_stays_text() {
    with_any_document(|page| {
        // Use the manual's example of a lesson, with HTML in its title and in one sentence.
        let [scenario, lesson, goal] = toml_blocks(include_str!("../../../docs/learn/lessons.md")).try_into().unwrap();
        let lesson = [lesson, goal].concat().replace("A leader alone", "</script><b>A").replace("Only S1", "<i>S1");
        let folder = folder_with(&[("cut.toml", &scenario), ("my.toml", &lesson)]);
        page.open_written(&folder, "lesson @my.toml", 0);
        let script = "await says('All three servers');
            key('PageDown');
            key('2');
            const beat = [$('#title').textContent, $('#say').textContent, (await saved('#save')).includes('x=2')];
            key('PageDown');
            return [beat, $('#choices a').href];";
        let found = run(page, script);
        assert_eq!(found[0], json!(["</script><b>A", "<i>S1 has x=2, so C1 waits. ✓ You predicted it.", true]));
        page.browser.leave().unwrap();
        page.browser.open(found[1].as_str().unwrap()).unwrap();
        run(page, "await until('showed the task', () => $('#goal')); await over()");
    });
}

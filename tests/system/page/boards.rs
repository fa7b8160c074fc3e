//! The board: the subject of a step or of a violation. Also a teacher's own lesson, the clicker, and files for slides.

use super::eyes::prefer;
use super::stage::{Page, with_page};
use raftbox_test_support::command::complete_command;
use serde_json::{Value, json};
use std::fs;

/// `marked` returns the term of each node's entry in the marked column, with `!` if it is filled. `saved` returns the words of a saved SVG file.
const BOARD: &str = "
    const marked = () => {
        const { left, right } = $('#board .marked').getBoundingClientRect();
        const isIn = (entry) => entry.getBoundingClientRect().left > left && entry.getBoundingClientRect().right < right;
        const term = (entry) => (entry ? entry.querySelector('.number').textContent + (entry.matches('.committed') ? '!' : '') : '-');
        return [...document.querySelectorAll('#board .row')].map((row) => term([...row.querySelectorAll('.entry')].find(isIn))).join(' ');
    };
    const says = (text) => until(`said ${text}`, () => $('#board .says')?.textContent.includes(text));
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
    page.js(&[BOARD, script].concat(), &json!(null))
}

#[test]
fn a_clicker_goes_through_figure_8_and_the_closing_sentence_ends_with_its_moment() {
    with_page(|page| {
        page.open("lesson=figure-8");
        let script = "
            const boards = [];
            for (const text of ['Only S1 and S2', 'a rival entry', 'on a majority, but', 'S5 is back']) {
                await says(text);
                boards.push(marked());
                key('PageDown');
            }
            await until('asked', () => $('.option:not(:disabled)'));
            key('PageDown');
            await says('has overwritten');
            boards.push(marked());
            const file = await saved('#save-board');
            key('ArrowLeft');
            await until('took the sentence back', () => $('#board .says').textContent === '');
            key('PageUp');
            await says('S5 is back');
            return [boards, file.includes('3 +by S5')];";
        let boards = ["2 2 - - -", "2 2 - - 3", "2 2 2 - 3", "2 2 2 - 3", "2 3 3 3 3"];
        assert_eq!(run(page, script), json!([boards, true]));
    });
}

#[test]
fn a_violation_shows_its_entries_and_names_the_missing_rule() {
    with_page(|page| {
        page.open("scenario=figure-8:by-count&seed=1");
        let script = "await go(2.613);
            await until('showed the board', () => $('#board .marked') && $('#decide')?.textContent.includes('Their bug'));
            const shown = marked();
            key('Home');
            await until('hid the board', () => !$('#board'));
            return shown;";
        assert_eq!(run(page, script), json!("2! 2! 2! - 3"));
    });
}

#[test]
fn a_challenge_plays_on_to_its_goal_and_shows_both_writes() {
    with_page(|page| {
        prefer(page, "prefers-reduced-motion", "no-preference");
        page.open("lesson=two-truths");
        let script = "await over();
            await go(3);
            key('n');
            await until('showed the board', () => $('#board .marked'));
            return marked();";
        let column = run(page, script);
        let committed: std::collections::BTreeSet<_> =
            column.as_str().unwrap().split(' ').filter(|entry| entry.ends_with('!')).collect();
        assert_eq!(committed.len(), 2, "{column}");
    });
}

#[test]
fn the_solution_of_a_goal_is_shown_at_the_end_of_its_lesson_as_a_run_of_today() {
    with_page(|page| {
        page.open("lesson=two-leaders");
        let script = "
            while (!$('#goal')) {
                await until('waited for the reader', () => $('#next-step') || $('.option:not(:disabled)') || $('#goal'));
                if (!$('#goal')) key('PageDown');
                await turn();
            }
            [...document.querySelectorAll('#lesson a')].find((link) => link.textContent === 'Show one way').click();
            await until('played the solution', () => location.hash.includes('link=') && time() > 0 && $('#goal'));
            return $('#release').textContent";
        assert_eq!(run(page, script), "");
    });
}

#[test]
fn views_are_saved_as_svg_and_a_film_ends_with_a_pause() {
    with_page(|page| {
        let script = "
            const files = [await saved('#draw-svg')];
            for (const tab of ['Log', 'Messages', 'Clients']) {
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
        for (place, word) in ["leader", "x=3", "S5", "C1"].into_iter().enumerate() {
            assert!(found[0][place].as_str().unwrap().contains(word), "{word}: {found}");
        }
        assert_eq!(found[1], true);
    });
}

#[test]
fn a_lesson_of_ones_own_is_one_file_in_which_text_stays_text() {
    with_page(|page| {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name).to_str().unwrap().to_owned();
        let blocks = include_str!("../../../docs/lessons.md").split("```toml\n").skip(1);
        for (name, block) in ["cut.toml", "my.toml"].into_iter().zip(blocks) {
            fs::write(path(name), block.split("```").next().unwrap().replace("A leader alone", "</script><b>A"))
                .unwrap();
        }
        let (said, code) = complete_command(&["lesson", &path("my.toml"), "--html", &path("my.html")]);
        assert_eq!(code, 0, "{said}");
        page.browser.open(&format!("file://{}", path("my.html"))).unwrap();
        let script = "await says('All three nodes');
            key('PageDown');
            await until('asked', () => $('.option:not(:disabled)'));
            key('2');
            await says('Only S1 has x=2');
            return [$('#lesson h1').textContent, marked(), $('#verdict b').textContent];";
        assert_eq!(run(page, script), json!(["</script><b>A", "1 - -", "Correct. "]));
        page.open("");
    });
}

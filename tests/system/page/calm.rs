//! Tests that the sandbox and the lessons of the web page do not distract: controls stay in place, the timeline does
//! not reveal future events, and a disabled button says why it is disabled.
//!
//! The *ring* is the drawing of the cluster. The *offers* are the three suggested actions below it, such as "Crash the
//! leader". `stage.rs` defines the helpers of the scripts, such as `go(seconds)`, `turn()` and `until`.

use super::eyes::{prefer, set_size};
use super::lessons::at;
use super::stage::{with_browser, with_page};
use super::worlds::sandbox;
use serde_json::json;

#[test]
fn the_buttons_of_the_sandbox_stay_where_they_are() {
    let script = "
        const boxes = (what) => [...document.querySelectorAll(what)].map((one) => JSON.stringify(one.getBoundingClientRect())).join();
        const moved = [];
        const check = async (step, what, act) => {
            const before = boxes(what);
            await act();
            await turn();
            if (boxes(what) !== before) moved.push(step);
        };
        await go(2);
        for (const opener of ['#drawer', '#tab-Messages', '#open-more', '#close-more', '.side .drawer']) {
            await check(opener, '.caption, .offers .act', () => $(opener).click());
        }
        // The suggestion moves on to another button, and all three get other words.
        for (const [offer, next] of [['#first-offer', 'Restart'], ['#second-offer', 'Heal']]) {
            await check(offer, '.offers .act', async () => {
                $(offer).click();
                await until(`offered ${next}`, () => !$('.making') && key('ArrowRight') && $('.offers').textContent.includes(next));
                await go(time() + 0.02);
            });
        }
        return [moved, $('.offers .primary').id];";
    with_browser(|page| {
        for (width, height) in [(1440, 900), (1000, 700), (900, 900), (390, 844)] {
            set_size(page, width, height);
            assert_eq!(sandbox(page, script), json!([[], "third-offer"]), "{width} px");
        }
    });
}

#[test]
fn no_panel_covers_the_ring_or_the_buttons_in_half_of_a_screen() {
    let script = "
        const box = (what) => $(what).getBoundingClientRect();
        const isClear = (panel) => box('.scene').right <= box(panel).left && box(panel).bottom <= box('.say').top;
        const clear = [];
        for (const [opener, panel] of [['#drawer', '.side'], ['#open-more', '.more']]) {
            $(opener).click();
            await turn();
            clear.push(isClear(panel));
        }
        return clear;";
    with_browser(|page| {
        for width in [861, 999] {
            set_size(page, width, 900);
            assert_eq!(sandbox(page, script), json!([true, true]), "{width} px");
        }
    });
}

#[test]
fn the_timeline_shows_only_the_past() {
    let script = "
        const shown = () => {
            const ticks = [...document.querySelectorAll('.track .tick')].filter((tick) => tick.checkVisibility());
            const { left, top } = $('.track .fault').getBoundingClientRect();
            const hasFault = document.elementsFromPoint(left + 1, top + 4).some((one) => one.matches('.fault'));
            return [ticks.length, hasFault];
        };
        await over();
        const atStart = shown();
        await scrub($('#scrub').max);
        return [atStart, shown()];";
    with_page(|page| {
        let shown = page.eval(script);
        assert_eq!(shown[0], json!([0, false]));
        assert!(shown[1][0].as_u64() > Some(3) && shown[1][1] == true, "{shown}");
    });
}

#[test]
fn the_menu_has_one_export_and_loads_its_help_on_demand() {
    let script = "
        const offered = () => [...document.querySelectorAll('#export button')].filter((one) => one.checkVisibility()).length;
        const hasHelp = () => performance.getEntriesByType('resource').some(({ name }) => name.endsWith('/help.js'));
        const closed = [offered(), hasHelp()];
        $('#export summary').click();
        $('#legend summary').click();
        await until('showed the legend', () => $('#legend dt')?.checkVisibility());
        return [closed, [offered(), hasHelp()]];";
    with_page(|page| {
        page.click("#menu");
        assert_eq!(page.eval(script), json!([[0, false], [6, true]]));
    });
}

#[test]
fn a_disabled_button_says_why() {
    let reasons = "return [...document.querySelectorAll('button:disabled')].map((one) => one.title || one.textContent)";
    with_page(|page| {
        assert_eq!(page.eval(reasons), json!(["No leader to crash"]));
        page.click("#tab-Messages");
        page.eval("for (let times = 0; times < 9; times++) key('+'); await turn()");
        assert_eq!(page.eval(reasons), json!(["No leader to crash", "This is the shortest range"]));

        assert_eq!(
            at(page, "lesson.html#lesson=problem", "#back:disabled", reasons),
            json!(["This is the first page"])
        );
    });
}

#[test]
fn a_challenge_waits_for_the_first_move_and_keeps_its_faults() {
    let script = "
        await until('showed the start', () => $('#clock') && time() === 1 && $('#lesson .wait'));
        for (let frame = 0; frame < 20; frame++) await new Promise(requestAnimationFrame);
        const before = [time(), $('#play').ariaLabel, $('#lesson .wait').textContent.split('.')[0]];

        found('Crash the leader').click();
        await until('played', () => $('#play').ariaLabel === 'Pause' && time() > 1);
        await until('went on', () => {
            scrub($('#scrub').max);
            return time() >= 40;
        });
        return [before, $('#cluster canvas').ariaLabel.includes('S5: crashed')];";
    with_browser(|page| {
        prefer(page, "prefers-reduced-motion", "no-preference");
        let shown = at(page, "sandbox.html#lesson=lose-a-write", "#lesson h1", script);
        assert_eq!(shown, json!([[1, "Play", "The cluster waits for your first move"], true]));
    });
}

#[test]
fn a_lesson_enlarges_its_entries_and_asks_early() {
    let script = "const size = (text) => Number(text.getAttribute('font-size'));
        const name = [...document.querySelectorAll('.figure text')].find((text) => text.textContent === 'S2');
        return [size($('.figure .entry text')) / size(name) > 1.25, document.querySelectorAll('#choices .option').length];";
    with_browser(|page| {
        set_size(page, 1440, 900);
        assert_eq!(at(page, "lesson.html#lesson=figure-8&beat=3", ".figure text", script), json!([true, 2]));
    });
}

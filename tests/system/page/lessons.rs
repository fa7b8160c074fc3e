//! Tests the lessons and challenges of the web page: their list, their layout, the navigation, and old addresses.
//!
//! A lesson is a sequence of *beats*, each one sentence and one figure. Some have a *switch*, which shows the same
//! story with one rule of Raft off or on. A *task* or a *challenge* asks the user to break a cluster in the sandbox;
//! there, the key `n` splits the network. A *clicker* is a presenter's remote control, which sends Page Down and Page
//! Up. The key `f` opens the view for a projector, and `r` flips the switch.

use super::eyes::{axe, prefer, resize, set_size, with_axe};
use super::stage::{Page, with_browser};
use raftbox_scenario::teaching::challenge::CHALLENGES;
use serde_json::{Value, json};

/// `walk` visits each beat of a lesson with Page Down, and returns the flaws of the layout, each with its beat. `least`
/// is the smallest allowed font size, in pixels.
const WALK: &str = "
    const walk = async (name, least) => {
        await new Promise((resume) => {
            addEventListener('hashchange', resume, { once: true });
            location.hash = `lesson=${name}`;
        });
        await until('opened the lesson', () => document.title.startsWith(titles[name]));
        const found = [];
        for (;; key('PageDown')) {
            found.push(...flaws(least).map((flaw) => `${name}, ${$('#rule').ariaChecked} ${$('#count').textContent}: ${flaw}`));
            if ($('#say .tag')?.textContent === 'Remember' || $('#choices a')) return found;
        }
    };
    const titles = Object.fromEntries((await import('./lessons.js')).lessons.map(({ name, title }) => [name, title]));
";

/// Opens a task or a challenge in its initial state, and runs a script there.
fn taught(page: &Page<'_>, name: &str, body: &str) -> Value {
    if CHALLENGES.iter().any(|(challenge, _)| *challenge == name) {
        page.open_endless(&format!("lesson={name}"));
    } else {
        page.open(&format!("lesson={name}"));
    }
    page.eval("await until('showed the task', () => $('#lesson h1'))");
    page.js(body, &json!(name))
}

/// Opens a page, waits for an element, and runs a script there.
pub(super) fn at(page: &Page<'_>, address: &str, element: &str, body: &str) -> Value {
    page.visit(address);
    after_leaving(page, element, body)
}

/// Waits for an element, perhaps in the next document, and runs a script there.
pub(super) fn after_leaving(page: &Page<'_>, element: &str, body: &str) -> Value {
    // The sandbox can lead on to another document, which ends the script.
    let script = "
        for (let left = 3000; !document.querySelector(args); left--) {
            if (left === 0) throw new Error(`${location} never showed ${args}`);
            await new Promise((resume) => setTimeout(resume, 20));
        }";
    let wait = || page.browser.run(script, &json!(element));
    wait().or_else(|_| wait()).unwrap();
    page.eval(body)
}

fn lesson(page: &Page<'_>, fragment: &str, body: &str) -> Value {
    at(page, &format!("lesson.html#{fragment}"), ".figure text", body)
}

/// Runs a script that can call `walk`, and `flaws(least)` of `flaws.js`, which finds overlaps, clipping and small text.
fn flaws(page: &Page<'_>, body: &str, args: &Value) -> Value {
    page.js(&[&include_str!("flaws.js").replace("export ", ""), WALK, body].concat(), args)
}

/// Checks each beat of each lesson on some screens. Each is a width, a height, and whether it has the projector's view.
fn walk_all(screens: &[(u32, u32, bool)]) {
    with_browser(|page| {
        for (width, height, is_presented) in screens {
            set_size(page, *width, *height);
            lesson(page, "lesson=snapshot-race&beat=1", if *is_presented { "key('f')" } else { "" });
            let (names, least) =
                (flaws(page, "return Object.keys(titles)", &json!(null)), if *is_presented { 22 } else { 9 });
            let found =
                names.as_array().unwrap().iter().map(|name| flaws(page, "return walk(...args)", &json!([name, least])));
            let found = Vec::from_iter(found.filter(|flaws| *flaws != json!([])));
            // `names[25]` shows that at least 26 lessons were checked.
            assert!(found.is_empty() && names[25].is_string(), "{width}x{height}, {least} px: {:#}", json!(found));
        }
    });
}

#[test]
fn each_beat_fits_a_projector_with_large_type() {
    walk_all(&[(1280, 720, true), (1440, 900, true)]);
}

#[test]
fn each_beat_fits_a_laptop_and_a_phone() {
    walk_all(&[(1280, 720, false), (1440, 900, false), (390, 844, false)]);
}

/// The control of the two tests above.
#[test]
fn planted_flaws_are_found() {
    with_browser(|page| {
        set_size(page, 1280, 720);
        for (plant, flaw) in [
            ("texts[0].after(texts[0].cloneNode(true))", "overlaps"),
            ("texts.at(-1).setAttribute('x', 90)", "wider than its entry"),
            ("texts.at(-1).setAttribute('x', 2000)", "leaves the figure"),
            ("texts.at(-1).setAttribute('font-size', 21)", "has 21px"),
            (
                "$('.wire').setAttribute('d', `M0 ${texts[0].getBoundingClientRect().y - $('.figure').getBoundingClientRect().y + 12} h999`)",
                "an arrow crosses",
            ),
            ("$('#say').style.width = '2000px'", "leaves the screen"),
        ] {
            lesson(page, "lesson=figure-8&beat=17", "key('f')");
            let script = format!(
                "const texts = [...document.querySelectorAll('.figure text')]; {plant}; return flaws(22).join()"
            );
            let found = flaws(page, &script, &json!(null));
            assert!(found.as_str().unwrap().contains(flaw), "{plant}: {found}");
        }
    });
}

#[test]
fn a_clicker_loses_the_word_flips_the_switch_and_goes_on_to_the_next_lesson() {
    with_browser(|page| {
        let place = || page.eval("return [location.hash, $('#say .tag')?.textContent ?? '', $('#rule').ariaChecked]");
        lesson(page, "lesson=figure-8&beat=19&word=$%26<b>", "");
        page.key("PageDown", 34);
        let lost = page.eval("return [$('#say').textContent, $('.figure').getAttribute('aria-label')]");
        assert_eq!(lost[0], "S1 restarts and loses the last copy: you were told “done”, and $&<b> is gone.");
        assert!(
            lost[1]
                .as_str()
                .unwrap()
                .starts_with("You: write $&<b> to S1, “done”, lost: on no server. S1: follower, term 5"),
            "{lost}"
        );
        lesson(page, "lesson=figure-8&beat=20", "");
        for (key, code, wanted) in [
            ("PageDown", 34, json!(["#lesson=figure-8&rule=on&beat=11", "Again, rule on", "true"])),
            ("PageUp", 33, json!(["#lesson=figure-8&beat=20", "", "false"])),
            (" ", 32, json!(["#lesson=figure-8&rule=on&beat=11", "Again, rule on", "true"])),
            ("ArrowRight", 39, json!(["#lesson=figure-8&rule=on&beat=12", "◆ First difference", "true"])),
            ("r", 0, json!(["#lesson=figure-8&beat=12", "", "false"])),
        ] {
            page.key(key, code);
            assert_eq!(place(), wanted, "{key}");
        }
        let script = "key('r');
            const rows = document.querySelectorAll('.figure .differs').length;
            for (const one of ['f', 'End', 'PageDown']) key(one);
            await until('went on', () => location.hash === '#lesson=stale-read&beat=0' && $('#say').innerText.includes('A read changes nothing'));
            for (const one of ['r', 'End', 'PageDown']) key(one);
            await until('summed up', () => document.title.startsWith('Two calls'));
            key('End');
            return [rows, document.body.matches('.presented'), $('#choices a').hash];";
        assert_eq!(page.eval(script), json!([1, true, "#lesson=six-rules:task"]));
    });
}

#[test]
fn a_prediction_is_judged_in_the_next_beat_by_key_or_by_touch() {
    with_browser(|page| {
        let verdict = || page.eval("return $('#guess')?.textContent ?? $('#count').textContent");
        lesson(page, "lesson=figure-8&beat=16", "");
        page.key("1", 0);
        assert_eq!(verdict(), "✓ You predicted it.");
        set_size(page, 390, 844);
        page.devtools("Emulation.setTouchEmulationEnabled", &json!({ "enabled": true }));
        lesson(page, "lesson=figure-8&beat=16", "");
        page.tap("No");
        page.wait_for("#say", "✗ You predicted “No”.");
        page.swipe(&[300, 100].map(|x| json!({ "x": x, "y": 400 })));
        page.wait_for("#count", "18 of 20");
        page.devtools("Emulation.setTouchEmulationEnabled", &json!({ "enabled": false }));
    });
}

#[test]
fn the_list_has_the_lecture_with_times_and_finds_lessons() {
    with_browser(|page| {
        lesson(
            page,
            "lesson=first-election&beat=3",
            "(await import('./lessons.js')).keep('problem', { answered: true })",
        );
        let script = "const texts = (what) => [...document.querySelectorAll(what)].map((one) => one.hash?.slice(8) ?? one.textContent);
            const choose = (field, value) => {
                $(field).value = value;
                $(field).dispatchEvent(new Event('input'));
                return texts('#lessons li a');
            };
            const start = [$('.next').hash, $('.next .act').textContent, texts('.begun a'), texts('#lecture small').at(-1), texts('#challenges a').length];
            return [start, choose('#search', 'Figure 8'), choose('#search', 'prevote'), choose('#level', 'beginner'), $('#found').textContent];";
        let found = at(page, "lessons.html", "#lessons li", script);
        assert_eq!(
            found[0],
            json!(["#lesson=first-election", "Go on", ["first-election"], "1:27–1:30", CHALLENGES.len()])
        );
        assert!(found[1][0] == "figure-8" && found[2][0] == "disruptive-rejoin", "{found}");
        assert!(found[3] == json!([]) && found[4].as_str().unwrap().starts_with("None of"), "{found}");
        let script = "if ($('#answers').checkVisibility()) return 'the answers show at once';
            $('#with-answers').click();
            await until('drew all', () => [...document.querySelectorAll('.figure')].every((one) => one.children.length));
            return ['#questions', '#answers'].map((part) => $(part).querySelectorAll('section .figure').length)";
        assert_eq!(at(page, "exercises.html", "#answers .figure", script), json!([9, 9]));
    });
}

#[test]
fn slides_have_a_title_each_beat_and_each_question_before_its_answer() {
    with_browser(|page| {
        let script = "await new Promise((printed) => {
                window.print = printed;
                $('#print').click();
            });
            return [...$('#deck').children].map((slide) => slide.textContent);";
        let slides: Vec<String> =
            serde_json::from_value(lesson(page, "lesson=figure-8&beat=3&word=kiwi", script)).unwrap();
        // The title, 20 beats with the rule off, 17 with the rule on, and the summary.
        assert_eq!(slides.len(), 1 + 20 + 17 + 1);
        for (place, text) in [
            (0, "A write looks safe"),
            (12, "3 of 5 copies, term 2, not 4, but commits"),
            (16, "store kiwi, and S5 doesn’t. Can S5 win?YesNo"),
            (16, "RequestVotelastLogIndex 4, lastLogTerm 3"),
            (17, "Answer: Yes"),
            (21, "Rule on"),
            (38, "Remember"),
        ] {
            assert!(slides[place].contains(text), "{text}: {}", slides[place]);
        }
        let print = |pages: &str| {
            page.browser.devtools("Page.printToPDF", &json!({ "preferCSSPageSize": true, "pageRanges": pages }))
        };
        assert!(print("39").is_ok() && print("40").is_err(), "each slide is one page");
    });
}

#[test]
fn old_addresses_open_at_the_same_place() {
    with_browser(|page| {
        for (old, new) in [
            ("lesson=two-leaders", "#lesson=two-leaders&beat=1"),
            ("lesson=commit-beyond", "Another run"),
            ("embed&scenario=figure-7&seed=1&lesson=figure-7", "#lesson=figure-7&beat=1&embed="),
            ("lesson=leader-crash&scenario=leader-crash&seed=1&at=1.000000", "crashes"),
        ] {
            let script = "const { sides: [beats] } = await (await fetch(`lessons/${new URLSearchParams(location.hash.slice(1)).get('lesson')}.json`)).json();
                const [beat, before] = [1, 2].map((back) => beats[$('#slider').valueAsNumber + 1 - back]);
                return `${location.hash} ${before && before.scenario !== beat.scenario ? 'Another run' : beat.say}`";
            let found = at(page, &format!("sandbox.html#{old}"), "#figure text", script);
            assert!(found.as_str().unwrap().contains(new), "{old}: {found}");
        }
        // No lesson shows this run any more, so its moment opens in the sandbox.
        page.open("lesson=figure-8&scenario=figure-8:own-entry&seed=1&at=2.500000");
        assert_eq!(page.eval("return [location.pathname, time()]"), json!(["/sandbox.html", 2.5]));
        let word = "$('#word').value = 'kiwi'; $('#word').dispatchEvent(new Event('input')); return $('#lecture').href";
        let address = at(page, "index.html", "#lecture[href*=word]", word);
        assert!(address.as_str().unwrap().ends_with("/lesson.html#lesson=split-vote&word=kiwi"), "{address}");
    });
}

#[test]
fn a_goal_is_noticed_when_somebody_reaches_it() {
    with_browser(|page| {
        let body = "
            await over();
            const before = $('#goal').textContent;
            await go(1.005);
            key('n');
            await until('noticed it', () => $('#goal').textContent.startsWith('✓ Done.'));
            return before;";
        let told = taught(page, "two-leaders:task", body);
        assert!(told.as_str().unwrap().starts_with("Use the buttons"), "{told}");
    });
}

#[test]
fn a_switch_opens_the_sandbox_without_its_rule_and_the_address_is_the_proof() {
    with_browser(|page| {
        let body = "
            const switches = () => [...document.querySelectorAll('[role=switch]')].map((one) => +(one.ariaChecked === 'true')).join('');
            const before = switches();
            $('.switches :nth-child(5)').click();
            await until('opened the variant', () => location.hash.includes('old-terms-counted'));
            await over();
            [...document.querySelectorAll('#lesson a')].find((link) => link.textContent === 'Show one way').click();
            await until('opened the solution', () => location.hash.includes('link='));
            await over();
            key('End');
            await until('noticed it', () => $('#goal').textContent.startsWith('✓ Done.') && Number(location.hash.split('at=')[1]) > 1);
            return [before, switches(), $('#release').textContent, location.hash.slice(1)];";
        let told = taught(page, "six-rules:task", body);
        assert_eq!(told.as_array().unwrap()[..3], ["111111", "111101", ""]);
        page.open(told[3].as_str().unwrap());
        page.wait_for("#goal", "✓ Done.");
    });
}

#[test]
fn a_task_in_an_endless_run_is_done_before_that_run_ends() {
    let script =
        "[...document.querySelectorAll('#lesson a')].find((link) => link.textContent === 'Show one way').click();
        await until('opened the solution', () => location.hash.includes('link='));
        await ahead();
        key('End');
        await until('noticed it', () => $('#goal').textContent.startsWith('✓ Done.'));
        return $('#digest').textContent;";
    with_browser(|page| {
        for name in ["election-restriction", "stale-read"] {
            page.open_endless(&format!("lesson={name}:task"));
            page.wait_for("#lesson h1", "Break one rule");
            assert_eq!(page.eval(script), "…", "{name}");
        }
    });
}

#[test]
fn the_solution_of_a_task_is_done_where_it_pauses() {
    let script =
        "[...document.querySelectorAll('#lesson a')].find((link) => link.textContent === 'Show one way').click();
        await until('opened the solution', () => location.hash.includes('link=') && time() > 4);
        await until('paused', () => $('#play[aria-label=Play]'));
        await until('noticed it', () => $('#goal').textContent.startsWith('✓ Done.'));";
    with_browser(|page| {
        page.open_endless("lesson=figure-8:task");
        page.wait_for("#lesson h1", "Break one rule");
        page.eval(script);
    });
}

#[test]
fn the_manual_has_the_parts_and_the_minutes_of_the_lecture() {
    let script = "await until('listed the lecture', () => $('#lecture li'));
        const minutes = (clock) => clock.split(':').reduce((hours, rest) => hours * 60 + Number(rest), 0);
        return [...document.querySelectorAll('#lecture small')]
            .map((times) => times.textContent.split(' ').pop().split('–').map(minutes))
            .map(([start, end]) => end - start);";
    let manual = include_str!("../../../docs/learn/browser.md");
    let rows = manual.lines().skip_while(|line| !line.starts_with("| minutes |")).skip(2);
    let minutes = rows.map_while(|row| row.split('|').nth(1)?.trim().parse::<u32>().ok());
    with_browser(|page| {
        page.visit("lessons.html");
        assert_eq!(page.eval(script), Value::from_iter(minutes));
    });
}

#[test]
fn a_challenge_is_won_by_the_checkers_and_its_link_is_the_proof() {
    with_browser(|page| {
        let body = "
            const before = $('#lesson h2')?.textContent ?? '';
            await go(3);
            key('n');
            await ahead();
            key('End');
            await until('noticed it', () => $('#lesson h2')?.textContent.startsWith('Solved in'));
            await until('named the run', () => location.hash.includes('link=') && Number(location.hash.split('at=')[1]) > 4);
            return [before, $('#lesson h2').textContent, location.hash.slice(1)];";
        let told = taught(page, "two-truths", body);
        assert_eq!((&told[0], &told[1]), (&json!(""), &json!("Solved in one move")));
        page.open_endless(told[2].as_str().unwrap());
        page.eval("await until('showed the proof', () => $('#lesson h2')?.textContent === 'Solved in one move')");
    });
}

#[test]
fn lessons_fit_a_small_screen_and_keep_nobody_out() {
    let axe = axe();
    let wide = "
        const { scrollWidth, clientWidth } = document.documentElement;
        return [...await serious(), ...(scrollWidth > clientWidth ? ['is wider than the screen', scrollWidth, clientWidth] : [])];";
    let look = |page: &Page<'_>, what: &str| {
        let found = with_axe(page, &axe, wide, &json!(null));
        assert_eq!(found, json!([]), "{what}: {found:#}");
    };
    with_browser(|page| {
        for (width, scheme) in [(1600, "light"), (1280, "light"), (360, "dark")] {
            resize(page, width);
            prefer(page, "prefers-color-scheme", scheme);
            let manual = ["manual/reference/steps.html", "manual/start/install.html"];
            for address in ["index.html", "lessons.html", "exercises.html"].into_iter().chain(manual) {
                page.browser.open(&format!("{}{address}", page.address)).unwrap();
                look(page, address);
            }
            lesson(page, "lesson=figure-8&beat=16", "");
            look(page, "a lesson");
            taught(page, if width > 1300 { "figure-8:task" } else { "lose-a-write" }, "");
            look(page, "a task or a challenge");
        }
    });
}

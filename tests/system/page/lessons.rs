//! Lessons and challenges: the list, steps that a run plays, questions that it answers, and promises that are broken.

use super::eyes::{axe, prefer, resize, with_axe};
use super::stage::{Page, with_page};
use raftbox::scenario::lesson::challenge::CHALLENGES;
use raftbox::scenario::lesson::{LESSONS, Lesson};
use serde_json::{Value, json};

/// What scripts in a lesson have at hand.
const LESSON: &str = "
    const next = async () => {
        await until('ended the step', () => $('#next-step'));
        $('#next-step').click();
        await turn();
    };
    // Chooses an answer, and waits for the verdict.
    const choose = async (option) => {
        await until('asked', () => $('.option:not(:disabled)'));
        document.querySelectorAll('.option')[option].click();
        await until('answered', () => /^(Correct|Not quite)/.test($('#verdict')?.textContent));
        return $('#verdict').textContent;
    };
    const right = () => $('.option.right').textContent;
    // Whether the step asks something, once the run has come so far.
    const asks = async () => {
        await until('asked or ended the step', () => $('.now .option') || $('#next-step'));
        return Boolean($('.now .option'));
    };
";

/// Opens a lesson or a challenge of which nothing was done yet, and runs a script there.
fn taught(page: &Page<'_>, name: &str, body: &str) -> Value {
    page.open(&format!("lesson={name}"));
    page.js("await until('showed the lesson', () => $('#lesson h1'))", &json!(null));
    page.js(&[LESSON, body].concat(), &json!(name))
}

/// Opens the list of lessons, with what was done of them.
fn listed(page: &Page<'_>, body: &str) -> Value {
    page.browser.open(&format!("{}lessons.html", page.address)).unwrap();
    page.js("await until('listed the lessons', () => $('#lessons li'))", &json!(null));
    page.js(body, &json!(null))
}

#[test]
fn lessons_and_challenges_are_listed_with_what_was_done() {
    with_page(|page| {
        let names = "return [...document.querySelectorAll('li a')].map((one) => one.hash.slice(8))";
        let all: Vec<&str> = LESSONS.iter().chain(CHALLENGES).map(|(name, _)| *name).collect();
        assert_eq!(listed(page, names), json!(all));
        taught(page, "first-election", "await next(); await choose(0)");
        let next = "return [$('.next').hash, $('.next .act').textContent, document.querySelectorAll('.begun').length]";
        assert_eq!(listed(page, next), json!(["#lesson=first-election", "Go on", 1]));
    });
}

#[test]
fn every_question_is_answered_by_the_run_that_is_shown() {
    with_page(|page| {
        for (name, _) in LESSONS {
            let lesson = Lesson::built_in(name).unwrap();
            let body = "
                const told = [];
                while ($('.now')) {
                    if (await asks()) told.push([$('.asked').textContent, await choose(0), right()]);
                    await next();
                }
                return [told, $('.end p').textContent, $('#lesson .go').textContent];";
            let found = taught(page, name, body);
            let told = found[0].as_array().unwrap();
            assert_eq!(told.len(), lesson.question.len(), "{name}: {found:#}");
            for (told, question) in told.iter().zip(&lesson.question) {
                assert_eq!(told[0], question.ask, "{name}");
                assert!(told[1].as_str().unwrap().ends_with(&question.told), "{name}: {told}");
                assert!(question.options.iter().any(|(option, _)| told[2] == option.as_str()), "{name}: {told}");
            }
            assert_eq!(found[1], lesson.learnt, "{name}");
        }
    });
}

#[test]
fn the_number_of_an_option_answers_a_question() {
    with_page(|page| {
        let body = "
            await next();
            await until('asked', () => $('.option:not(:disabled)'));
            key('2');
            await turn();
            return document.querySelectorAll('.option')[1].className;";
        let told = taught(page, "first-election", body);
        assert!(told.as_str().unwrap().contains("chosen"), "{told}");
    });
}

#[test]
fn the_timeline_of_a_lesson_does_not_tell_what_comes() {
    with_page(|page| {
        let body = "
            const told = () => {
                const now = $('.track .head').getBoundingClientRect().x + 1;
                const marks = [...document.querySelectorAll('.track .mark')].filter((mark) => getComputedStyle(mark).visibility === 'visible');
                return marks.map((mark) => [mark.textContent, mark.getBoundingClientRect().x < now]);
            };
            await until('ended the step', () => $('#next-step'));
            const before = told();
            await next();
            await choose(0);
            return [before, told()];";
        let told = taught(page, "first-election", body);
        assert_eq!(told, json!([[], [["S2 leads", true]]]));
    });
}

#[test]
fn an_answer_is_marked_only_when_the_run_has_shown_it() {
    with_page(|page| {
        prefer(page, "prefers-reduced-motion", "no-preference");
        let body = "
            await next();
            const before = time();
            await until('asked', () => $('.option'));
            $('.option').click();
            await turn();
            const waits = [$('#verdict').textContent, document.querySelectorAll('.option.right, .option.wrong').length];
            await until('answered', () => $('.option.right'));
            return [waits, before, time()];";
        let told = taught(page, "first-election", body);
        assert_eq!(told[0], json!(["Let’s see…", 0]));
        assert!(told[1].as_f64() < Some(0.5) && told[2].as_f64() >= Some(0.7), "{told}");
    });
}

#[test]
fn a_goal_is_noticed_when_somebody_reaches_it() {
    with_page(|page| {
        let body = "
            while ($('.now')) { if (await asks()) await choose(0); await next(); }
            found('Try it').click();
            await over();
            const before = $('#goal').textContent;
            await go(1.005);
            key('n');
            await until('noticed it', () => $('#goal').textContent === '✓ Done.');
            return before;";
        let told = taught(page, "two-leaders", body);
        assert!(told.as_str().unwrap().starts_with("Use the buttons"), "{told}");
    });
}

#[test]
fn a_challenge_is_won_by_the_checkers_and_its_link_is_the_proof() {
    with_page(|page| {
        let body = "
            await over();
            const before = $('#lesson h2')?.textContent ?? '';
            await go(3);
            key('n');
            await over();
            key('End');
            await until('noticed it', () => $('#lesson h2')?.textContent.startsWith('Broken in'));
            await until('named the run', () => location.hash.includes('link=') && Number(location.hash.split('at=')[1]) > 4);
            return [before, $('#lesson h2').textContent, location.hash.slice(1)];";
        let told = taught(page, "two-truths", body);
        assert_eq!((&told[0], &told[1]), (&json!(""), &json!("Broken in one move")));
        page.open(told[2].as_str().unwrap());
        page.js(
            "await until('showed the proof', () => $('#lesson h2')?.textContent === 'Broken in one move')",
            &json!(null),
        );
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
    with_page(|page| {
        for (width, scheme) in [(1600, "light"), (1280, "light"), (360, "dark")] {
            resize(page, width);
            prefer(page, "prefers-color-scheme", scheme);
            for address in ["index.html", "lessons.html", "guide.html", "install.html"] {
                page.browser.open(&format!("{}{address}", page.address)).unwrap();
                look(page, address);
            }
            taught(page, "figure-8", "for (let step = 0; step < 4; step++) await next(); await choose(0)");
            look(page, "a lesson");
            taught(page, "lose-a-write", "await over()");
            look(page, "a challenge");
        }
    });
}

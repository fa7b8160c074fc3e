//! Tests three features of the web page's sandbox: its run continues for as long as the user watches, and servers can
//! join it. And if a faulty Raft violates a property, the page compares that run with one that obeys the missing rule.
//!
//! `stage.rs` defines the helpers of the scripts. For example, `go(2)` goes to 2 s of simulated time.

use super::stage::{Page, with_browser};
use serde_json::Value;

/// Opens the sandbox's default run, and runs a script there. That run is endless, so this only waits until the playback
/// slider covers more than 9 s.
pub(super) fn sandbox(page: &Page<'_>, body: &str) -> Value {
    page.visit("sandbox.html#scenario=first-sight&seed=1");
    let ready = "await until('showed a run', () => $('#clock') && Number($('#scrub').max) > 9000);";
    page.eval(&[ready, body].concat())
}

#[test]
fn the_sandbox_goes_on_and_what_is_broken_stays_broken() {
    with_browser(|page| {
        let body = "
            await go(2);
            found('Crash the leader').click();
            await until('crashed it', () => /S5: crashed/.test($('#cluster canvas').ariaLabel));
            await until('went on', () => {
                scrub($('#scrub').max);
                return time() >= 40;
            });
            return [$('#cluster canvas').ariaLabel, $('#digest').textContent];";
        let told = sandbox(page, body);
        let label = told[0].as_str().unwrap();
        assert!(label.contains("S5: crashed") && label.contains(": leader"), "{label}");
        assert_eq!(told[1], "…", "the end is not known");
    });
}

#[test]
fn a_computer_joins_the_sandbox() {
    with_browser(|page| {
        let body = "
            const label = () => $('#cluster canvas').ariaLabel;
            await go(2);
            const before = label();
            $('#open-more').click();
            await turn();
            found('Add S6').click();
            await until('added it', () => Number($('#scrub').max) > 9000 && $('#title').textContent.includes('S6'));
            await go(2.5);
            return [before, label()];";
        let told = sandbox(page, body);
        assert!(!told[0].as_str().unwrap().contains("S6"), "{told:#}");
        assert!(told[1].as_str().unwrap().contains("S6: follower"), "{told:#}");
    });
}

#[test]
fn a_broken_promise_is_compared_with_the_rule_after_a_guess() {
    with_browser(|page| {
        page.open_endless("scenario=practice:two-are-enough&seed=1");
        let body = "
            await go(3);
            const before = $('#decide') !== null;
            $('#second-offer').click();
            await ahead();
            await go(3.2);
            await until('asked', () => $('#decide'));
            found('Yes, it would').click();
            await until('judged the guess', () => $('#verdict-of-rule'));
            return [before, $('.fates').innerText, $('#cluster-beside canvas').ariaLabel];";
        let told = page.eval(body);
        let text = told[1].as_str().unwrap();
        assert_eq!(told[0], false, "nothing is broken before");
        assert!(text.contains("✗ ") && text.contains("✓ ") && text.contains(" is saved"), "{text}");
        assert!(text.contains("Not quite. With the rule, the promise holds."), "{text}");
    });
}

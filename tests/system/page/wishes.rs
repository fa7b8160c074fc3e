//! Tests that the web page respects a user's browser preferences: reduced motion, and forced colours.

use super::eyes::prefer;
use super::stage::{Page, with_browser};
use serde_json::Value;

/// Emulates a CSS media feature, opens the sandbox, and runs a script there.
fn wished(page: &Page<'_>, feature: &str, value: &str, body: &str) -> Value {
    prefer(page, feature, value);
    page.open("");
    page.eval(body)
}

/// Plays slowly for 60 frames of a fake clock. Returns the number of different images on the canvas, and the number of
/// different events that these frames showed.
const PICTURES: &str = "
    await over();
    key('ArrowRight', { shiftKey: true });
    $('#speed').value = 100000;
    $('#speed').dispatchEvent(new Event('change', { bubbles: true }));
    await turn();
    const [pictures, events] = [new Set(), new Set()];
    const frames = [];
    requestAnimationFrame = (frame) => frames.push(frame);
    $('#play').click();
    await turn();
    for (let count = 0; count < 60; count++) {
        for (const frame of frames.splice(0)) frame(count * 1000 / 60);
        await turn();
        pictures.add($('#cluster canvas').toDataURL());
        events.add($('#clock').title);
    }
    $('#play').click();
    return [pictures.size, events.size];";

#[test]
fn who_wants_nothing_to_move_sees_still_pictures() {
    with_browser(|page| {
        let count = |told: &Value, place: usize| told[place].as_u64().unwrap();
        let moves = wished(page, "prefers-reduced-motion", "no-preference", PICTURES);
        assert!(count(&moves, 0) > count(&moves, 1) + 10, "messages move between events: {moves}");
        let stands = wished(page, "prefers-reduced-motion", "reduce", PICTURES);
        assert!(
            count(&stands, 1) > 3 && count(&stands, 0) <= count(&stands, 1) + 1,
            "a picture for each event: {stands}"
        );
    });
}

#[test]
fn who_has_colours_of_their_own_gets_them_and_is_told_all_the_same() {
    with_browser(|page| {
        let body = "
            await over();
            await go(6);
            const probe = document.body.appendChild(document.createElement('p'));
            probe.style.color = 'CanvasText';
            const { color: text } = getComputedStyle(probe);
            probe.remove();
            const of = (what, property) => [...new Set([...document.querySelectorAll(what)].map((one) => getComputedStyle(one)[property]))];
            return {
                active: matchMedia('(forced-colors: active)').matches,
                logs: of('.rows .committed rect', 'fill').some((fill) => !of('.rows .committed text', 'fill').includes(fill)),
                head: of('#title b', 'color').every((fill) => fill === text),
                told: [...document.querySelectorAll('[data-node]')].map((node) => node.ariaLabel).join(' '),
            };";
        let told = wished(page, "forced-colors", "active", body);
        for what in ["active", "logs", "head"] {
            assert_eq!(told[what], true, "{what}: {told:#}");
        }
        let words = told["told"].as_str().unwrap();
        assert!(words.contains("leader") && words.contains("term 2"), "what hues say is said in words too: {words}");
    });
}

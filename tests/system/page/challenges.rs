//! The result of a challenge in the page, and the focus and the room in the sandbox around it.
//!
//! A *challenge* asks the user to break a faulty Raft with a few *actions*, such as a network split. After a win, the
//! page shows the *clash*: the two things that contradict each other, side by side. The *account* is the technical
//! explanation of the same failure. `raftbox lesson --check` verifies the address of a solution.

use super::eyes::{axe, set_size, with_axe};
use super::stage::{Page, with_browser, with_page};
use crate::challenges::{address_of_solution, address_with_changed_setup};
use raftbox_test_support::command::complete_command;
use serde_json::json;

const SHOWS_CLASH: &str = "await until('showed the clash', () => $('#clash')?.checkVisibility());";

fn open_address(page: &Page<'_>, address: &str) {
    page.open_endless(address.split_once('#').unwrap().1);
}

#[test]
fn a_win_shows_both_writes_and_the_command_accepts_its_address() {
    with_browser(|page| {
        page.open_endless("lesson=two-truths");
        let before = "await until('showed the task', () => $('#lesson h1'));
            await go(3);
            return performance.getEntriesByType('resource').some(({ name }) => name.includes('lesson-clash'));";
        assert_eq!(page.eval(before), false, "the view loads only for a win");
        // This suggested action splits the network, which wins the challenge.
        page.click("#second-offer");
        page.eval("await until('named the run', () => location.hash.includes('link=')); await ahead(); await go(4);");
        page.eval(SHOWS_CLASH);

        let script = "const texts = (what) => [...document.querySelectorAll(what)].map((one) => one.textContent);
            return [texts('#clash li:last-child b'), document.activeElement.textContent, $('#failure').checkVisibility()];";
        let found = page.eval(script);
        assert!(found[0][0].as_str().unwrap().contains('=') && found[0][1] == "pear", "{found}");
        assert_eq!((&found[1], &found[2]), (&json!("Solved in one move"), &json!(false)));
        assert_eq!(with_axe(page, &axe(), "return serious()", &json!(null)), json!([]));

        let address = page.eval("return location.href");
        let (said, code) = complete_command(&["lesson", "--check", address.as_str().unwrap()]);
        assert!(code == 0 && said.contains("solved, in 1 move"), "{said}");

        page.click("Show the technical account");
        page.eval("await until('showed the account', () => $('#failure .account')?.checkVisibility())");
        assert_eq!(page.eval("return $('#clash').checkVisibility()"), false);
        page.click("Show the result");
        page.eval(SHOWS_CLASH);
        page.click("#clash-cluster");
        page.eval("await until('showed the cluster', () => $('#scene').checkVisibility({ visibilityProperty: true }))");
        page.click("Start again");
        page.eval("await until('forgot the win', () => !$('#clash') && !$('#lesson h2'))");
    });
}

#[test]
fn the_other_solutions_have_their_clash_and_a_changed_setup_has_none() {
    with_browser(|page| {
        set_size(page, 390, 780);
        for (name, title) in
            [("old-value", "A client read an old value"), ("lose-a-write", "A confirmed write is lost")]
        {
            open_address(page, &address_of_solution(name));
            page.eval(SHOWS_CLASH);
            assert_eq!(page.texts("#clash h2"), [title]);
            assert_eq!(page.eval("return $('#clash').scrollWidth > innerWidth"), false);
        }

        open_address(page, &address_with_changed_setup());
        page.wait_for("#lesson .wait", "Does not count: the run changes the challenge's `seed`.");
        assert_eq!(page.eval("return Boolean($('#clash, #lesson h2'))"), false);
    });
}

#[test]
fn a_key_that_closes_the_menu_of_a_server_returns_the_focus_and_the_mouse_does_not() {
    with_page(|page| {
        let focused_node = || {
            page.eval(
                "await until('closed the menu', () => !$('#node-menu')); return document.activeElement.dataset.node",
            )
        };
        let open_menu = || {
            page.click("[data-node='3']");
            page.eval("await until('opened the menu', () => document.activeElement.matches('#node-menu *'))");
        };

        open_menu();
        page.key("Escape", 27);
        assert_eq!(focused_node(), "3");
        open_menu();
        let enter = json!({ "type": "keyDown", "key": "Enter", "text": "\r", "windowsVirtualKeyCode": 13 });
        page.devtools("Input.dispatchKeyEvent", &enter);
        assert_eq!(focused_node(), "3");
        open_menu();
        page.click("#node-menu button");
        assert_eq!(focused_node(), json!(null));
    });
}

#[test]
fn the_sandbox_has_one_heading_and_its_diagram_fills_the_panel() {
    let headings = "return [...document.querySelectorAll('h1')].filter((one) => one.checkVisibility()).map((one) => one.textContent)";
    let fills = "await until('filled the panel', () => {
            const drawn = $('#diagram')?.viewBox.baseVal;
            const box = $('#diagram')?.getBoundingClientRect();
            return drawn && Math.abs(drawn.height / drawn.width - box.height / box.width) < 0.01;
        });
        return $('#diagram').getBoundingClientRect().height / $('#panel').clientHeight > 0.6;";
    with_page(|page| {
        assert_eq!(page.eval(headings), json!(["Raft sandbox"]));
        page.click("#tab-Messages");
        for (width, height) in [(1440, 850), (1280, 1400), (390, 780)] {
            set_size(page, width, height);
            assert_eq!(page.eval(fills), true, "{width}x{height}");
        }

        page.open_endless("lesson=old-value");
        page.eval("await until('showed the task', () => $('#lesson h1'))");
        assert_eq!(page.eval(headings), json!(["Read an old value"]));
    });
}

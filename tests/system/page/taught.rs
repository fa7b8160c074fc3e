//! The situations that teach, and their variants, in the page: the runs of the terminal, and what is broken is marked.

use super::stage::{with_browser, with_page};
use raftbox_test_support::situations::{Ready, guests, told};
use serde_json::json;

#[test]
fn each_situation_is_the_run_of_the_terminal_and_shows_what_it_says() {
    let show = "location.hash = `scenario=${args[0]}&seed=1`;
        await until(`showed ${args[0]} with the digest ${args[1]}`, () => $('#digest')?.textContent === args[1]);
        return $('#broken')?.textContent ?? ''";
    with_page(|page| {
        let mut shown = page.text("#digest");
        let told = told();
        let guests = guests(&told);
        for (name, scenario) in &told {
            let digest = Ready::new(scenario, &guests).run(1, &[]).record().trace.digest().to_string();
            // Only a new digest shows that the page has followed its address.
            if digest == shown {
                page.open(&format!("scenario={name}&seed=1"));
            }
            let marked = page.js(show, &json!([name, digest]));
            shown = digest;
            let broken = scenario.guests().iter().any(Option::is_some);
            assert_eq!(marked.as_str().unwrap().starts_with("✗ A node with a bug: "), broken, "{name}: {marked}");
        }
    });
}

#[test]
fn a_variant_is_chosen_and_what_was_expected_is_listed() {
    with_browser(|page| {
        page.open("scenario=figure-8&seed=1");
        assert_eq!(
            page.eval("return [...$('#variant').options].map((one) => one.value)"),
            json!(["figure-8", "figure-8:by-count", "figure-8:own-entry", "figure-8:own-entry-by-count"])
        );
        let choose = "const variant = $('#variant');
            variant.value = 'figure-8:by-count';
            variant.dispatchEvent(new Event('change', { bubbles: true }));
            await until('showed the variant', () => $('#broken'));
            await over();";
        page.eval(choose);
        page.eval("$('#tab-Checks').click(); await until('listed what was expected', () => $('#expected'))");
        let listed = page.texts("#expected li");
        assert!(listed.len() >= 3 && listed.iter().all(|line| !line.is_empty()), "{listed:?}");
        assert!(listed.iter().any(|line| line.contains("winner of term 5 = S5")), "{listed:?}");
    });
}

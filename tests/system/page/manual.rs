//! The site as a whole: its one header, the manual with its search, the links between all pages, and the page "Test
//! your Raft".
//!
//! `at(page, address, selector, script)` opens a page, waits for an element, and returns the result of a script.
//! `serious()` returns the accessibility problems that axe-core finds.

use super::eyes::{axe, prefer, set_size, with_axe};
use super::lessons::at;
use super::stage::{Page, with_any_document, with_browser};
use raftbox_test_support::in_checkout;
use serde_json::{Value, json};
use std::fs;

/// The links of the site's header, in order.
const SECTIONS: [&str; 7] =
    ["What is Raft?", "Lessons", "Sandbox", "Experiments", "Workshop", "Test your Raft", "Manual"];

/// The address of each kind of page, an element that it has once it is drawn, and its section.
const PAGES: [(&str, &str, &str); 10] = [
    ("index.html", "#welcome button", "What is Raft?"),
    ("lessons.html", "#lessons li", "Lessons"),
    ("lesson.html#lesson=figure-8&beat=3", ".figure text", "Lessons"),
    ("exercises.html", ".figure text", "Lessons"),
    ("handout.html", ".figure text", "Lessons"),
    ("sandbox.html", "#share", "Sandbox"),
    ("experiments.html", "body", "Experiments"),
    ("workshop.html", "#bench", "Workshop"),
    ("test-your-raft.html", "h1", "Test your Raft"),
    ("manual/project/findings.html", "h1", "Manual"),
];

/// Follows all links from the pages in `args`. Returns the pages that it has read, and each link or picture that leads
/// nowhere.
const CRAWL: &str = "
    const pages = new Map();
    const read = async (address) => {
        const response = await fetch(address);
        return response.ok && new DOMParser().parseFromString(address.endsWith('.html') ? await response.text() : '', 'text/html');
    };
    const load = (address) => pages.get(address) ?? pages.set(address, read(address)).get(address);
    const site = new URL('.', location).href;
    for (const start of args) load(site + start);

    const dead = [];
    for (const [address, loading] of pages) {
        const page = await loading;
        if (!page) continue;
        for (const link of page.querySelectorAll('[href], [src], [srcset]')) {
            const text = link.getAttribute('href') ?? link.getAttribute('src') ?? link.getAttribute('srcset');
            if (/^https?:/.test(text)) continue;
            const [file, anchor] = new URL(text, address).href.split('#');
            const target = file.startsWith(site) && await load(file);
            // The scripts of other pages read the fragment themselves.
            const needsAnchor = anchor && file.includes('/manual/');
            if (!target || needsAnchor && !target.getElementById(anchor)) dead.push(`${address}: ${text}`);
        }
    }
    return { dead, pages: [...pages.keys()].map((address) => address.slice(site.length)) };
";

/// Checks all links of a site, and returns the addresses of its files that they reach.
pub(super) fn check_links(page: &Page<'_>) -> Value {
    at(page, "lessons.html", "#lessons li", "");
    let crawled = page.js(CRAWL, &json!(["index.html", "exercises.html", "guide.html", "install.html"]));
    assert_eq!(crawled["dead"], json!([]), "{:#}", crawled["dead"]);
    crawled["pages"].clone()
}

#[test]
fn each_page_has_the_same_header_with_its_own_section_marked() {
    with_browser(|page| {
        let script = "
            const links = [...document.querySelectorAll('#site-pages a')];
            const isVisible = (link) => document.elementFromPoint(link.getBoundingClientRect().x + 20, 20) === link;
            const current = links.filter((link) => link.ariaCurrent);
            return [links.filter(isVisible), current].map((some) => some.map((link) => link.textContent));";
        for (address, drawn, section) in PAGES {
            assert_eq!(at(page, address, drawn, script), json!([SECTIONS, [section]]), "{address}");
        }
    });
}

#[test]
fn nothing_covers_the_header_at_any_width() {
    with_browser(|page| {
        let script = "
            await until('resized', () => innerWidth === args);
            const isCovered = (control) => {
                const { left, right } = control.getBoundingClientRect();
                return [left + 2, right - 2].some((x) => !control.contains(document.elementFromPoint(x, 20)));
            };
            const shown = [...document.querySelectorAll('.site :is(a, button)')].filter((control) => control.checkVisibility());
            return { hasLinks: shown.length > 1, covered: shown.filter(isCovered).map((control) => control.textContent) };";
        for (address, drawn, _) in PAGES {
            at(page, address, drawn, "");
            for width in [360, 600, 768, 900, 1000, 1024] {
                set_size(page, width, 780);
                let expected = json!({ "hasLinks": true, "covered": [] });
                assert_eq!(page.js(script, &json!(width)), expected, "{address} at {width} px");
            }
        }
    });
}

#[test]
fn on_a_phone_the_header_is_a_menu() {
    with_browser(|page| {
        set_size(page, 390, 780);
        let shown = "return [...document.querySelectorAll('#site-pages a')]
            .filter((link) => link.checkVisibility() && link.getBoundingClientRect().right <= 390)
            .map((link) => link.textContent)";
        for (address, drawn, section) in
            [("sandbox.html", "#share", "Sandbox"), ("lesson.html#lesson=figure-8&beat=3", ".figure text", "Lessons")]
        {
            assert_eq!(at(page, address, drawn, shown), json!([]));
            page.click(section);
            assert_eq!(page.eval(shown), json!(SECTIONS));
            assert_eq!(page.eval("return document.documentElement.scrollWidth"), 390);
        }
    });
}

#[test]
fn embedded_projected_and_saved_pages_have_no_links_to_the_site() {
    with_any_document(|page| {
        let links = "return [...document.querySelectorAll('a[href*=\".html\"]:not([target=_blank])')]
            .filter((link) => link.checkVisibility()).map((link) => link.href)";
        let projected = format!("key('f'); {links}");
        assert_eq!(at(page, "sandbox.html#embed&scenario=tour", "#play", links), json!([]));
        assert_eq!(at(page, "lesson.html#lesson=figure-8&beat=3&embed", ".figure text", links), json!([]));
        assert_eq!(at(page, "lesson.html#lesson=figure-8&beat=3", ".figure text", &projected), json!([]));

        let folder = tempfile::tempdir().unwrap();
        page.open_written(&folder, "run first-write", 0);
        assert_eq!(page.eval(links), json!([]));
        let files = "return Object.keys(JSON.parse($('#files').textContent))
            .filter((path) => /^(manual|pictures|handout|test-your-raft)/.test(path))";
        assert_eq!(page.eval(files), json!([]));
    });
}

#[test]
fn the_site_has_each_document_and_no_dead_link() {
    with_browser(|page| {
        let reached = check_links(page);
        let mut expected = vec!["manual/reference/steps.html".to_owned(), "pictures/failure.svg".to_owned()];
        for folder in ["", "reports/"] {
            for entry in fs::read_dir(in_checkout(&format!("docs/{folder}"))).unwrap() {
                let name = entry.unwrap().file_name().into_string().unwrap();
                expected.extend(name.strip_suffix(".md").map(|stem| format!("manual/{folder}{stem}.html")));
            }
        }
        for address in expected {
            assert!(reached.as_array().unwrap().contains(&json!(address)), "no link leads to {address}");
        }

        // Addresses and anchors of earlier releases.
        let heading = "return $(':target').closest('h2, h3').textContent";
        assert_eq!(at(page, "guide.html#network-link", "h1", heading), "[[network.link]]");
        assert_eq!(at(page, "install.html#with-cargo", "h1", heading), "With cargo");
    });
}

#[test]
fn the_search_loads_when_it_is_used_and_leads_to_the_row_of_a_flag() {
    with_browser(|page| {
        let has_loaded = "return performance.getEntriesByType('resource').some(({ name }) => name.includes('search'))";
        let search = |query: &str| {
            let script = "$('#query').value = args;
                $('#query').dispatchEvent(new Event('input'));
                await until('searched', () => $('#search-status').textContent.includes(args));
                return [$('#search-status').textContent, $('#search-results a')?.href ?? '', $('article').checkVisibility()];";
            page.js(script, &json!(query))
        };
        assert_eq!(at(page, "manual/reference/commands.html", "h1", has_loaded), false);

        let found = search("Term FALLS");
        assert!(found[1].as_str().unwrap().ends_with("/manual/project/findings.html#a-term-falls"), "{found}");
        assert_eq!(page.eval(has_loaded), true);
        assert_eq!(search("<b>(zzz"), json!(["No passage has all words of “<b>(zzz”.", "", false]));

        search("PreVote");
        assert_eq!(page.eval("return $('#search-results b').textContent"), "pre_vote");

        // The best result is on the open page.
        search("--no-open");
        let open_best = "$('form').requestSubmit();
            await until('opened the row', () => $('tr:target')?.checkVisibility());
            const { top } = $('tr:target').getBoundingClientRect();
            return [$('tr:target td').textContent, top >= 0 && top < innerHeight];";
        assert_eq!(page.eval(open_best), json!(["--no-open", true]));
    });
}

#[test]
fn test_your_raft_shows_three_bugs_and_the_new_pages_fit_each_screen() {
    let axe = axe();
    let flaws = "const { scrollWidth, clientWidth } = document.documentElement;
        return [...await serious(), ...(scrollWidth > clientWidth ? ['is wider than the screen'] : [])];";
    let picture_widths = "const pictures = [...document.querySelectorAll('.bug img')];
        await until('loaded the pictures', () => pictures.every((picture) => picture.naturalWidth));
        return pictures.map((picture) => picture.naturalWidth);";
    with_browser(|page| {
        for (width, scheme, picture_width) in [(1440, "light", 1120), (390, "dark", 390)] {
            set_size(page, width, 800);
            prefer(page, "prefers-color-scheme", scheme);
            assert_eq!(at(page, "test-your-raft.html", "h1", picture_widths), json!(vec![picture_width; 3]));
            for address in ["test-your-raft.html", "manual/index.html", "manual/overview.html"] {
                at(page, address, "h1", "");
                assert_eq!(with_axe(page, &axe, flaws, &Value::Null), json!([]), "{address} at {width} px");
            }
        }
    });
}

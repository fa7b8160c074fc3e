//! Tests the custom element `<raft-sandbox>`, which embeds a simulated cluster in another site's page, as an iframe.
//!
//! `embed.html` has three such elements. Each must show the same run as wasmtime: the *digests*, the hashes of their
//! events, must be equal. `Truth` checks the words on a canvas against that run.

use super::digest;
use super::read::Truth;
use super::stage::with_browser;
use raftbox_test_support::{header, recorded};

#[test]
fn three_clusters_in_one_page_are_loaded_when_they_are_seen() {
    with_browser(|page| {
        let address = format!("{}embed.html", page.address);
        page.browser.open(&address).unwrap();
        let script = "
            const all = [...document.querySelectorAll('raft-sandbox')];
            const loaded = () => all.filter((one) => one.querySelector('iframe')).length;
            const inside = (one) => one.querySelector('iframe').contentDocument;
            const digest = (one) => inside(one)?.querySelector('#digest')?.textContent;
            const told = [];
            const first = loaded();
            for (const one of all) {
                one.scrollIntoView();
                await until('showed a cluster', () => one.querySelector('iframe') && /^[0-9a-f]{32}$/.test(digest(one)));
                const frame = one.querySelector('iframe');
                const canvas = inside(one).querySelector('#cluster canvas');
                await until('had its height', () => frame.style.height.endsWith('px'));
                told.push({
                    scenario: one.getAttribute('scenario'),
                    seed: Number(one.getAttribute('seed')),
                    digest: digest(one),
                    clock: inside(one).querySelector('#clock b').textContent,
                    menu: getComputedStyle(inside(one).querySelector('.bar')).display,
                    high: canvas.clientHeight,
                    cluster: frame.contentWindow.readCluster(canvas),
                    label: canvas.getAttribute('aria-label'),
                    cut_off: inside(one).body.scrollHeight - frame.clientHeight,
                });
            }
            return { first, told, cookies: document.cookie, stored: localStorage.length + sessionStorage.length };";
        let found = page.eval(script);
        let told = found["told"].as_array().unwrap();
        assert_eq!(told.len(), 3, "{found:#}");
        assert!(found["first"].as_u64() < Some(3), "not all are loaded at once: {found:#}");
        assert_eq!((found["cookies"].as_str(), found["stored"].as_u64()), (Some(""), Some(0)));
        for one in told {
            let (name, seed) = (one["scenario"].as_str().unwrap(), one["seed"].as_u64().unwrap());
            assert_eq!(one["digest"], digest(&header(name, seed, |_| ())), "{one:#}");
            assert_eq!(one["clock"], "0.000 s", "it starts paused");
            assert_eq!(one["menu"], "none");
            Truth::new(recorded(&header(name, seed, |_| ())))
                .confirm_start(&one["cluster"], one["label"].as_str().unwrap());
            assert!(one["high"].as_u64() > Some(150), "there is a cluster to be seen: {one:#}");
            assert!(one["cut_off"].as_i64() <= Some(1), "it is as high as it needs to be: {one:#}");
        }
        // The frames load nothing from other sites, and their link opens the same run in the full sandbox.
        let script = "
            const asked = [];
            for (const { contentWindow } of document.querySelectorAll('iframe')) {
                asked.push(...contentWindow.performance.getEntriesByType('resource').map((entry) => entry.name));
            }
            const { contentWindow, contentDocument } = $('iframe');
            let opened;
            contentWindow.open = (address) => { opened = String(address); };
            contentDocument.querySelector('a.embed-only').click();
            await until('opened the sandbox', () => opened);
            return [asked, opened];";
        let told = page.eval(script);
        let asked = told[0].as_array().unwrap();
        assert!(asked.iter().all(|name| name.as_str().unwrap().starts_with(&page.address)), "{asked:?}");
        let opened = told[1].as_str().unwrap();
        assert!(asked.len() > 3 && opened.starts_with(&format!("{}sandbox.html#", page.address)), "{opened}");
        page.open(opened.split_once('#').unwrap().1);
        assert_eq!(page.text("#digest"), found["told"][0]["digest"]);
    });
}

#[test]
fn a_figure_opens_at_a_moment_or_at_a_chapter() {
    with_browser(|page| {
        page.browser.open(&format!("{}embed.html", page.address)).unwrap();
        let script = "
            const one = $('raft-sandbox');
            const inside = (what) => one.querySelector('iframe')?.contentDocument?.querySelector(what);
            one.scrollIntoView();
            one.setAttribute('at', '1.5');
            await until('went to the moment', () => inside('#clock b')?.textContent === '1.500 s');
            one.setAttribute('chapter', 'tie');
            await until('showed the chapter', () => inside('#tie .acts button'));
            return inside('#chapters [aria-current]').title;";
        assert_eq!(page.eval(script), "A tie");
    });
}

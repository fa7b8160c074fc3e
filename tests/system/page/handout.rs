//! The handout of the lecture, on paper.

use super::lessons::at;
use super::stage::with_browser;
use serde_json::json;

/// The width and the height of A4 and of US Letter, in inches.
const PAPERS: [(&str, &str); 2] = [("8.27", "11.69"), ("8.5", "11")];

#[test]
fn the_handout_has_the_whole_lecture_on_at_most_12_pages() {
    with_browser(|page| {
        let script = "
            const { lessons } = await import('./lessons.js');
            const { fetchBeats, withWord } = await import('./lesson-words.js');
            const plain = (text) => text.replace(/[{}]/g, '').replace(/\\s/g, ' ');
            const missing = [];
            for (const lesson of lessons.filter((one) => one.lecture)) {
                const section = document.getElementById(lesson.name);
                const beats = withWord(await fetchBeats(lesson), lesson, '').sides.flat();
                const sentences = [lesson.title, lesson.learnt, ...beats.filter((beat) => !beat.options?.length).map((beat) => beat.say)];
                missing.push(...sentences.filter((sentence) => !plain(section.textContent).includes(plain(sentence))));
                if (!lesson.isFrame && section.querySelectorAll('.figure:has(text)').length !== 2) missing.push(`figures of ${lesson.name}`);
            }
            return [missing, document.querySelectorAll('main > section').length];";
        assert_eq!(at(page, "handout.html", "#print:enabled", script), json!([[], 11]));

        for (width, height) in PAPERS {
            let options = format!("{{ \"paperWidth\": {width}, \"paperHeight\": {height} }}");
            let pdf = page.devtools("Page.printToPDF", &serde_json::from_str(&options).unwrap());
            let pages = page.js("return atob(args).match(/\\/Type \\/Page\\b/g).length", &pdf["data"]);
            let pages = pages.as_u64().unwrap();
            assert!((6..=12).contains(&pages), "{pages} pages of {width} x {height} inches");
        }
    });
}

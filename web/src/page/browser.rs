//! What the page asks of the browser beside drawing; `browser.js` does it.

use wasm_bindgen::JsCast as _;
use wasm_bindgen::prelude::{Closure, wasm_bindgen};

/// Is given the bytes of a file, or what went wrong.
type Done = Closure<dyn FnMut(Option<Vec<u8>>, String)>;

mod js {
    use super::Done;
    use wasm_bindgen::prelude::{Closure, wasm_bindgen};

    #[wasm_bindgen(module = "/src/page/browser.js")]
    extern "C" {
        pub(super) fn load(path: &str, done: &Done);
        pub(super) fn picked(id: &str, done: &Done);
        pub(super) fn bring(id: &str, arena: f64, done: &Done);
        #[wasm_bindgen(js_name = bringFrom)]
        pub(super) fn bring_from(path: &str, arena: f64, done: &Done);
        #[wasm_bindgen(js_name = bringPacked)]
        pub(super) fn bring_packed(path: &str, packed: &[u8], arena: f64, done: &Done);
        pub(super) fn programs(file: &[u8], asks: bool, done: &Done);
        pub(super) fn pack(hash: &str, module: &[u8], done: &Done);
        pub(super) fn admitted(hash: &str, arena: f64) -> Option<Vec<u8>>;
        pub(super) fn save(name: &str, kind: &str, bytes: &[u8]);
        pub(super) fn frames(frame: &Closure<dyn FnMut(u32) -> bool>);
        pub(super) fn proportions(element: &web_sys::Element, changed: &Closure<dyn FnMut(u32) -> bool>);
        #[allow(clippy::type_complexity, reason = "a file, a number, digits and what went wrong")]
        pub(super) fn linked(text: &str, guest: &str, done: &Closure<dyn FnMut(Option<Vec<u8>>, f64, String, String)>);
        pub(super) fn link(file: &[u8], events: f64, digest: &str, done: &Closure<dyn FnMut(String, String)>);
        pub(super) fn copy(done: &Closure<dyn FnMut(bool)>);
        pub(super) fn film(name: &str, progress: &Closure<dyn FnMut(String)>);
        pub(super) fn fragments(changed: &Closure<dyn FnMut(String)>);
    }
}

#[wasm_bindgen(module = "/src/page/browser.js")]
extern "C" {
    /// Shows the inspector's view that the element names. The view describes a subject after the given number of events.
    pub(crate) fn inspect(element: &web_sys::Element, run: f64, subject: f64, events: f64);
    /// Lets somebody save the run as a trace for Perfetto.
    pub(crate) fn perfetto(name: &str);
    /// Lets somebody save the canvas or the element that a selector finds, as SVG.
    pub(crate) fn drawing(selector: &str, name: &str);
    /// What stands behind the `#` of the address.
    pub(crate) fn fragment() -> String;
    /// Returns the text of a value in the address. Unlike `decodeURIComponent`, it accepts a damaged one.
    pub(crate) fn decoded(value: &str) -> String;
    /// Whether the page has a file. A page that is one document has only what its run needs.
    pub(crate) fn holds(path: &str) -> bool;
    /// Whether the gate has admitted a guest of that hash.
    pub(crate) fn has(hash: &str) -> bool;
    /// Leaves out what surrounds the cluster, and tells the page around this one how high it is.
    pub(crate) fn embed();
    /// Opens the settings of the run with this plan file.
    pub(crate) fn settings(plan: &[u8]);
    /// Shows the cluster alone and large, or as before.
    pub(crate) fn present();
    /// Ends that, and tells whether it was so.
    pub(crate) fn presented() -> bool;
    /// What [`store`] was given last in this tab; empty if nothing was.
    pub(crate) fn remembered() -> String;
    /// Keeps a text for when the tab is loaded anew; `false` if the browser has no room for it.
    pub(crate) fn store(text: &str) -> bool;
    /// Whether somebody wants nothing to move.
    pub(crate) fn still() -> bool;
    /// Shows the task or challenge of that name beside the run, or goes to the lesson. It shows a run of its own if it `begins`.
    pub(crate) fn lesson(name: &str, begins: bool);
    /// Tells whoever listens that a run is known to its end.
    pub(crate) fn over();
    /// Marks in the browser's own record of the page that people can use it now.
    pub(crate) fn interactive();
    /// Lets somebody save a picture of the cluster, with the sentence below it.
    pub(crate) fn picture(name: &str);
    /// Puts a text behind the `#` of the address; as a new entry of the history, if it is another run.
    pub(crate) fn address(text: &str, is_new: bool);
    /// Opens the sandbox in a window of its own, with a text behind the `#` of its address.
    pub(crate) fn open(text: &str);
    /// Changes between light and dark.
    pub(crate) fn theme();
    /// Scrolls an element into sight, within its panel.
    pub(crate) fn reveal(element: &web_sys::Element);
    /// Moves the focus into the menu of a node. When a key closes that menu, the focus returns to the node.
    #[wasm_bindgen(js_name = focusIn)]
    pub(crate) fn focus_in(element: &web_sys::Element);
    /// Presses the element of that id.
    pub(crate) fn press(id: &str);
    /// Opens a `details` element, and scrolls to it once it is drawn.
    pub(crate) fn unfold(id: &str);
    /// The first picture gives way to the page, which has a run to show.
    pub(crate) fn ready();
    /// Gives the document a title.
    pub(crate) fn title(text: &str);
}

#[wasm_bindgen(raw_module = "./local.js")]
extern "C" {
    /// Returns a warning if a link to this page works only on this machine.
    #[wasm_bindgen(js_name = localLinkNote)]
    pub(crate) fn local_link_note() -> Option<String>;
}

#[wasm_bindgen(raw_module = "./opening.js")]
extern "C" {
    /// Whether somebody has asked to crash the leader before the engine was there.
    pub(crate) fn hurried() -> bool;
    fn reached() -> Option<f64>;
}

/// Ends the film that plays before the engine is there, and tells how far it was, in the time of the run.
pub(crate) fn opening() -> Option<u64> {
    reached().map(|at| at as u64)
}

/// What came of reading a file: its bytes, or what went wrong, in words.
pub(crate) type Read<T = Vec<u8>> = Result<T, String>;

fn done(then: Box<dyn FnOnce(Read)>) -> Done {
    let mut then = Some(then);
    Closure::new(move |bytes: Option<Vec<u8>>, problem| {
        if let Some(then) = then.take() {
            then(bytes.ok_or(problem));
        }
    })
}

/// Reads a file that lies where the page does.
pub(crate) fn load(path: &str, then: impl FnOnce(Read) + 'static) {
    let done = done(Box::new(then));
    js::load(path, &done);
    done.forget();
}

/// Reads the file that somebody picked in an input.
pub(crate) fn picked(id: &str, then: impl FnOnce(Read) + 'static) {
    let done = done(Box::new(then));
    js::picked(id, &done);
    done.forget();
}

/// Has the gate judge the guest that somebody picked in an input, with so much memory, and reads what it gave.
pub(crate) fn bring(id: &str, arena: u64, then: impl FnOnce(Read) + 'static) {
    let done = done(Box::new(then));
    js::bring(id, arena as f64, &done);
    done.forget();
}

/// The same for a guest that lies where the page does.
pub(crate) fn bring_from(path: &str, arena: u64, then: impl FnOnce(Read) + 'static) {
    let done = done(Box::new(then));
    js::bring_from(path, arena as f64, &done);
    done.forget();
}

/// The same for a compressed guest; if it is empty, for the one that lies where the page does.
pub(crate) fn bring_packed(path: &str, packed: &[u8], arena: u64, then: impl FnOnce(Read) + 'static) {
    let done = done(Box::new(then));
    js::bring_packed(path, packed, arena as f64, &done);
    done.forget();
}

/// Has the account of a run of programs made, and gives the run file and the account. If `asks`, the command first makes the run of a
/// plan.
pub(crate) fn programs(file: &[u8], asks: bool, then: impl FnOnce(Result<(Vec<u8>, String), String>) + 'static) {
    let mut then = Some(then);
    let done = Done::new(move |bytes: Option<Vec<u8>>, text: String| {
        if let Some(then) = then.take() {
            then(match bytes {
                Some(bytes) => Ok((bytes, text)),
                None => Err(text),
            });
        }
    });
    js::programs(file, asks, &done);
    done.forget();
}

/// Compresses a guest: the one that is given, or, if it is empty, one of that hash that the gate has admitted.
pub(crate) fn pack(hash: &str, module: &[u8], then: impl FnOnce(Read) + 'static) {
    let done = done(Box::new(then));
    js::pack(hash, module, &done);
    done.forget();
}

/// What the gate gives of a guest that it has admitted before, with so much memory; `None` if that is too little or too much.
pub(crate) fn admitted(hash: &str, arena: u64) -> Option<Vec<u8>> {
    js::admitted(hash, arena as f64)
}

/// What a link leads to.
pub(crate) struct Linked {
    /// The run, as a run file that holds its plan.
    pub(crate) file: Vec<u8>,
    /// How many events had happened.
    pub(crate) events: u64,
    /// The first digits of the digest; empty if the link has none.
    pub(crate) digest: String,
}

/// Reads a link, for a guest of that hash.
pub(crate) fn linked(text: &str, guest: &str, then: impl FnOnce(Result<Linked, String>) + 'static) {
    let mut then = Some(then);
    let done = Closure::new(move |file: Option<Vec<u8>>, events: f64, digest, problem| {
        if let Some(then) = then.take() {
            then(file.map(|file| Linked { file, events: events as u64, digest }).ok_or(problem));
        }
    });
    js::linked(text, guest, &done);
    done.forget();
}

/// Makes the link to a plan, given as a run file; `then` is given the link, or what went wrong.
pub(crate) fn link(file: &[u8], events: u64, digest: &str, mut then: impl FnMut(Read<String>) + 'static) {
    let done = Closure::new(move |link: String, problem: String| {
        then(if problem.is_empty() { Ok(link) } else { Err(problem) });
    });
    js::link(file, events as f64, digest, &done);
    done.forget();
}

/// Keys are meant for the page again, and not for what had the focus.
pub(crate) fn leave() {
    let focused = leptos::prelude::document()
        .active_element()
        .and_then(|element| element.dyn_into::<web_sys::HtmlElement>().ok());
    drop(focused.map(|element| element.blur()));
}

/// Whether an event is about something within what a CSS selector names.
pub(crate) fn is_within(event: &web_sys::Event, what: &str) -> bool {
    let target = event.target().and_then(|target| target.dyn_into::<web_sys::Element>().ok());
    target.is_some_and(|element| matches!(element.closest(what), Ok(Some(_))))
}

/// Copies the address; `then` receives whether that worked.
pub(crate) fn copy(then: impl FnMut(bool) + 'static) {
    let done = Closure::new(then);
    js::copy(&done);
    done.forget();
}

/// Films the cluster until the run pauses, and saves the film. `progress` receives the progress as text.
pub(crate) fn film(name: &str, progress: impl FnMut(String) + 'static) {
    let progress = Closure::new(progress);
    js::film(name, &progress);
    progress.forget();
}

/// Lets somebody save bytes as a file.
pub(crate) fn save(name: &str, kind: &str, bytes: &[u8]) {
    js::save(name, kind, bytes);
}

/// Calls `frame` at every frame with the microseconds that have passed, until it says `false`.
pub(crate) fn frames(frame: impl FnMut(u32) -> bool + 'static) {
    let frame: Closure<dyn FnMut(u32) -> bool> = Closure::new(frame);
    js::frames(&frame);
    frame.forget();
}

/// Calls `changed` with the height of an element in thousandths of its width, whenever its size changes.
pub(crate) fn proportions(element: &web_sys::Element, changed: impl Fn(u32) + 'static) {
    // Each type of closure adds code to the page, so this one has the type of `frames`.
    let changed: Closure<dyn FnMut(u32) -> bool> = Closure::new(move |permille| {
        changed(permille);
        true
    });
    js::proportions(element, &changed);
    changed.forget();
}

/// Calls `changed` whenever what stands behind the `#` changes.
pub(crate) fn fragments(changed: impl FnMut(String) + 'static) {
    let changed: Closure<dyn FnMut(String)> = Closure::new(changed);
    js::fragments(&changed);
    changed.forget();
}

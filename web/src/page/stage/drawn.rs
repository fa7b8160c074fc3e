//! The canvas on which `stage.js` draws a cluster.

use super::{Spots, on_gesture};
use crate::page::state::{Selected, page};
use leptos::prelude::*;
use raftbox_explain::view::film::followed_write::FollowedWrite;
use raftbox_explain::view::film::pace::Pace;
use raftbox_explain::view::picture::Picture;
use std::sync::Arc;
use wasm_bindgen::prelude::{Closure, wasm_bindgen};

#[wasm_bindgen(raw_module = "./stage.js")]
extern "C" {
    /// A stage.
    type Stage;
    #[wasm_bindgen(method)]
    fn pace(this: &Stage, run: Vec<f64>, film: Vec<f64>);
    #[wasm_bindgen(method)]
    fn show(this: &Stage, picture: &str);
    #[wasm_bindgen(method)]
    fn draw(this: &Stage, seconds: f64);
    #[wasm_bindgen(method)]
    fn pause(this: &Stage, paused: bool);
    #[wasm_bindgen(method)]
    fn mark(this: &Stage, node: u32, parted: &[u32], message: &str);
    #[wasm_bindgen(method)]
    fn follow(this: &Stage, label: &str);
    #[wasm_bindgen(method)]
    fn place(this: &Stage, node: u32) -> Vec<f64>;
    #[wasm_bindgen(method)]
    fn sign(this: &Stage) -> Vec<f64>;
    #[wasm_bindgen(method, setter)]
    fn set_moved(this: &Stage, moved: &Closure<dyn FnMut()>);
}

#[wasm_bindgen(raw_module = "./opening.js")]
extern "C" {
    #[wasm_bindgen(js_name = stageIn)]
    fn stage_in(scene: &web_sys::Element, first: bool, listener: Option<&Closure<dyn FnMut(String)>>) -> Stage;
}

/// The cluster of a picture, and the write that it shows in full colour. If the user can act on it, `spots` receives the places
/// of its nodes.
#[component]
pub(super) fn Canvas(
    picture: Memo<Arc<Picture>>,
    id: &'static str,
    spots: Option<RwSignal<Spots>>,
    subject: Signal<Option<FollowedWrite>>,
) -> impl IntoView {
    let page = page();
    let scene = NodeRef::<leptos::html::Div>::new();
    let stage = StoredValue::new_local(None::<Stage>);
    let with = move |what: &dyn Fn(&Stage)| stage.with_value(|stage| stage.iter().for_each(what));
    let look = move || {
        let Some(spots) = spots else { return };
        let count = u32::try_from(picture.read_untracked().nodes.len()).unwrap_or(0);
        with(&|stage| {
            let spot = |place: Vec<f64>| (place[0], place[1], place[2]);
            let nodes = (1..=count).map(|node| spot(stage.place(node))).collect();
            let split = stage.sign();
            let width = scene.get_untracked().map_or(0.0, |scene| f64::from(scene.client_width()));
            let found = Spots { nodes, width, split: (split.len() == 2).then(|| (split[0], split[1])) };
            if *spots.read_untracked() != found {
                spots.set(found);
            }
        });
    };
    Effect::new(move |_| {
        let Some(scene) = scene.get() else { return };
        if stage.with_value(Option::is_some) {
            return;
        }
        let listener = spots.map(|_| Closure::new(move |what: String| on_gesture(page, &what)));
        let made = stage_in(&scene, spots.is_some(), listener.as_ref());
        let moved = Closure::new(look);
        made.set_moved(&moved);
        stage.set_value(Some(made));
        // They are called for as long as there is a page.
        moved.forget();
        listener.into_iter().for_each(Closure::forget);
    });
    let pace = Memo::new(move |_| page.film.read().pace.clone());
    // Effects run in any order, so all that is drawn is handed over by one, before it has it drawn.
    Effect::new(move |before: Option<(Arc<Picture>, Pace)>| {
        let node = match page.selected.get() {
            Some(Selected::Node(node)) => node,
            _ => 0,
        };
        let message = match (page.hovered_message.get(), page.selected.get()) {
            (Some(name), _) | (None, Some(Selected::Message(name))) => name.to_string(),
            _ => String::new(),
        };
        let parted = page.partition_preview.get();
        with(&|stage| stage.mark(page.menu.get().unwrap_or(node), &parted, &message));
        with(&|stage| stage.pause(!page.playing.get()));
        let write = subject.get().unwrap_or_default();
        with(&|stage| stage.follow(&write.label));
        let (picture, pace, seconds) = (picture.get(), pace.get(), page.film_time.get() as f64 / 1e6);
        if before.as_ref().is_none_or(|(_, before)| *before != pace) {
            let (run, film): (Vec<f64>, Vec<f64>) =
                pace.knots().iter().map(|(run, film)| (*run as f64, *film as f64)).unzip();
            with(&|stage| stage.pace(run.clone(), film.clone()));
        }
        let is_new = before.as_ref().is_none_or(|(before, _)| !Arc::ptr_eq(before, &picture));
        if is_new {
            let json = serde_json::to_string(&*picture).unwrap_or_default();
            with(&|stage| stage.show(&json));
        }
        with(&|stage| stage.draw(seconds));
        if is_new {
            look();
        }
        (picture, pace)
    });
    view! { <div class="canvas" id=id node_ref=scene></div> }
}

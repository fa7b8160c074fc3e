//! The component that holds the canvas on which `stage.js` draws a cluster.
//!
//! It sends a [`Picture`], the state of the cluster after some event, as JSON. Between two pictures it sends only the
//! *film time*, the position in the animation, and the script moves the messages. For that, the script has the
//! [`Pace`], which maps simulated time to film time.

use super::{Circle, Geometry, on_gesture};
use crate::page::state::{Selected, page};
use leptos::prelude::*;
use raftbox_explain::view::picture::Picture;
use raftbox_teaching::film::followed_write::FollowedWrite;
use raftbox_teaching::film::pace::Pace;
use std::sync::Arc;
use wasm_bindgen::prelude::{Closure, wasm_bindgen};

#[wasm_bindgen(raw_module = "./stage.js")]
extern "C" {
    /// The script's object for one canvas.
    type Stage;
    /// Sets the pace, as the corresponding times at each of its corners.
    // The pace is piecewise linear. Each corner is a simulated time in `run_times`, and its film time in `film_times`.
    #[wasm_bindgen(method, js_name = pace)]
    fn set_pace(this: &Stage, run_times: Vec<f64>, film_times: Vec<f64>);
    #[wasm_bindgen(method, js_name = show)]
    fn set_picture(this: &Stage, json: &str);
    #[wasm_bindgen(method)]
    fn draw(this: &Stage, film_seconds: f64);
    #[wasm_bindgen(method, js_name = pause)]
    fn set_paused(this: &Stage, is_paused: bool);
    /// Highlights a node, the nodes that an action would cut off, and a message. 0 and empty values stand for none.
    #[wasm_bindgen(method, js_name = mark)]
    fn highlight(this: &Stage, node: u32, cut_off: &[u32], message: &str);
    /// Shows the write with this label in full colour.
    #[wasm_bindgen(method, js_name = follow)]
    fn follow_write(this: &Stage, label: &str);
    /// Returns `[x, y, radius]`.
    #[wasm_bindgen(method, js_name = place)]
    fn node_circle(this: &Stage, node: u32) -> Vec<f64>;
    /// Returns `[x, y]` of the sign that marks a split network, or `[]`.
    #[wasm_bindgen(method, js_name = sign)]
    fn split_sign(this: &Stage) -> Vec<f64>;
    /// Sets the callback for a change of those positions.
    #[wasm_bindgen(method, setter)]
    fn set_moved(this: &Stage, on_move: &Closure<dyn FnMut()>);
}

#[wasm_bindgen(raw_module = "./opening.js")]
extern "C" {
    /// Creates a stage in an element. The main stage takes over the one that has played while the page loaded.
    #[wasm_bindgen(js_name = stageIn)]
    fn create_stage(scene: &web_sys::Element, is_main: bool, on_gesture: Option<&Closure<dyn FnMut(String)>>) -> Stage;
}

fn read_geometry(stage: &Stage, node_count: u32, width: f64) -> Geometry {
    let mut nodes = Vec::new();
    for node in 1..=node_count {
        let circle = stage.node_circle(node);
        nodes.push(Circle { x: circle[0], y: circle[1], radius: circle[2] });
    }
    let split_sign = if let [x, y] = stage.split_sign()[..] { Some((x, y)) } else { None };
    Geometry { nodes, width, split_sign }
}

/// Draws the cluster of a picture, with the write `subject` in full colour.
///
/// Only the main stage has `geometry`. It accepts gestures, and publishes the positions of its nodes there.
#[component]
pub(super) fn Canvas(
    picture: Memo<Arc<Picture>>,
    id: &'static str,
    geometry: Option<RwSignal<Geometry>>,
    subject: Signal<Option<FollowedWrite>>,
) -> impl IntoView {
    let page = page();
    let scene = NodeRef::<leptos::html::Div>::new();
    // The stage exists once the element does. Until then, `with_stage` does nothing.
    let stage = StoredValue::new_local(None::<Stage>);
    let with_stage = move |action: &dyn Fn(&Stage)| stage.with_value(|stage| stage.iter().for_each(action));

    let publish_geometry = move || {
        let Some(geometry) = geometry else { return };
        let node_count = u32::try_from(picture.read_untracked().nodes.len()).unwrap_or(0);
        with_stage(&|stage| {
            let width = scene.get_untracked().map_or(0.0, |scene| f64::from(scene.client_width()));
            let current = read_geometry(stage, node_count, width);
            if *geometry.read_untracked() != current {
                geometry.set(current);
            }
        });
    };

    // Create the stage.
    Effect::new(move |_| {
        let Some(scene) = scene.get() else { return };
        if stage.with_value(Option::is_some) {
            return;
        }
        let listener = geometry.map(|_| Closure::new(move |gesture: String| on_gesture(page, &gesture)));
        let created = create_stage(&scene, geometry.is_some(), listener.as_ref());
        let on_move = Closure::new(publish_geometry);
        created.set_moved(&on_move);
        stage.set_value(Some(created));

        // JavaScript calls these for as long as the page exists.
        on_move.forget();
        if let Some(listener) = listener {
            listener.forget();
        }
    });

    // Effects run in any order, so a single one sends all inputs and then draws. It receives its previous result.
    let pace = Memo::new(move |_| page.film.read().pace.clone());
    Effect::new(move |previous: Option<(Arc<Picture>, Pace)>| {
        let selected_node = match page.selected.get() {
            Some(Selected::Node(node)) => node,
            _ => 0,
        };
        let message = match (page.hovered_message.get(), page.selected.get()) {
            (Some(name), _) | (None, Some(Selected::Message(name))) => name.to_string(),
            _ => String::new(),
        };
        let cut_off = page.partition_preview.get();
        with_stage(&|stage| stage.highlight(page.menu.get().unwrap_or(selected_node), &cut_off, &message));
        with_stage(&|stage| stage.set_paused(!page.playing.get()));
        let write = subject.get().unwrap_or_default();
        with_stage(&|stage| stage.follow_write(&write.label));

        // The pace and the picture are large, so send them only when they change.
        let picture = picture.get();
        let pace = pace.get();
        let film_seconds = page.film_time.get() as f64 / 1e6;
        if previous.as_ref().is_none_or(|(_, previous)| *previous != pace) {
            let (run_times, film_times): (Vec<f64>, Vec<f64>) =
                pace.knots().iter().map(|(run, film)| (*run as f64, *film as f64)).unzip();
            with_stage(&|stage| stage.set_pace(run_times.clone(), film_times.clone()));
        }
        let is_new_picture = previous.as_ref().is_none_or(|(previous, _)| !Arc::ptr_eq(previous, &picture));
        if is_new_picture {
            let json = serde_json::to_string(&*picture).unwrap_or_default();
            with_stage(&|stage| stage.set_picture(&json));
        }

        with_stage(&|stage| stage.draw(film_seconds));
        if is_new_picture {
            publish_geometry();
        }
        (picture, pace)
    });
    view! { <div class="canvas" id=id node_ref=scene></div> }
}

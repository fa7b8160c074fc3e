//! What happens, one sentence at a time, for as long as it takes to read; and why it is so: what was compared, and the rule.

use crate::page::state::{page, session};
use leptos::prelude::*;
use raftbox_explain::timeline::seconds;
use raftbox_explain::view::film::script::Told;
use raftbox_explain::view::why::Why;

#[component]
pub(crate) fn Caption() -> impl IntoView {
    let page = page();
    let (told, asked) = (page.told, RwSignal::new(false));
    // The answer stays until somebody goes on.
    Effect::new(move |_| {
        if page.playing.get() {
            asked.set(false);
        }
    });
    // The caption of a paused run can be about a later write.
    let about = StoredValue::new(None);
    let ask = move |_| {
        about.set_value(told.get_untracked());
        page.playing.set(false);
        asked.set(true);
    };
    let close = move |event: leptos::ev::KeyboardEvent| {
        if event.key() == "Escape" {
            event.stop_propagation();
            asked.set(false);
        }
    };
    let on = NodeRef::<leptos::html::Button>::new();
    Effect::new(move |_| {
        if let Some(on) = on.get().filter(|_| asked.get()) {
            drop(on.focus());
        }
    });
    view! {
        <div class="caption" id="caption"><p aria-live="polite">
            {move || told.get().map(|told| view! { <span id="sentence">{told.text}</span>" "<i>{told.more}</i>" " })}
            {move || told.read().as_ref().is_some_and(|told| !told.because.is_empty()).then(|| view! {
                <button type="button" class="why" id="why" aria-expanded=move || asked.get().to_string() on:click=ask>"Why?"</button>
            })}
        </p></div>
        {move || asked.get().then(|| view! {
            <div class="because" id="because" role="dialog" aria-label="Why?" on:keydown=close>
                {about.read_value().as_ref().map(because)}
                <button type="button" class="act go" node_ref=on on:click=move |_| { asked.set(false); page.playing.set(!page.still); }>"Go on"</button>
            </div>
        })}
    }
}

/// Why something is so: in plain words, then the values that were compared, and the rule.
fn because(told: &Told) -> impl IntoView + use<> {
    let why = session::with(|session| session.recording().why(told.moment.event)).flatten();
    view! {
        <div>
            <p><b>{told.text.clone()}</b>" "{told.because.clone()}</p>
            {why.filter(|why| !why.rows.is_empty()).map(|why| view! {
                <details><summary>"Compared values"</summary>{compared(why)}</details>
            })}
        </div>
    }
}

fn compared(why: Why) -> impl IntoView {
    let rule = format!("{} ({})", why.rule.text, why.rule.section);
    view! {
        <p>{why.headline}</p>
        <dl>
            {why.rows.into_iter().map(|(name, value)| view! { <div><dt>{name}</dt><dd>{value}</dd></div> }).collect_view()}
        </dl>
        <p class="rule">{rule}</p>
    }
}

/// The same for an event or an entry that somebody asks about in a panel.
pub(crate) fn explained(why: Why) -> impl IntoView {
    view! { <div class="explained" id="explained">{compared(why)}</div> }
}

/// The event that is shown, where somebody steps from one to the next.
#[component]
pub(crate) fn CurrentEvent() -> impl IntoView {
    let page = page();
    let entry = Memo::new(move |_| {
        page.run.track();
        let last = page.cursor.get().checked_sub(1)?;
        if page.playing.get() {
            return None;
        }
        session::with(|session| session.recording().sentence(last)).flatten()
    });
    view! {
        <p class="event" id="event">{move || entry.get().map(|entry| format!("Event {} at {}: {}", entry.event, seconds(entry.at), entry.text))}</p>
    }
}

//! The caption: whether writes can commit, and one sentence about the latest event. On request it shows the compared values and the rule.

use crate::page::state::{page, session};
use leptos::prelude::*;
use raftbox_explain::timeline::seconds;
use raftbox_explain::view::film::line::{FilmLine, Weight};
use raftbox_explain::view::outlook::Outlook;
use raftbox_explain::view::why::Why;

#[component]
pub(crate) fn Caption() -> impl IntoView {
    let page = page();
    let (line, asked) = (page.caption, RwSignal::new(false));
    // The answer stays until somebody goes on.
    Effect::new(move |_| {
        if page.playing.get() {
            asked.set(false);
        }
    });
    // The caption of a paused run can be about a later write.
    let about = StoredValue::new(None);
    let ask = move |_| {
        about.set_value(line.get_untracked());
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
        if let Some(on) = on.get()
            && asked.get()
        {
            drop(on.focus());
        }
    });
    let outlook = Memo::new(move |_| {
        let events = page.picture.read().events;
        session::with(|session| session.outlook(events)).flatten()
    });
    // News about single servers would distract from a cluster that is stuck.
    let is_silent = move || {
        outlook.read().as_ref().is_some_and(Outlook::is_stuck)
            && line.read().as_ref().is_some_and(|line| line.weight < Weight::Now)
    };
    view! {
        <div class="caption" id="caption">
        <div class="commits" id="commits" role="status">{move || { page.run.track(); outlook.get().as_ref().map(commits) }}</div>
        <p aria-live="polite" class:silent=is_silent>
            {move || line.get().map(|line| view! { <span id="sentence">{line.text}</span>" "<i>{line.more}</i>" " })}
            {move || line.read().as_ref().is_some_and(|line| !line.because.is_empty()).then(|| view! {
                <button type="button" class="why" id="why" aria-expanded=move || asked.get().to_string() on:click=ask>"Why?"</button>
            })}
        </p></div>
        {move || asked.get().then(|| view! {
            <div class="because" id="because" role="dialog" aria-label="Why?" on:keydown=close>
                {about.read_value().as_ref().map(because)}
                <button type="button" class="act go" node_ref=on on:click=move |_| { asked.set(false); page.playing.set(!page.reduced_motion); }>"Go on"</button>
            </div>
        })}
    }
}

/// Says whether new writes can commit.
fn commits(outlook: &Outlook) -> AnyView {
    let has_bugs = session::with(|session| session.recording().tables().has_bugs).unwrap_or_default();
    let (verdict, reason) = outlook.words(has_bugs || session::user_guest().is_some());
    let class = match outlook {
        Outlook::Commits(_) => "can",
        _ if outlook.is_stuck() => "stuck",
        _ => "waits",
    };
    view! { <b class=class>{verdict}</b>" "<span>{reason}</span> }.into_any()
}

/// Why something is so: in plain words, then the values that were compared, and the rule.
fn because(line: &FilmLine) -> impl IntoView + use<> {
    let why = session::with(|session| session.recording().why(line.moment.event)).flatten();
    view! {
        <div>
            <p><b>{line.text.clone()}</b>" "{line.because.clone()}</p>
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

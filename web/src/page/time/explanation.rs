//! The text below the cluster, which explains the shown moment of a run.
//!
//! | line | example |
//! |---|---|
//! | the [`Outlook`]: whether new writes can commit | no, because no majority is connected |
//! | the caption, a [`FilmLine`] | S2 has won the election |
//! | the last event, while the run is paused | Event 130 at 0.267 s: … |
//!
//! The button "Why?" pauses the run, and opens a dialog with the reason for the caption. For a node's decision, it also
//! has the values that the node compared, and the rule of the Raft paper.

use crate::page::state::{page, session};
use leptos::prelude::*;
use raftbox_explain::story::seconds;
use raftbox_explain::view::outlook::Outlook;
use raftbox_explain::view::why::Why;
use raftbox_teaching::film::line::{FilmLine, Weight};

/// The outlook, the caption, and the dialog "Why?".
#[component]
pub(crate) fn Caption() -> impl IntoView {
    let page = page();
    let caption = page.caption;

    // The dialog stays open until playback continues.
    let is_why_open = RwSignal::new(false);
    Effect::new(move |_| {
        if page.playing.get() {
            is_why_open.set(false);
        }
    });

    // Pausing can change the caption, so keep the one that the user asked about.
    let asked_caption = StoredValue::new(None);
    let open_why = move |_| {
        asked_caption.set_value(caption.get_untracked());
        page.playing.set(false);
        is_why_open.set(true);
    };
    let close_on_escape = move |event: leptos::ev::KeyboardEvent| {
        if event.key() == "Escape" {
            event.stop_propagation();
            is_why_open.set(false);
        }
    };
    let resume = move |_| {
        is_why_open.set(false);
        page.playing.set(!page.reduced_motion);
    };
    let resume_button = NodeRef::<leptos::html::Button>::new();
    Effect::new(move |_| {
        if let Some(button) = resume_button.get()
            && is_why_open.get()
        {
            drop(button.focus());
        }
    });

    let outlook = Memo::new(move |_| {
        let events = page.picture.read().events;
        session::with(|session| session.outlook(events)).flatten()
    });
    // While the cluster is stuck, only the most urgent captions (`Weight::Now`) appear. Others would distract from it.
    let is_silent = move || {
        outlook.read().as_ref().is_some_and(Outlook::is_stuck)
            && caption.read().as_ref().is_some_and(|line| line.weight < Weight::Now)
    };
    let has_reason = move || caption.read().as_ref().is_some_and(|line| !line.because.is_empty());

    view! {
        <div class="caption" id="caption">
            <div class="commits" id="commits" role="status">
                {move || { page.run.track(); outlook.get().as_ref().map(outlook_view) }}
            </div>
            <p aria-live="polite" class:silent=is_silent>
                {move || caption.get().map(|line| view! { <span id="sentence">{line.text}</span>" "<i>{line.more}</i>" " })}
                {move || has_reason().then(|| view! {
                    <button type="button" class="why" id="why" aria-expanded=move || is_why_open.get().to_string()
                        on:click=open_why>"Why?"</button>
                })}
            </p>
        </div>
        {move || is_why_open.get().then(|| view! {
            <div class="because" id="because" role="dialog" aria-label="Why?" on:keydown=close_on_escape>
                {asked_caption.read_value().as_ref().map(reason_view)}
                <button type="button" class="act go" node_ref=resume_button on:click=resume>"Go on"</button>
            </div>
        })}
    }
}

/// Says whether new writes can commit.
fn outlook_view(outlook: &Outlook) -> AnyView {
    let has_bugs = session::with(|session| session.recording().tables().has_bugs).unwrap_or_default();
    let may_be_buggy = has_bugs || session::user_guest().is_some();
    let (verdict, reason) = outlook.words(may_be_buggy);
    let class = match outlook {
        Outlook::Commits(_) => "can",
        _ if outlook.is_stuck() => "stuck",
        _ => "waits",
    };
    view! { <b class=class>{verdict}</b>" "<span>{reason}</span> }.into_any()
}

/// The content of the dialog "Why?".
fn reason_view(line: &FilmLine) -> impl IntoView + use<> {
    let decision = session::with(|session| session.recording().why(line.moment.event)).flatten();
    view! {
        <div>
            <p><b>{line.text.clone()}</b>" "{line.because.clone()}</p>
            {decision.filter(|why| !why.rows.is_empty()).map(|why| view! {
                <details><summary>"Compared values"</summary>{decision_view(why)}</details>
            })}
        </div>
    }
}

/// Shows a node's decision: the values that it compared, and the rule that it followed.
fn decision_view(why: Why) -> impl IntoView {
    let rule = format!("{} ({})", why.rule.text, why.rule.section);
    view! {
        <p>{why.headline}</p>
        <dl>
            {why.rows.into_iter().map(|(name, value)| view! { <div><dt>{name}</dt><dd>{value}</dd></div> }).collect_view()}
        </dl>
        <p class="rule">{rule}</p>
    }
}

/// Describes the last event while the run is paused, for a user who steps from event to event.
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
    let text =
        move || entry.get().map(|entry| format!("Event {} at {}: {}", entry.event, seconds(entry.at), entry.text));
    view! { <p class="event" id="event">{text}</p> }
}

//! Draws a static picture of the failure in a run that `--html` has saved, like the poster of a video.
//!
//! The poster needs no script, so the browser shows it at once. `whole.js` removes it when the real page has started.

use raftbox_explain::failure::{FailureAccount, PICTURE_WIDTH};

/// The width of the picture for phones.
const NARROW_WIDTH: u16 = 390;

/// The poster lies between the page's header and its timeline, where the live picture will be.
const STYLE: &str = "
#poster { position: fixed; inset: 57px 0 67px; z-index: 3; overflow: hidden auto; background: var(--paper); }
#poster > p { position: sticky; bottom: 0; padding: 8px; text-align: center; color: var(--faint); background: var(--paper); }
#poster .landscape { max-height: calc(100dvh - 164px); }
@media (width < 700px) { #poster .landscape { display: none; } }
@media (width >= 700px) { #poster .portrait { display: none; } }
@media (scripting: none) { #poster > p { display: none; } }
";

/// Returns the poster as HTML. Without the account of a failure, it only says that the page is loading.
pub(super) fn html(account: Option<&FailureAccount>) -> String {
    let mut pictures = String::new();
    if let Some(account) = account {
        // The style sheet shows one of the two, by the width of the screen.
        for (class, width) in [("landscape", PICTURE_WIDTH), ("portrait", NARROW_WIDTH)] {
            let is_in_page = true;
            let svg = account.picture(width, is_in_page);

            // All pictures use the same ID for the tips of their arrows, so each needs a shadow root.
            pictures += &format!(
                "<div class=\"{class}\"><template shadowrootmode=\"open\">\
                 <style>svg {{ display: block; width: 100%; height: auto; max-height: inherit; }}</style>\
                 {svg}</template></div>\n"
            );
        }
    }
    format!("<div id=\"poster\"><style>{STYLE}</style>\n{pictures}<p role=\"status\">Loading the run…</p></div>\n")
}

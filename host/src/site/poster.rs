//! The first paint of a saved page: the picture of its failure, which needs no script. `whole.js` removes it when the page is ready.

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

/// Returns the poster as HTML. Without an account, it only says that the page is loading.
pub(super) fn html(account: Option<&FailureAccount>) -> String {
    // All pictures use the same ID for the tips of their arrows, so each needs a shadow root.
    let picture = |(class, width)| {
        let svg = account?.picture(width, true);
        Some(format!(
            "<div class=\"{class}\"><template shadowrootmode=\"open\">\
             <style>svg {{ display: block; width: 100%; height: auto; max-height: inherit; }}</style>{svg}</template></div>\n"
        ))
    };
    let sizes = [("landscape", PICTURE_WIDTH), ("portrait", NARROW_WIDTH)];
    let pictures = String::from_iter(sizes.into_iter().filter_map(picture));
    format!("<div id=\"poster\"><style>{STYLE}</style>\n{pictures}<p role=\"status\">Loading the run…</p></div>\n")
}

// Puts the name of a failure into the bar and the browser's tab, for as long as the page shows that failure.

import { make } from "./elements.js";

const heading = make("span", { id: "failure-title" });
/** The titles of the tab: that of the run, and the one that has replaced it. */
let [runTitle, failureTitle] = ["", ""];
/** The view whose failure the titles name. @type {HTMLElement | undefined} */
let owner;

function restore() {
  heading.remove();
  // The page sets a title of its own when it opens another run.
  if (document.title === failureTitle) document.title = runTitle;
  owner = undefined;
}

/**
 * Returns the function that updates both titles. Call it when the view appears or disappears. A lesson keeps its own titles.
 * @param {HTMLElement} view
 * @param {{ property?: string, headline?: string }} account
 */
export function followTitle(view, { property, headline }) {
  return () => {
    const isShown = Boolean(property) && view.checkVisibility() && !view.closest(".taught");
    if (isShown === (owner === view)) return;
    restore();
    if (!isShown) return;

    owner = view;
    heading.textContent = `Failure: ${property}`;
    document.getElementById("title")?.before(heading);
    runTitle = document.title;
    document.title = `raftbox: ${headline ?? property}`;
    // The browser normalizes the spaces of a title.
    failureTitle = document.title;
  };
}

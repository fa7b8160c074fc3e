// Shows the evidence of a solved challenge in place of the cluster: two things that cannot both be true.
//
// `host/teaching/src/challenge/clash.rs` finds them, and has the words. The technical account of the failure lies below this view, and
// `lesson.css` shows only one of the two.

import { button, make } from "./elements.js";
import { hue } from "./figure-pen.js";

/**
 * @typedef {{ index: number, term: number, label: string }} Block
 * @typedef {{ heading: string, blocks: Block[], text: string }} Side
 * @typedef {{ title: string, sides: Side[], conclusion: string, event: number }} Clash
 */

/** @param {Block} block */
function blockView({ index, term, label }) {
  const entry = make("b", { className: term ? "" : "missing" }, label);
  if (term) entry.style.background = `var(--${hue(term)})`;
  return make("li", {}, make("small", {}, index ? `place ${index}` : "never written"), entry);
}

/** @param {Side} side */
function sideView({ heading, blocks, text }) {
  return make("div", { className: "clash-side" }, make("h3", {}, heading), make("ol", {}, ...blocks.map(blockView)), make("p", {}, text));
}

/**
 * Returns the view of a clash.
 * @param {Clash} clash
 * @param {(next: "account" | "cluster") => void} leave shows another view in its place
 */
export function clashView({ title, sides, conclusion }, leave) {
  const acts = make(
    "div",
    { className: "acts" },
    button("clash-cluster", "Show the cluster", "act", () => leave("cluster")),
    button("clash-account", "Show the technical account", "act", () => leave("account")),
  );
  // On a phone, the panel that says this lies below the screen.
  const solved = make("p", { className: "clash-solved" }, "✓ Solved");
  const content = make("div", {}, solved, make("h2", {}, title), ...sides.map(sideView), make("p", { className: "clash-conclusion" }, conclusion), acts);
  return make("section", { id: "clash", ariaLabel: "Your result" }, content);
}

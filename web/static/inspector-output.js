// The output of all programs in its order, with a search and filters. The list holds the lines around the moment that the page shows.

import { make } from "./elements.js";
import { item, markTime } from "./inspector-lines.js";

/** @typedef {import("./inspector-lines.js").Line & { history: boolean }} Printed */

/** The number of lines by which the list grows. */
const PAGE = 150;
const HISTORY = "history";

/** The search and the hidden machines stay when the panel or the run changes. */
const filter = { search: "", hidden: new Set([HISTORY]) };

/**
 * Returns a text with marks around each match of the search.
 * @param {string} text
 * @param {RegExp | undefined} search
 */
const marked = (text, search) => (search ? text.split(search).map((part, place) => (place % 2 ? make("mark", {}, part) : part)) : [text]);

/**
 * Returns the search box and the filters.
 * @param {Printed[]} all
 * @param {() => void} changed
 */
function controls(all, changed) {
  const search = make("input", { type: "search", id: "search", placeholder: "Search", ariaLabel: "Search the output", value: filter.search });
  search.addEventListener("input", () => {
    filter.search = search.value;
    changed();
  });
  const names = [...new Set(all.map((line) => (line.history ? HISTORY : line.mark)))].sort();
  const boxes = names.map((name) => {
    const box = make("input", { type: "checkbox", name, checked: !filter.hidden.has(name) });
    box.addEventListener("change", () => {
      filter.hidden[box.checked ? "delete" : "add"](name);
      changed();
    });
    return make("label", {}, box, name);
  });
  return [search, ...boxes];
}

/**
 * Fills an element, and returns the function that follows the run.
 * @param {HTMLElement} element
 * @param {Printed[]} all
 * @returns {(events: number) => void}
 */
export function output(element, all) {
  const [rows, count] = [make("ol", { className: "story" }), make("span", { className: "faint", role: "status" })];
  const [earlier, later] = ["earlier", "later"].map((id) => make("button", { type: "button", className: "act", id }));
  /** @type {{ lines: Printed[], search?: RegExp, from: number, to: number, events: number }} */
  const shown = { lines: [], from: 0, to: 0, events: 0 };
  const draw = (/** @type {number} */ from, /** @type {number} */ to) => {
    Object.assign(shown, { from: Math.max(from, 0), to: Math.min(to, shown.lines.length) });
    rows.replaceChildren(...shown.lines.slice(shown.from, shown.to).map((line) => item(line, marked(line.text, shown.search))));
    Object.assign(earlier, { hidden: shown.from === 0, textContent: `Show earlier lines (${shown.from})` });
    Object.assign(later, { hidden: shown.to === shown.lines.length, textContent: `Show later lines (${shown.lines.length - shown.to})` });
    markTime(rows, shown.events);
  };
  const follow = (/** @type {number} */ events) => {
    shown.events = events;
    const now = shown.lines.findLastIndex((line) => line.event < events);
    if (!rows.firstChild || Math.max(now, 0) < shown.from || now >= shown.to) draw(now - PAGE, now + PAGE);
    markTime(rows, events)?.scrollIntoView({ block: "nearest" });
  };
  const choose = () => {
    const search = filter.search ? new RegExp(`(${filter.search.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")})`, "i") : undefined;
    const lines = all.filter((line) => !filter.hidden.has(line.mark) && !(line.history && filter.hidden.has(HISTORY)) && (search?.test(line.text) ?? true));
    Object.assign(shown, { lines, search });
    count.textContent = all.length ? `${lines.length} of ${all.length} lines` : "The programs print nothing.";
    rows.replaceChildren();
    follow(shown.events);
  };
  earlier.addEventListener("click", () => draw(shown.from - PAGE, shown.to));
  later.addEventListener("click", () => draw(shown.from, shown.to + PAGE));
  element.replaceChildren(make("div", { className: "filters" }, ...controls(all, choose), count), earlier, rows, later);
  choose();
  return follow;
}

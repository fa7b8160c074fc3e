// The lists of events that all views of the inspector have.

import { make, seconds } from "./elements.js";
import { seek } from "./raftbox.js";

/** @typedef {{ event: number, at_us: number, mark: string, text: string, source?: { text: string }[] }} Line */

/**
 * Returns an item of a list, which leads to its event.
 * @param {Line} line
 * @param {(Node | string)[]} text
 */
export function item({ event, at_us, mark, text: plain }, text = [plain]) {
  const words = make("span", {}, make("b", {}, mark), " ", ...text);
  const button = make("button", { type: "button" }, make("time", {}, seconds(at_us)), words);
  button.addEventListener("click", () => seek(BigInt(event)));
  const all = make("li", { className: mark === "!" ? "wrong" : "" }, button);
  all.dataset.event = `${event}`;
  return all;
}

/** @param {Line[]} lines */
export const list = (lines) => make("ol", { className: "story" }, ...lines.map((line) => item(line)));

/**
 * Marks the items that have not happened yet, and the last one that has.
 * @param {HTMLElement} list
 * @param {number} events
 */
export function markTime(list, events) {
  const items = [...list.children].filter((child) => child instanceof HTMLElement);
  const now = items.findLast((child) => Number(child.dataset.event) < events);
  for (const child of items) {
    child.classList.toggle("later", Number(child.dataset.event) >= events);
    child.classList.toggle("now", child === now);
  }
  return now;
}

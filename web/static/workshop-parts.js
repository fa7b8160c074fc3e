// The small parts that the workshop's views share: texts with code, errors and tabs.

import { byId, make, notify } from "./elements.js";
import { Stopped } from "./worker-client.js";

/** Returns the parts of a text that has its code between backticks. @param {string} text */
export const withCode = (text) => text.split(/`([^\x60]+)`/).map((part, index) => (index % 2 ? make("code", {}, part) : part));

/** Matches the short form of an entry, such as `3@2`: its index, and its term. */
export const ENTRY = /\b(\d+)@(\d+)\b/;

/** @param {string} text */
export const paragraphs = (text) => text.trim().split("\n\n").map((paragraph) => make("p", {}, ...withCode(paragraph)));

/** Replaces the content of an element. The focus passes to the new element with the same ID. @type {(element: HTMLElement, ...children: (Node | string)[]) => void} */
export function redraw(element, ...children) {
  const focused = element.contains(document.activeElement) ? document.activeElement : null;
  element.replaceChildren(...children);
  if (focused) (document.getElementById(focused.id) ?? element).focus({ preventScroll: true });
}

/** Shows an error as a notice, unless it only says that the work was stopped. @param {unknown} error */
export function reportError(error) {
  if (!(error instanceof Stopped)) notify(...withCode(error instanceof Error ? error.message : String(error)));
}

/** Shows the panel of a tab, and hides those of its siblings. @param {string} panel its ID */
export function selectTab(panel) {
  const chosen = byId(`tab-${panel}`);
  for (const tab of chosen.parentElement?.querySelectorAll("button") ?? []) {
    tab.ariaSelected = `${tab === chosen}`;
    tab.tabIndex = tab === chosen ? 0 : -1;
    byId(tab.getAttribute("aria-controls") ?? "").hidden = tab !== chosen;
  }
}

/** Lets clicks and arrow keys select the tabs of a list. @param {Element} list */
export function connectTabs(list) {
  const tabs = [...list.querySelectorAll("button")];
  for (const tab of tabs) {
    tab.addEventListener("click", () => selectTab(tab.getAttribute("aria-controls") ?? ""));
    tab.addEventListener("keydown", ({ key }) => {
      const direction = { ArrowLeft: -1, ArrowRight: 1 }[key];
      if (!direction) return;
      const visible = tabs.filter((other) => !other.hidden);
      const next = visible.at((visible.indexOf(tab) + direction) % visible.length);
      next?.focus();
      next?.click();
    });
  }
}

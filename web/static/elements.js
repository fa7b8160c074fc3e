// Finds elements, creates elements whose content stays text, and formats times for them.

/** @param {string} id */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/**
 * Creates an element. Its children stay text.
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Record<string, string | number | boolean>} properties
 * @param {(Node | string)[]} children
 */
export function make(tag, properties, ...children) {
  const element = document.createElement(tag);
  Object.assign(element, properties);
  element.append(...children);
  return element;
}

/** Shows a notice below the bar. Without any text, it hides the last one. @param {(Node | string)[]} text */
export function notify(...text) {
  byId("notice").hidden = text.length === 0;
  byId("problem").replaceChildren(...text);
}

/** Lets the user save a text as a file. @param {string} name @param {string} text */
export function download(name, text) {
  const href = URL.createObjectURL(new Blob([text], { type: "application/octet-stream" }));
  make("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 10_000);
}

/** @param {number} micros */
export const seconds = (micros) => `${(Math.floor(micros / 1000) / 1000).toFixed(3)} s`;

/** @type {(id: string, text: string, className: string, act: () => void) => HTMLButtonElement} */
export function button(id, text, className, act) {
  const made = make("button", { type: "button", id, className }, text);
  made.addEventListener("click", act);
  return made;
}

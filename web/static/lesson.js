// A lesson or a challenge beside the run that it is about. It is loaded when the address names one, and asks the page's module to
// show a stretch of a run, and what is so in its end.

import { Steps } from "./lesson-steps.js";
import { Game } from "./lesson-game.js";
import { challenges, element, lessons, whole } from "./lessons.js";

// A document that holds the whole page has the style already.
if (!whole) {
  const style = element("link", { rel: "stylesheet", href: "lesson.css" });
  const styled = new Promise((resolve) => (style.onload = style.onerror = resolve));
  document.head.append(style);
  await styled;
}

/** @type {Steps | Game | undefined} */
let shown;

/** Puts what is shown beside the run, as soon as there is one. */
function place() {
  if (shown) document.querySelector(".app:not(#first) > main")?.prepend(shown.aside);
}
document.addEventListener("ready", place);

/**
 * What the address names, if it is a lesson or a challenge.
 * @param {string} name
 */
function named(name) {
  const lesson = lessons.find((one) => one.name === name);
  if (lesson) return new Steps(lesson);
  const challenge = challenges.find((one) => one.name === name);
  return challenge && new Game(challenge);
}

/**
 * Shows a lesson or a challenge beside the run; neither, if there is none of that name.
 * @param {string} name
 * @param {boolean} begins whether it chooses the run, as the address names none
 */
export function show(name, begins) {
  if (shown?.name !== name) {
    shown?.end();
    shown = named(name);
    document.body.classList.toggle("taught", Boolean(shown));
    place();
  }
  shown?.begin(begins);
}

// A lesson's task or a challenge beside its run. It is loaded when the address of the sandbox has `lesson`. The address of a lesson itself
// leads on to that lesson.

import { Game } from "./lesson-game.js";
import { Task } from "./lesson-task.js";
import { SIX_RULES, address, challenges, element, lessonOf, lessons, whole } from "./lessons.js";

// A document that holds the whole page has the style already.
if (!whole) {
  const style = element("link", { rel: "stylesheet", href: "lesson.css" });
  const styled = new Promise((resolve) => (style.onload = style.onerror = resolve));
  document.head.append(style);
  await styled;
}

/** @type {Task | Game | undefined} */
let shown;

/** Puts what is shown beside the run, as soon as there is one. */
function place() {
  if (shown) document.querySelector(".app:not(#first) > main")?.prepend(shown.aside);
}
document.addEventListener("ready", place);

/**
 * Returns the task or the challenge that an address names.
 * @param {string} name
 * @param {() => Promise<import("./lesson-game.js").Gate>} gate
 */
function named(name, gate) {
  const lesson = lessons.find((one) => `${one.name}:task` === name && one.goal);
  if (lesson || name === `${SIX_RULES}:task`) return new Task(name, lesson);
  const challenge = challenges.find((one) => one.name === name);
  return challenge && new Game(challenge, gate);
}

/**
 * Goes to a lesson, if it has the run of the address. Any other run stays in the sandbox.
 * @param {string} name
 * @param {boolean} begins
 */
function leave(name, begins) {
  const scenario = new URLSearchParams(location.hash.slice(1)).get("scenario") ?? "";
  const lesson = lessonOf(name);
  const leaves = lesson && (begins || lesson.scenarios.includes(scenario));
  if (leaves) location.replace(address("lesson", `${location.hash.slice(1)}&beat=1`));
}

/**
 * Shows a task or a challenge beside the run; neither, if there is none of that name.
 * @param {string} name
 * @param {boolean} begins whether it chooses the run, as the address names none
 * @param {() => Promise<import("./lesson-game.js").Gate>} gate loads the module that judges a challenge
 */
export function show(name, begins, gate) {
  leave(name, begins);
  if (shown?.name !== name) {
    shown?.end();
    shown = named(name, gate);
    document.body.classList.toggle("taught", Boolean(shown));
    place();
  }
  shown?.begin(begins);
}

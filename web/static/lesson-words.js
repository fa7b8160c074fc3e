// The beats of a lesson with the reader's word, and their sentences.

import { hue } from "./figure-pen.js";
import { element, load } from "./lessons.js";

/** @import { Beat, Beats, Lesson } from "./lessons.js" */

/** Returns the beats of a lesson as JSON. @param {Lesson} lesson */
export async function fetchBeats({ name }) {
  const answer = await load(`lessons/${name}.json`);
  if (!answer.ok) throw new Error(`The lesson “${name}” can’t be loaded: ${await answer.text()}`);
  return answer.text();
}

/**
 * Reads the beats of a lesson, with the reader's word in the place of the lesson's.
 * @param {string} json
 * @param {Lesson} lesson
 * @param {string} word
 * @returns {Beats}
 */
export function withWord(json, lesson, word) {
  if (!lesson.word || !word) return JSON.parse(json);
  const own = new RegExp(`\\b${lesson.word}\\b`, "g");
  return JSON.parse(json, (key, value) => (typeof value === "string" && !["scenario", "state", "flag"].includes(key) ? value.replace(own, () => word) : value));
}

/**
 * Returns a sentence as nodes. A word in braces has the colour of the entry with that label.
 * @param {Beat} beat
 * @param {Beat[]} beats those in which to look for the entry, if the figure lacks it
 */
export function sentence(beat, beats) {
  const parts = beat.say.replace(/\b(term|entry|index|nextIndex) (?=\d)/gi, "$1\u00a0").split(/\{([^{}]*)\}/);
  return parts.map((part, place) => {
    if (place % 2 === 0) return part;
    const cells = [beat, ...beats].flatMap(({ figure }) => figure.rows.flatMap((row) => row.cells));
    const word = element("span", { className: "word" }, part);
    const term = cells.find(({ is }) => is?.label === part)?.is?.term;
    if (term) word.style.color = `var(--${hue(term)})`;
    return word;
  });
}

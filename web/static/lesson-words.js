// The beats of a lesson with the reader's word, and their sentences.

import { hue } from "./figure-pen.js";
import { frameBeats } from "./lesson-frame.js";
import { element, load } from "./lessons.js";

/** @import { Place } from "./lesson-place.js" */
/** @import { Beat, Beats, Lesson } from "./lessons.js" */

/** Returns the file with the beats of a lesson. @param {Lesson} lesson */
export async function fetchBeats({ name, isFrame }) {
  const answer = await load(isFrame ? "lesson-frame.html" : `lessons/${name}.json`);
  if (!answer.ok) throw new Error(`The lesson “${name}” can’t be loaded: ${await answer.text()}`);
  return answer.text();
}

/**
 * Reads the beats of a lesson, with the reader's word in the place of the lesson's.
 * @param {string} text
 * @param {Lesson} lesson
 * @param {string} word
 * @returns {Beats}
 */
export function withWord(text, lesson, word) {
  if (lesson.isFrame) return frameBeats(text, lesson);
  if (!lesson.word || !word) return JSON.parse(text);
  const own = new RegExp(`\\b${lesson.word}\\b`, "g");
  return JSON.parse(text, (key, value) => (typeof value === "string" && !["scenario", "state", "flag"].includes(key) ? value.replace(own, () => word) : value));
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
    const cells = [beat, ...beats].flatMap(({ figure }) => figure?.rows.flatMap((row) => row.cells) ?? []);
    const word = element("span", { className: "word" }, part);
    const term = cells.find(({ is }) => is?.label === part)?.is?.term;
    if (term) word.style.color = `var(--${hue(term)})`;
    return word;
  });
}

/**
 * Returns the paragraphs above a figure. After a question, they have its answer, or judge the reader's prediction.
 * @param {Place} place
 * @param {number} [guess]
 */
export function caption({ beat, beats, tag }, guess) {
  const [asked = -1, right = -1] = beat.answers ?? [];
  const options = beats[asked]?.options;
  const verdict = guess === undefined ? [] : [" ", element("span", { id: "guess" }, guess === right ? "✓ You predicted it." : `✗ You predicted “${options?.[guess]}”.`)];
  const tags = [[tag, "tag"], [guess === undefined && options && `Answer: ${options[right]}`, "answer"]].flatMap(([text, className]) => (text ? [element("span", { className }, text), " "] : []));
  return [element("p", {}, ...tags, ...sentence(beat, beats), ...verdict), ...(beat.more ? [element("p", { className: "more" }, beat.more)] : [])];
}

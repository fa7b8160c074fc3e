// The printable exercises: the question of each lesson that has one, and then all answers, if the site has them.

import { FigureView } from "./figure.js";
import { fetchBeats, sentence, withWord } from "./lesson-words.js";
import { element, hasAnswers, lessons } from "./lessons.js";

/** @import { Beat, Lesson } from "./lessons.js" */

/** The number of lines for an answer. */
const LINES = 6;
/** The smallest text of a figure, in pixels. */
const LEAST = 11;

/**
 * Returns a question or an answer, with its figure.
 * @param {string} label
 * @param {Lesson} lesson
 * @param {Required<Beat>} beat
 */
function section(label, lesson, beat) {
  const view = new FigureView();
  const title = element("h2", {}, `${label}: ${lesson.rule?.name ?? lesson.title}`, element("small", {}, lesson.read.join(" · ")));
  const made = element("section", {}, title, element("p", {}, ...sentence(beat, [])), view.svg);

  // A hidden answer has no size, so its figure is drawn when it appears.
  new ResizeObserver(() => view.show(beat.figure, [beat.figure], LEAST)).observe(made);
  return made;
}

const asked = lessons.filter((lesson) => lesson.exercise);
const exercises = await Promise.all(asked.map(async (lesson) => withWord(await fetchBeats(lesson), lesson, "").exercise));

for (const [index, lesson] of asked.entries()) {
  const [question, answer] = exercises[index];
  const sheet = section(`Exercise ${index + 1}`, lesson, question);
  sheet.append(...Array.from({ length: LINES }, () => element("hr")));
  document.getElementById("questions")?.append(sheet);
  if (hasAnswers) document.getElementById("answers")?.append(section(`Answer ${index + 1}`, lesson, answer));
}

document.getElementById("answers-choice")?.toggleAttribute("hidden", !hasAnswers);
document.getElementById("print")?.addEventListener("click", () => print());

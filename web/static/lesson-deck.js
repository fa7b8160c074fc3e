// Prints lessons as slides: one page for each place that a clicker reaches.

import { FigureView } from "./figure.js";
import { Place } from "./lesson-place.js";
import { caption, fetchBeats, withWord } from "./lesson-words.js";
import { element } from "./lessons.js";

/** @import { Lesson } from "./lessons.js" */

/** The smallest text of a figure, in pixels of a slide. */
const LEAST = 20;

/**
 * Adds the slide of a place. All slides draw with one view, which plans the layout of a lesson only once.
 * @type {(deck: HTMLElement, place: Place, view: FigureView) => void}
 */
function addSlide(deck, place, view) {
  const { beat, lesson, side } = place;
  const options = (beat.options ?? []).map((option) => element("span", { className: "act option" }, option));
  const words = element("div", { className: "words" }, element("div", { className: "say" }, ...caption(place)), element("div", { className: "choices" }, ...options));
  const room = element("div", { className: "room" }, ...(beat.diagram ? [element("div", { className: "diagram" }, beat.diagram)] : []));
  const state = side ? "on" : "off";
  const note = lesson.rule && beat.figure ? [element("b", { className: state }, `Rule ${state} `), lesson.rule[state]] : [place.isTitle ? "Raft, one broken rule at a time" : lesson.title];
  const footer = element("footer", {}, element("span", {}, ...note), `${deck.children.length + 1}`);
  deck.append(element("section", { className: `slide ${place.kind}` }, words, room, footer));
  if (!beat.figure) return;
  room.append(view.svg);
  view.show(beat.figure, place.figures, LEAST);
  view.svg.replaceWith(view.svg.cloneNode(true));
}

/** Opens the browser's dialog that prints the slides of some lessons, or saves them as PDF. @param {Lesson[]} lessons @param {string} word */
export async function printDeck(lessons, word) {
  const places = await Promise.all(lessons.map(async (lesson) => new Place(lesson, withWord(await fetchBeats(lesson), lesson, word))));
  const [deck, view] = [element("div", { id: "deck", ariaHidden: "true" }), new FigureView()];
  document.getElementById("deck")?.remove();
  document.body.append(deck);
  for (const place of places) {
    do addSlide(deck, place, view);
    while (place.next());
  }
  print();
}

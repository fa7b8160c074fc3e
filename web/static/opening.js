// Plays the first seconds of a recorded run while the engine is still on its way. The engine then goes on with the same run.

import { listen } from "./hands.js";
import { Pace } from "./picture.js";
import { Stage } from "./stage.js";

/** @import { Picture } from "./picture.js" */

/**
 * A stretch of a film: what several pictures have in common stands in it once. Times are microseconds.
 * @typedef {object} Reel
 * @property {number} from
 * @property {number} to
 * @property {number[]} run
 * @property {number[]} film
 * @property {object[]} nodes
 * @property {object[]} flights
 * @property {[number, any][]} pictures
 * @property {[number, object][]} figures
 * @property {[number, string, string, { label: string, index: number, term: number } | null][]} captions when each sentence begins, and the write that it is about
 */

const still = matchMedia("(prefers-reduced-motion: reduce)");
/** Under reduced motion the film stands still where copies are under way. */
const TELLING = 2_300_000;

class Opening {
  /**
   * @param {HTMLCanvasElement} canvas
   * @param {Reel} reel
   * @param {(text: string, more: string) => void} say shows a sentence
   */
  constructor(canvas, reel, say) {
    this.reel = reel;
    this.say = say;
    this.stage = new Stage(canvas);
    this.stage.map = new Pace(reel.run, reel.film);
    /** Microseconds on the screen. */
    this.film = reel.from + (still.matches ? TELLING : 0);
    this.shown = -1;
    this.plays = true;
    let last = performance.now();
    /** @param {number} now */
    const frame = (now) => {
      if (!this.plays) return;
      if (!still.matches) this.film += Math.min(now - last, 50) * 1000;
      last = now;
      // It begins again if the engine takes that long.
      if (this.film > reel.to) this.film = reel.from;
      this.draw();
      if (!still.matches) requestAnimationFrame(frame);
    };
    this.draw();
    requestAnimationFrame(frame);
  }

  draw() {
    const { reel, film } = this;
    const place = Math.max(0, reel.pictures.findLastIndex(([at]) => at <= film));
    if (place !== this.shown) {
      const [, picture] = reel.pictures[place];
      const [nodes, flights] = [picture.nodes.map((/** @type {number} */ n) => reel.nodes[n]), picture.flights.map((/** @type {number} */ n) => reel.flights[n])];
      this.stage.set(/** @type {Picture} */ ({ ...picture, nodes, flights }));
      this.shown = place;
    }
    const [, text, more, subject] = reel.captions.findLast(([at]) => at <= film) ?? [0, "", "", null];
    this.say(text, more);
    this.stage.follow(subject?.label ?? "");
    this.showRows?.(JSON.stringify(reel.figures.findLast(([at]) => at <= film)?.[1] ?? null), subject?.index ?? 0);
    this.stage.draw(film / 1e6);
  }
}

/** @type {Opening | undefined} */
let opening;
/** Whether somebody could not wait for the engine. */
let wanted = false;

/** Plays the film in the first picture of the page, if that is there. */
export async function begin() {
  const [canvas, said, button] = ["#first canvas", "#first .caption p", "#first-crash"].map((what) => document.querySelector(what));
  if (!(canvas instanceof HTMLCanvasElement) || !said) return;
  button?.addEventListener("click", () => {
    wanted = true;
    button.textContent = "One moment…";
  });
  const answer = await fetch(new URL("opening.json", document.baseURI));
  const text = document.createElement("span");
  const more = document.createElement("i");
  said.replaceChildren(text, " ", more);
  opening = new Opening(canvas, await answer.json(), (one, other) => {
    if (text.textContent !== one) text.textContent = one;
    if (more.textContent !== other) more.textContent = other;
  });
  // The ring does not wait for the scripts of the rows.
  const [{ showRows }, rows] = [await import("./rows.js"), document.querySelector("#first .rows")];
  opening.showRows = (json, marked) => showRows(rows, json, marked);
  opening.draw();
}

/** Whether somebody has already pressed "Crash the leader". */
export const hurried = () => wanted;

/** Ends the film, and tells how far it was, in microseconds of the run; nothing, if none plays. */
export function reached() {
  if (!opening?.plays) return undefined;
  opening.plays = false;
  return Math.round(opening.stage.map.run(opening.film / 1e6));
}

/**
 * The stage in an element of the page: that of the film, which goes on there, or a new one.
 * @param {Element} scene
 * @param {boolean} first whether it may be that of the film
 * @param {((what: string) => void) | undefined} tell is told what the pointer does; see hands.js
 */
export function stageIn(scene, first, tell) {
  const stage = (first && opening?.stage) || new Stage(document.createElement("canvas"));
  scene.prepend(stage.canvas);
  stage.fit();
  if (tell) listen(stage, tell);
  return stage;
}

// The lessons and challenges, in their order, and what somebody has done of them: that is kept in this browser, and nowhere else.

/**
 * @typedef {{ title: string, text: string, scenario: string, from: number, until: number, asks: number | null, asked: number, shows: string, says: string | null }} Step times are milliseconds
 * @typedef {{ ask: string, options: [text: string, fact: string][], told: string }} Question
 * @typedef {{ what: string, scenario: string, violates: string | null, fact: string | null, shows: string }} Goal
 * @typedef {{ name: string, title: string, topic: string, about: string[], why: string, learnt: string, read: string[], steps: Step[], questions: Question[], goal: Goal | null }} Lesson
 * @typedef {{ name: string, title: string, bug: string, moves: number, hints: string[], rule: string, section: string, goal: Goal }} Challenge
 */

/** Where the whole page is one document, this finds its files. @type {{ file: (path: string) => Promise<Uint8Array<ArrayBuffer>> } | undefined} */
export const whole = Reflect.get(globalThis, "raftbox");

const answer = whole ? new Response(await whole.file("lessons.json")) : await fetch(new URL("lessons.json", document.baseURI));
/** @type {{ lessons: Lesson[], challenges: Challenge[] }} */
export const { lessons, challenges } = answer.ok ? await answer.json() : { lessons: [], challenges: [] };

/** A run that waits nowhere. */
export const FOREVER = 2 ** 32 - 1;

const PLACE = "raftbox lessons";

/**
 * An element with properties and children.
 * @param {string} tag
 * @param {Record<string, unknown>} props
 * @param {(Node | string)[]} children
 */
export function element(tag, props = {}, ...children) {
  const made = Object.assign(document.createElement(tag), props);
  made.append(...children);
  return made;
}

/** @typedef {{ step?: number, answered?: boolean, reached?: boolean }} Done how many steps, and whether all, or the goal */

/** @returns {Record<string, Done>} */
function kept() {
  try {
    return JSON.parse(localStorage.getItem(PLACE) ?? "{}") ?? {};
  } catch {
    return {};
  }
}

/**
 * What was done of a lesson or a challenge.
 * @param {string} name
 */
export const done = (name) => kept()[name] ?? {};

/**
 * Keeps what was done.
 * @param {string} name
 * @param {Done} what
 */
export function keep(name, what) {
  try {
    localStorage.setItem(PLACE, JSON.stringify({ ...kept(), [name]: { ...done(name), ...what } }));
  } catch {
    // Where nothing may be kept, nothing is.
  }
}

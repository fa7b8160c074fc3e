// The lessons and challenges, in their order, and what somebody has done of them: that is kept in this browser, and nowhere else.

import { framed } from "./lesson-frame.js";
import { localLinkNote } from "./local.js";

/**
 * These are the types of `host/src/assets/lesson_list.rs` and `host/teaching/src/lesson.rs`.
 * @typedef {{ what: string, scenario: string, violates: string | null, fact: string | null }} Goal
 * @typedef {{ name: string, title: string, topic: string, level: string, minutes: number | null, keywords: string[], why: string, learnt: string,
 *   read: string[], word: string | null, rule: { name: string, on: string, off: string } | null, scenarios: string[],
 *   goal: Goal | null, opens: number, exercise: boolean, lecture: boolean, own?: boolean, isFrame?: boolean }} Lesson
 * @typedef {{ name: string, title: string, bug: string, moves: number, hints: string[], rule: string, section: string, goal: Goal }} Challenge
 * @typedef {{ say: string, more?: string, tag?: string, scenario: string, at: number, diagram?: Element, figure?: import("./figure-layout.js").Figure, options?: string[],
 *   answers?: [question: number, option: number], isLast?: boolean }} Beat
 * @typedef {{ sides: Beat[][], fork: number | null, exercise: Required<Beat>[] }} Beats
 */

/** Where the whole page is one document, this finds its files. @type {{ file: (path: string) => Promise<Uint8Array<ArrayBuffer>> } | undefined} */
export const whole = Reflect.get(globalThis, "raftbox");

/** @param {string} path */
export const load = async (path) => (whole ? new Response(await whole.file(path)) : fetch(new URL(path, document.baseURI)));

const answer = await load("lessons.json");
/** @type {{ lessons: Lesson[], challenges: Challenge[], nodes: { title: string, address: string }[], withoutAnswers?: boolean }} */
const listed = answer.ok ? await answer.json() : { lessons: [], challenges: [], nodes: [] };
export const { challenges, nodes } = listed;
export const lessons = framed(listed.lessons);
/** Whether the site has the answers of exercises and the solutions of tasks. `raftbox site --no-answers` removes them. */
export const hasAnswers = !listed.withoutAnswers;

/** The name of the task with all six switches, which ends the lecture. */
export const SIX_RULES = "six-rules";

/**
 * Returns the lesson with a name, or else the one that shows the scenario with this name.
 * @param {string} name
 */
export const lessonOf = (name) => lessons.find((one) => one.name === name) ?? lessons.find((one) => one.scenarios.some((run) => run.split(":")[0] === name));

/**
 * Returns the address of a lesson's beat, or of the sandbox. A document with the whole page has both.
 * @param {"lesson" | "sandbox"} page
 * @param {string} fragment
 */
export const address = (page, fragment) => `${whole ? "" : `${page}.html`}#${fragment}`;

/**
 * Copies the address, which holds the run and all moves, and says so on a button.
 * @param {EventTarget | null} button
 */
export async function copy(button) {
  const told = await navigator.clipboard?.writeText(location.href).then(() => (localLinkNote() ? "Copied, but the link is local" : "Copied"), () => undefined);
  if (button instanceof HTMLElement) button.textContent = told ?? "Copy the address above";
}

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

/** @type {(text: string, onclick: (event: Event) => void, className?: string) => HTMLElement} */
export const button = (text, onclick, className = "act") => element("button", { type: "button", className, onclick }, text);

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

// The list of lessons and challenges, with the reader's progress: the lecture with its times, then the chapters. A search and a level narrow it.

import { SIX_RULES, address, challenges, done, element, lessons, nodes } from "./lessons.js";

/** @import { Challenge, Lesson } from "./lessons.js" */

/** The length of the lecture in minutes. The sandbox has the time that its lessons leave. */
const LECTURE = 90;

const search = /** @type {HTMLInputElement} */ (document.querySelector("#search"));
const level = /** @type {HTMLSelectElement} */ (document.querySelector("#level"));

/** "Pre-Vote" finds "prevote", and "Fig. 8" finds "figure 8". @param {string} text */
const searchable = (text) => text.toLowerCase().replace(/\bfig\b/, "figure").replace(/[^\p{L}\p{N}]/gu, "");

/** @param {Lesson} lesson */
function isWanted(lesson) {
  const texts = [lesson.title, lesson.topic, lesson.rule?.name ?? "", ...lesson.keywords, ...lesson.read, ...lesson.scenarios];
  return ["", lesson.level].includes(level.value) && texts.some((text) => searchable(text).includes(searchable(search.value)));
}

/** @type {(name: string, href: string, words: (Node | string)[], size: string) => HTMLElement} */
function item(name, href, words, size) {
  const { step, answered, reached } = done(name);
  const isDone = answered || reached;
  const row = element("a", { href }, element("i", isDone ? { role: "img", ariaLabel: "done" } : {}, isDone ? "✓" : ""), element("span", {}, ...words), element("small", {}, size));
  return element("li", { className: isDone ? "done" : step ? "begun" : "" }, row);
}

/** @type {(lesson: Lesson, size: string) => HTMLElement} */
function lessonItem({ name, title, rule, read, keywords }, size) {
  return item(name, address("lesson", `lesson=${name}`), [rule && rule.name !== title ? `${rule.name}: ${title}` : title, element("em", {}, (search.value ? [keywords.join(", "), ...read] : read).join(" · "))], size);
}

/** @param {number} minutes */
const clock = (minutes) => `${Math.floor(minutes / 60)}:${`${minutes % 60}`.padStart(2, "0")}`;

function lecture() {
  let minute = 0;
  const items = lessons.filter((lesson) => lesson.lecture).flatMap((lesson) => {
    const start = minute;
    minute += lesson.minutes ?? 0;
    return isWanted(lesson) ? [lessonItem(lesson, `${lesson.level} · ${clock(start)}–${clock(minute)}`)] : [];
  });
  const words = ["Break one rule", element("em", {}, "The sandbox with six switches: lose a write, and share the proof")];
  const end = item(SIX_RULES, address("sandbox", `lesson=${SIX_RULES}:task`), words, `${clock(minute)}–${clock(LECTURE)}`);
  return search.value || level.value || !items.length ? items : [...items, end];
}

/** @type {(topic: string, items: HTMLElement[]) => HTMLElement[]} */
const chapter = (topic, items) => (items.length ? [element("section", { className: "chapter" }, element("h2", {}, topic), element("ol", {}, ...items))] : []);

/** Returns the chapters with the site's own lessons, or with the built-in ones. @param {boolean} areOwn */
function chapters(areOwn) {
  const all = lessons.filter((lesson) => !lesson.lecture && Boolean(lesson.own) === areOwn && isWanted(lesson));
  const row = (/** @type {Lesson} */ lesson) => lessonItem(lesson, `${lesson.level}${lesson.minutes ? ` · ${lesson.minutes} min` : ""}`);
  return [...new Set(all.map(({ topic }) => topic))].flatMap((topic) => chapter(topic, all.filter((lesson) => lesson.topic === topic).map(row)));
}

function draw() {
  const path = lecture();
  document.querySelector("#own")?.replaceChildren(...chapters(true), ...chapter("Our nodes", nodes.map((node) => item(node.address, node.address, [node.title], "sandbox"))));
  document.querySelector("#lecture ol")?.replaceChildren(...path);
  document.querySelector("#lecture")?.toggleAttribute("hidden", !path.length);
  document.querySelector(".chapters")?.replaceChildren(...chapters(false));
  const found = lessons.filter(isWanted).length;
  document.querySelector("#found")?.replaceChildren(found === lessons.length ? "" : `${found || "None"} of ${lessons.length} lessons`);
}

/** Returns the link to the first lesson that is not done. */
function next() {
  const lesson = lessons.find((one) => !done(one.name).answered) ?? lessons[0];
  if (!lesson) return [];
  const isNew = lesson === lessons[0] && !done(lesson.name).step;
  const words = element("span", {}, element("small", {}, isNew ? "Start here" : "Go on with"), element("b", {}, lesson.title));
  return [element("a", { className: "next", href: address("lesson", `lesson=${lesson.name}`) }, words, element("span", { className: "act go" }, isNew ? "Start" : "Go on"))];
}

document.querySelector("#start")?.replaceChildren(...next());
for (const field of [search, level]) field.addEventListener("input", draw);
draw();
const game = (/** @type {Challenge} */ { name, title, moves }) => item(name, address("sandbox", `lesson=${name}`), [title], moves === 1 ? "1 move" : `${moves} moves`);
document.querySelector("#challenges ol")?.replaceChildren(...challenges.map(game));
if (location.hash === "#challenges") document.querySelector("#challenges")?.scrollIntoView();

// The two parts of the lecture that show no run: the problem, and the summary. `lesson-frame.html` has their pages.

/** @import { Beats, Lesson } from "./lessons.js" */

const FRAME = { topic: "The lecture", level: "beginner", learnt: "", word: null, rule: null, scenarios: [], goal: null, opens: 0, exercise: false, lecture: true, isFrame: true };

/** @type {Lesson} */
const PROBLEM = {
  ...FRAME,
  name: "problem",
  title: "The problem that Raft solves",
  minutes: 6,
  keywords: ["consensus", "replicated state machine", "majority", "roles", "terms"],
  why: "A bank on one server stops when that server crashes. Five servers can survive that, but only if they agree on each payment. That problem is called consensus.",
  read: ["Raft paper, 2 and 5.1"],
};

/** @type {Lesson} */
const SUMMARY = {
  ...FRAME,
  name: "summary",
  title: "Two calls and six rules",
  level: "intermediate",
  minutes: 8,
  keywords: ["RequestVote", "AppendEntries", "summary"],
  why: "Each rule that you broke is one line of the algorithm. These pages put the lines together, with the names that the paper and the lab use.",
  read: ["Raft paper, figures 2 and 3, 5.4.3 and 8"],
};

/** Returns a list of lessons with the frame around its lecture, if it has one. @param {Lesson[]} lessons */
export function framed(lessons) {
  const lecture = lessons.filter((lesson) => lesson.lecture);
  return lecture.length ? [PROBLEM, ...lecture, SUMMARY, ...lessons.filter((lesson) => !lesson.lecture)] : lessons;
}

/**
 * Returns the beats of one part. Each section has a sentence and a diagram. It can end with options, and the next section has their answer.
 * @param {string} html
 * @param {Lesson} lesson
 * @returns {Beats}
 */
export function frameBeats(html, { name }) {
  const sections = [...new DOMParser().parseFromString(html, "text/html").querySelectorAll(`#${name} > section`)];
  const optionsOf = (/** @type {number} */ place) => [...(sections[place]?.querySelectorAll("menu li") ?? [])];
  const beats = sections.map(({ children: [say, diagram] }, place) => {
    const right = optionsOf(place - 1).findIndex((option) => option.matches(".right"));
    const answers = right < 0 ? undefined : /** @type {[number, number]} */ ([place - 1, right]);
    const options = optionsOf(place).map((option) => option.textContent);
    return { say: say.textContent, diagram, options, answers, scenario: "", at: 0, isLast: place === sections.length - 1 };
  });
  return { sides: [beats], fork: null, exercise: [] };
}

// The task of a lesson, beside its run. The tasks of the six rules share one panel, in which a switch opens the run without that rule.

import { SIX_RULES, address, button, copy, element, hasAnswers, keep, lessons } from "./lessons.js";
import { aim, moves, play, reached, time, violated } from "./raftbox.js";

/** @import { Lesson } from "./lessons.js" */

/** How often the page is asked how far it is, in milliseconds. */
const LOOK = 200;
/** The scenario in which all six rules are on. */
const SOUND = "practice";

export class Task {
  /**
   * @param {string} name its name in the address
   * @param {Lesson | undefined} lesson nothing if all six rules are on
   */
  constructor(name, lesson) {
    this.name = name;
    this.lesson = lesson;
    this.drawn = "";
    /** Whether the solution is being opened, and whether it is the run that is shown. */
    [this.opens, this.isSolution] = [false, false];
    this.aside = element("aside", { id: "lesson", className: "task", ariaLabel: "Task", tabIndex: -1 });
    this.timer = setInterval(() => this.draw(), LOOK);
  }

  end() {
    aim("");
    clearInterval(this.timer);
    this.aside.remove();
  }

  /** @param {boolean} begins whether the run is to be shown from its start */
  begin(begins) {
    aim(this.lesson?.goal?.violates ?? "");
    if (begins) this.again();
    this.draw();
  }

  again() {
    this.isSolution = false;
    play(this.lesson?.goal?.scenario ?? SOUND, this.lesson?.opens ?? 0, Boolean(this.lesson?.opens));
  }

  /** A violation counts as soon as the reader has seen it. */
  get isReached() {
    const goal = this.lesson?.goal;
    if (!goal || !reached(goal.scenario, goal.violates ?? undefined, goal.fact ?? undefined)) return false;
    return !goal.violates || time() >= (violated(goal.scenario, goal.violates) ?? 0);
  }

  /** Returns the six switches. Only one rule is off at a time. */
  switches() {
    const rules = lessons.filter((one) => one.rule && one.lecture && one.goal).map((one) => {
      const isOn = one !== this.lesson;
      return element("a", { role: "switch", ariaChecked: `${isOn}`, href: `#lesson=${isOn ? one.name : SIX_RULES}:task` }, element("i"), one.rule?.name ?? "");
    });
    return element("div", { className: "switches", role: "group", ariaLabel: "Rules" }, ...rules);
  }

  draw() {
    const { lesson, isReached } = this;
    if (this.opens && moves() > 0) {
      [this.opens, this.isSolution] = [false, true];
      if (time() === 0) document.getElementById("play")?.click();
    }
    if (this.drawn === `${isReached}`) return;
    this.drawn = `${isReached}`;
    if (lesson && isReached && !this.isSolution) keep(lesson.name, { reached: true });
    const isRule = !lesson || Boolean(lesson.rule && lesson.lecture && lessons.length > 1);
    const solution = lesson && hasAnswers && element("a", { className: "act", href: `#lesson=${this.name}&run=lessons/${lesson.name}.run`, onclick: () => (this.opens = true) }, "Show one way");
    const back = lesson ? element("a", { href: address("lesson", `lesson=${lesson.name}&beat=1`) }, "Back to the lesson") : element("a", { href: "lessons.html" }, "All lessons");
    const status = isReached ? "✓ Done. The address of this page is your proof." : "Use the buttons below the logs, or click a server. Pause between moves.";
    this.aside.replaceChildren(
      element("p", { className: "where" }, back),
      element("h1", {}, isRule ? "Break one rule" : lesson?.title ?? ""),
      ...(isRule ? [this.switches()] : []),
      element("p", {}, lesson?.goal?.what ?? "All six rules are on. Try to lose a confirmed write. Then switch one rule off, and try again."),
      element("p", { className: isReached ? "right" : "faint", role: "status", id: "goal" }, status),
      element("div", { className: "acts" }, ...(isReached ? [button("Copy the proof", (event) => copy(event.target), "act go")] : []), button("Start again", () => this.again()), ...(solution ? [solution] : [])),
    );
  }
}

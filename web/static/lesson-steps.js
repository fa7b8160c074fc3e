// The steps of a lesson. Each plays a stretch of a run and waits. Where a question is asked the run first shows what it is about, and
// waits. After an answer it goes on, and only then the right one is marked.

import { fact, moves, play, reached, time } from "./raftbox.js";
import { Board } from "./board.js";
import { FOREVER, challenges, done, element, keep, lessons } from "./lessons.js";

/** @import { Lesson, Question, Step } from "./lessons.js" */

/** How often the page is asked how far it is, in milliseconds. */
const LOOK = 200;
/** After so many looks a move that reaches the goal would have done so. */
const PATIENCE = 20;

export class Steps {
  /** @param {Lesson} lesson */
  constructor(lesson) {
    this.lesson = lesson;
    this.name = lesson.name;
    this.step = 0;
    /** `watch` the run plays; `ask` it waits for an answer; `wait` it plays on to the answer; `told` it has been there. */
    this.phase = "watch";
    /** @type {number | undefined} */
    this.choice = undefined;
    this.tries = false;
    /** How often the goal was looked for since somebody last made a move. */
    this.looks = 0;
    this.made = 0;
    /** Whether the solution of the goal is being opened. */
    this.solves = false;
    this.aside = element("aside", { id: "lesson", ariaLabel: "Lesson", tabIndex: -1 });
    this.timer = setInterval(() => this.look(), LOOK);
    this.board = new Board(() => this.subject());
    this.keys = new AbortController();
    // Before the page takes the number for a node.
    addEventListener("keydown", (event) => this.press(event), { capture: true, signal: this.keys.signal });
  }

  /** The subject of the board. The closing sentence of a step is true only at its end, in a run that nobody has changed. */
  subject() {
    const { now, lesson } = this;
    if ((this.tries || (!now && moves() > 0)) && lesson.goal) return { shows: lesson.goal.shows, says: "", name: this.name };
    const step = now ?? lesson.steps.at(-1);
    if (!step) return undefined;
    const isAtEnd = this.phase === "told" && time() === step.until && moves() === 0 && this.isShown(step);
    return { shows: step.shows, says: (isAtEnd && step.says) || "", name: `${this.name}-${lesson.steps.indexOf(step) + 1}` };
  }

  /** Whether the run of a step is the one in the page. @param {Step} step */
  isShown(step) {
    return fact(step.scenario, "elections >= 0") !== undefined;
  }

  /** A presenter's clicker sends Page Down and Page Up. Forward, it shows the answer of a question, and then the next step. @param {boolean} forward */
  click(forward) {
    if (!forward) this.enter(Math.max(0, this.step - 1));
    else if (this.phase === "ask") this.answer(-1);
    else if (this.now && (this.phase === "told" || this.now.asks === null)) this.next();
  }

  /** Answers the question by the number of an option, or follows a clicker. @param {KeyboardEvent} event */
  press(event) {
    const isTyped = event.target instanceof HTMLInputElement || event.ctrlKey || event.metaKey || event.altKey;
    if (!isTyped && !this.tries && ["PageDown", "PageUp"].includes(event.key)) {
      event.preventDefault();
      event.stopPropagation();
      return this.click(event.key === "PageDown");
    }
    const option = isTyped ? null : this.aside.querySelector(`.option[data-n="${Number(event.key) || 0}"]:enabled`);
    if (!(option instanceof HTMLElement)) return;
    event.preventDefault();
    event.stopPropagation();
    option.click();
  }

  /** @returns {Step | undefined} */
  get now() {
    return this.lesson.steps[this.step];
  }

  end() {
    clearInterval(this.timer);
    this.board.end();
    this.keys.abort();
    this.aside.remove();
    document.body.classList.remove("trying", "asking");
  }

  /** @param {boolean} begins whether the run of the step is to be shown */
  begin(begins) {
    this.tries = false;
    const last = this.lesson.steps.length - 1;
    if (begins) this.enter(Math.min(done(this.name).step ?? 0, last));
    // A changed run, such as the solution of the goal, belongs to the end of the lesson.
    else if (!this.now && (this.solves || moves() > 0)) this.draw();
    else {
      // A copied address names a run and a time: the step that belongs there.
      const scenario = new URLSearchParams(location.hash.slice(1)).get("scenario");
      const at = Number(new URLSearchParams(location.hash.slice(1)).get("at") ?? 0) * 1000;
      const place = this.lesson.steps.findLastIndex((step) => step.scenario === scenario && step.from <= at);
      this.step = Math.max(0, place);
      this.draw();
    }
  }

  /**
   * Shows a step, and plays its stretch of the run unless it asks something first.
   * @param {number} step
   */
  enter(step) {
    Object.assign(this, { step, phase: "watch", choice: undefined, tries: false });
    document.body.classList.remove("trying");
    const now = this.now;
    if (now) play(now.scenario, now.from, now.asks === null ? now.until : now.asked);
    this.draw();
    this.aside.scrollTop = 0;
  }

  /** @param {number} choice */
  answer(choice) {
    const now = this.now;
    if (!now || this.phase !== "ask") return;
    Object.assign(this, { choice, phase: "wait" });
    play(now.scenario, now.asked, now.until);
    this.draw();
  }

  /** Whether the run has come to where the step ends, or what was to be done by hand is done. */
  look() {
    const { now, lesson } = this;
    if (this.solves && moves() > 0) {
      this.solves = false;
      if (time() === 0) document.getElementById("play")?.click();
    }
    if (this.tries && lesson.goal) {
      const { scenario, violates, fact: so } = lesson.goal;
      if (!done(this.name).reached && reached(scenario, violates ?? undefined, so ?? undefined)) {
        keep(this.name, { reached: true });
        this.draw();
      } else if (moves() !== this.made) {
        Object.assign(this, { made: moves(), looks: 0 });
      } else if (this.made > 0 && ++this.looks === PATIENCE) this.draw();
      return;
    }
    const asks = now?.asks ?? null;
    if (asks !== null && this.phase === "watch" && now && time() >= now.asked) {
      this.phase = "ask";
      this.draw();
      this.aside.querySelector(".asked")?.scrollIntoView({ block: "nearest" });
    }
    if (!now || ["told", "ask"].includes(this.phase) || time() < now.until) return;
    // The end of the run is known a little later.
    if (asks !== null && this.right(now) === undefined) return;
    this.phase = "told";
    const all = this.step === lesson.steps.length - 1;
    keep(this.name, { step: this.step + 1, ...(all && { answered: true }) });
    this.draw();
    this.aside.querySelector(asks === null ? ".end-of-step" : ".asked")?.scrollIntoView({ block: asks === null ? "nearest" : "start" });
  }

  /**
   * Which of the options is right, as the run says; nothing while that is not known.
   * @param {Step} step
   */
  right(step) {
    const options = this.question(step)?.options ?? [];
    const place = options.findIndex(([, so]) => fact(step.scenario, so));
    return place < 0 ? undefined : place;
  }

  /**
   * @param {Step} step
   * @returns {Question | undefined}
   */
  question(step) {
    return step.asks === null ? undefined : this.lesson.questions[step.asks];
  }

  draw() {
    const { lesson } = this;
    const place = lessons.indexOf(lesson);
    document.body.classList.toggle("asking", ["watch", "ask"].includes(this.phase) && (this.now?.asks ?? null) !== null);
    const items = lesson.steps.map((step, index) => {
      if (index < this.step || this.step === lesson.steps.length) return element("li", { className: "done" }, element("button", { type: "button", className: "replay", title: "Watch it again", onclick: () => this.enter(index) }, step.title));
      if (index > this.step) return element("li", { className: "later" });
      return element("li", { className: "now" }, ...this.drawStep(step));
    });
    items.forEach((item, index) => (item.dataset.n = `${index + 1}`));
    const over = this.step === lesson.steps.length;
    this.aside.className = over ? "over" : `is-${this.phase}`;
    this.aside.replaceChildren(
      element("p", { className: "where" }, ...(lessons.length > 1 ? [element("a", { href: "lessons.html" }, "All lessons"), ` · ${place + 1} of ${lessons.length}`] : [lesson.topic])),
      element("h1", {}, lesson.title),
      ...(this.step === 0 || over ? [element("p", { className: "why-so" }, lesson.why)] : []),
      element("ol", { className: "steps" }, ...items),
      ...(over ? this.drawEnd(place) : []),
    );
  }

  /** @param {Step} step */
  drawStep(step) {
    const question = this.question(step);
    const isLast = this.step === this.lesson.steps.length - 1;
    const next = element("div", { className: "acts end-of-step" },
      element("button", { type: "button", className: "act go", id: "next-step", onclick: () => this.next() }, isLast ? "Finish" : "Next"),
      element("button", { type: "button", className: "act", onclick: () => this.enter(this.step) }, "Again"));
    const parts = [element("h2", {}, step.title), element("p", {}, step.text)];
    if (!question) return [...parts, next];
    if (this.phase === "watch") return parts;
    const isTold = this.phase === "told";
    const right = isTold ? this.right(step) : undefined;
    const options = question.options.map(([text], index) => {
      const chosen = index === this.choice;
      const mark = isTold ? (index === right ? "right" : chosen ? "wrong" : "rest") : chosen ? "chosen" : "";
      const option = element("button", { type: "button", className: `option ${mark}`, disabled: this.phase !== "ask", onclick: () => this.answer(index) }, text);
      option.dataset.n = `${index + 1}`;
      return option;
    });
    const verdict = element("p", { className: "verdict", role: "status", id: "verdict" });
    if (isTold) verdict.append(element("b", {}, this.choice === -1 ? "" : this.choice === right ? "Correct. " : "Not quite. "), question.told);
    else if (this.phase === "wait") verdict.append("Let’s see…");
    return [...parts, element("p", { className: "asked" }, question.ask), element("div", { className: "options" }, ...options), verdict, ...(isTold ? [next] : [])];
  }

  next() {
    if (this.step + 1 < this.lesson.steps.length) return this.enter(this.step + 1);
    keep(this.name, { step: 0, answered: true });
    this.step = this.lesson.steps.length;
    this.draw();
    this.aside.querySelector(".end")?.scrollIntoView({ block: "nearest" });
  }

  /** @param {number} place */
  drawEnd(place) {
    const { lesson } = this;
    const next = lessons[place + 1];
    const onward = next ? element("a", { className: "act go", href: `#lesson=${next.name}` }, `Next: ${next.title}`) : element("a", { className: "act go", href: "lessons.html#challenges" }, "Now break it");
    const end = element("div", { className: "end" }, element("h2", {}, lesson.learnt ? "Remember" : "The end"), element("p", {}, lesson.learnt), element("p", { className: "faint" }, lesson.read.length ? `Read more: ${lesson.read.join("; ")}.` : ""), element("div", { className: "acts" }, ...(next || challenges.length ? [onward] : [])));
    return lesson.goal ? [end, this.drawGoal(lesson.goal)] : [end];
  }

  /** @param {import("./lessons.js").Goal} goal */
  drawGoal(goal) {
    const tries = () => {
      this.tries = true;
      document.body.classList.add("trying");
      play(goal.scenario, 0, FOREVER);
      this.draw();
    };
    const isReached = done(this.name).reached;
    const hint = this.looks >= PATIENCE ? "Not yet. Start again, and act at another moment." : "Use the buttons below the cluster, or click a node.";
    return element("div", { className: "end" },
      element("h2", {}, "Now you"), element("p", {}, goal.what),
      element("p", { className: isReached ? "right" : "faint", role: "status", id: "goal" }, isReached ? "✓ Done." : this.tries ? hint : ""),
      element("div", { className: "acts" },
        element("button", { type: "button", className: "act", onclick: tries }, this.tries ? "Start again" : "Try it"),
        element("a", { className: "act", href: `#lesson=${this.name}&run=lessons/${this.name}.run`, onclick: () => (this.solves = true) }, "Show one way")));
  }
}

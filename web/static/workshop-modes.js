// The ways into the workshop. Each mode has its own script, a stage that judges it, and a guide above the editor.

import { button, byId, make } from "./elements.js";
import { apply_invitation, invitations } from "./worker.js";
import { paragraphs, redraw, withCode } from "./workshop-parts.js";
import { ownWork, tabWork } from "./workshop-store.js";

/** @import { Editor } from "./workshop-editor.js" */
/** @import { Catalog, Invitation, Stage } from "./workshop-types.js" */

/**
 * @typedef {object} Mode
 * @property {"break" | "write" | "shared"} name
 * @property {Stage} stage
 * @property {string} original its script before any edit
 * @property {typeof ownWork} store has the edited script under `key`
 * @property {string} key
 * @property {() => void} enter draws the guide
 * @property {() => void} [followEdit]
 * @property {(script: string, hasPassed: boolean) => Node[]} finish takes a verdict, and returns the text that follows a pass
 */

/** @param {string} lesson */
const lessonLink = (lesson) => make("a", { href: `lesson.html#lesson=${lesson}`, target: "_blank" }, "Open the lesson");
/** @param {(Node | string)[]} children */
const actions = (...children) => make("p", { className: "actions" }, ...children);
/** @param {string} script @returns {Invitation[]} */
const invitationsIn = (script) => JSON.parse(invitations(script));

/**
 * Draws the numbered buttons of the stages or the invitations.
 * @param {{ title: string, isNamed?: boolean, isDone: boolean, isCurrent: boolean, choose(): void }[]} steps a named button shows its title
 */
function drawSteps(steps) {
  const buttons = steps.map(({ title, isNamed, isDone, isCurrent, choose }, index) => {
    const step = button(`step-${index + 1}`, `${index + 1}`, isDone ? "done" : "", choose);
    if (isNamed) step.append(make("span", {}, ` ${title}`));
    return Object.assign(step, { title, ariaLabel: `${index + 1}. ${title}${isDone ? " (done)" : ""}`, ariaCurrent: isCurrent ? "step" : null });
  });
  redraw(byId("steps"), ...buttons);
}

/** The complete Raft, with invitations to change one line. @implements {Mode} */
export class BreakIt {
  name = /** @type {const} */ ("break");
  store = ownWork;
  key = "script break";
  /** The script of the last verdict. */
  #judged = "";

  /** @param {Catalog} catalog @param {string} raft @param {Editor} editor @param {() => void} run */
  constructor(catalog, raft, editor, run) {
    this.stage = catalog.breakIt;
    this.original = raft;
    this.editor = editor;
    this.run = run;
    this.all = invitationsIn(raft);
    this.chosen = this.all.find(({ id }) => id === ownWork.get("invitation")) ?? this.all[0];
  }

  enter() {
    this.followEdit();
    this.editor.reveal(this.#offered()?.line ?? 0);
  }

  followEdit() {
    const offered = this.#offered();
    drawSteps(this.all.map((invitation) => ({
      title: invitation.question,
      isDone: ownWork.get(`answered ${invitation.id}`) !== null,
      isCurrent: invitation === this.chosen,
      choose: () => this.#choose(invitation),
    })));
    byId("title").replaceChildren(...withCode((offered ?? this.chosen).question));
    this.editor.mark("invited", offered ? [offered.line] : []);
    redraw(byId("task"), ...this.#guide(offered));
  }

  /** @param {string} script @param {boolean} hasPassed */
  finish(script, hasPassed) {
    this.#judged = script;
    if (!hasPassed && this.#isTried()) ownWork.set(`answered ${this.chosen.id}`, "");
    this.followEdit();
    return paragraphs(script === this.original ? "This is the complete Raft. Now change a line." : "These runs show no harm from your change. That doesn't prove that it is safe.");
  }

  /** @param {Invitation | undefined} offered */
  #guide(offered) {
    const next = this.all[(this.all.indexOf(this.chosen) + 1) % this.all.length];
    const goOn = button("next", "Next question", "quiet framed", () => this.#choose(next));
    if (!offered) {
      const answer = make("details", {}, make("summary", {}, "Show the answer"), ...paragraphs(this.chosen.answer));
      return [...paragraphs("You have changed this line. “Run” tests your version, and “Start over” restores the script."), answer, actions(goOn)];
    }
    if (!this.#isTried()) {
      const edit = make("code", {}, offered.edited_line.trim() || "(an empty line)");
      return [...paragraphs(this.stage.intro), actions(button("try", "Try this line", "quiet framed", () => this.#try()), edit)];
    }

    const text = this.#judged === this.editor.text ? offered.answer : `Line ${offered.line} is changed. The answer appears after the run.`;
    const restore = button("restore", "Restore the line", "quiet framed", () => this.editor.replace(this.#untried()));
    return [...paragraphs(text), actions(goOn, restore, lessonLink(offered.lesson))];
  }

  /** Returns the script without the invitation's edit, unless the visitor has edited it since. */
  #untried() {
    const before = ownWork.get("before invitation") ?? this.original;
    return apply_invitation(before, this.chosen.id) === this.editor.text ? before : this.editor.text;
  }

  #isTried() {
    return this.#untried() !== this.editor.text;
  }

  /** Returns the chosen invitation with its line in the editor, if that line still exists. */
  #offered() {
    return invitationsIn(this.#untried()).find(({ id }) => id === this.chosen.id);
  }

  /** Takes back the last invitation's edit, whose failure would hide the next one. @param {Invitation} invitation */
  #choose(invitation) {
    this.editor.replace(this.#untried());
    this.chosen = invitation;
    ownWork.set("invitation", invitation.id);
    this.enter();
  }

  #try() {
    const { text } = this.editor;
    ownWork.set("before invitation", text);
    this.editor.replace(apply_invitation(text, this.chosen.id) ?? text);
    this.run();
  }
}

/** One stage on the way from the skeleton to a whole Raft. All stages share the script. @implements {Mode} */
export class WriteIt {
  name = /** @type {const} */ ("write");
  store = ownWork;
  key = "script write";

  /** @param {Catalog} catalog @param {Stage} stage @param {Editor} editor */
  constructor({ stages, skeleton }, stage, editor) {
    this.stages = stages;
    this.stage = stage;
    this.original = skeleton;
    this.editor = editor;
    /** A new hint redraws the task. These elements stay, so that open groups stay open. */
    this.rules = this.#makeRules();
  }

  enter() {
    const number = this.stages.indexOf(this.stage) + 1;
    ownWork.set("stage", this.stage.id);
    byId("title").textContent = `Stage ${number}: ${this.stage.title}`;
    this.#drawSteps();
    this.#drawTask();
    byId("task").scrollTop = 0;

    // The skeleton has such a comment in each place where the stage needs code.
    const places = this.editor.linesWith(`// Stage ${number}:`);
    this.editor.mark("invited", places);
    if (places.length) this.editor.openAt(places[0]);
  }

  /** @param {string} _ @param {boolean} hasPassed */
  finish(_, hasPassed) {
    ownWork.set(`passed ${this.stage.id}`, `${hasPassed}`);
    this.#drawSteps();

    const next = this.stages[this.stages.indexOf(this.stage) + 1] ?? this.stages.find((stage) => !this.#hasPassed(stage));
    if (!next) return paragraphs("You have written Raft. For longer searches, save the script and run `raftbox hunt deep --guest raft.js`.");
    return [actions(make("a", { id: "next", className: "quiet main", href: `#write=${next.id}` }, `Next stage: ${next.title}`))];
  }

  /** @param {Stage} stage */
  #hasPassed(stage) {
    return ownWork.get(`passed ${stage.id}`) === "true";
  }

  #drawSteps() {
    drawSteps(this.stages.map((stage) => ({
      title: stage.title,
      isNamed: true,
      isDone: this.#hasPassed(stage),
      isCurrent: stage === this.stage,
      choose: () => location.assign(`#write=${stage.id}`),
    })));
  }

  /** Returns the list of rules. If it has groups, only the first is open, so that a beginner knows where to start. */
  #makeRules() {
    const { rules, groups } = this.stage;
    const makeList = (/** @type {string[]} */ some) => make("ul", { className: "rules" }, ...some.map((rule) => make("li", {}, ...withCode(rule))));
    if (!groups.length) return [makeList(rules)];

    return groups.map((group, index) => {
      const nextRule = groups[index + 1]?.first_rule ?? rules.length + 1;
      const summary = make("summary", {}, make("b", {}, group.title), " · ", make("code", {}, group.function));
      const details = make("details", { className: "group", open: index === 0 }, summary, makeList(rules.slice(group.first_rule - 1, nextRule - 1)));
      summary.addEventListener("click", () => {
        // The click comes before the group opens.
        const [line] = this.editor.linesWith(`function ${group.function}(`);
        if (line && !details.open) this.editor.openAt(line + 1);
      });
      return details;
    });
  }

  #drawTask() {
    const { id, intro, hints, lesson } = this.stage;
    const shown = hints.slice(0, Number(ownWork.get(`hints ${id}`)));
    const more = button("hint", `Show hint ${shown.length + 1} of ${hints.length}`, "quiet framed", () => {
      ownWork.set(`hints ${id}`, `${shown.length + 1}`);
      this.#drawTask();
      byId("task").scrollTop = byId("task").scrollHeight;
    });
    const list = make("ol", { className: "hints" }, ...shown.map((hint) => make("li", {}, ...paragraphs(hint))));
    redraw(byId("task"), ...paragraphs(intro), ...this.rules, list, actions(shown.length < hints.length ? more : "", lessonLink(lesson)));
  }
}

/** The script of a link, or of a file from the sandbox. It never touches the visitor's own work. @implements {Mode} */
export class Shared {
  name = /** @type {const} */ ("shared");
  store = tabWork;

  /** @param {Stage} stage @param {string} script */
  constructor(stage, script) {
    this.stage = stage;
    this.original = script;
    this.key = `edit of ${script}`;
  }

  enter() {
    drawSteps([]);
    byId("title").textContent = "A shared script";
    const text = `“Run” tests it with the runs of “${this.stage.title}”. Your own work is unchanged. Edits here last until you close this tab, so press “Save” to keep them.`;
    redraw(byId("task"), ...paragraphs(text));
  }

  finish() {
    return [];
  }
}

// The result below the editor, with the progress of a search, and the marks of a failure in the code.

import { button, byId, make } from "./elements.js";
import { ENTRY, redraw, withCode } from "./workshop-parts.js";

/** @import { Editor } from "./workshop-editor.js" */
/** @import { Finding } from "./workshop-types.js" */

export class Result {
  /** The script that the result is about. @type {string | undefined} */
  #script;
  /** The wrong line, and then its callers. @type {number[]} */
  #lines = [];
  /** A missing step has no wrong line. Its first line only shows the place. */
  #isStepMissing = false;

  /** @param {Editor} editor */
  constructor(editor) {
    this.editor = editor;
  }

  /**
   * @param {"idle" | "running" | "stopped" | "passed" | "failed" | "undecided"} state
   * @param {string | undefined} script
   * @param {string} title
   * @param {(Node | string)[]} details
   */
  show(state, script, title, ...details) {
    this.#script = script;
    this.#lines = [];
    this.#markLines();
    byId("result").dataset.state = state;
    redraw(byId("verdict"), make("h2", {}, title), ...details);
    this.showProgress("");
    this.followEdit();
  }

  /** @param {string} script @param {Finding} finding */
  showFinding(script, { property, sentence, rule, stack, duty, function: place }) {
    const lead = place ? "The marked line itself can be correct. Look near " : "In ";
    const calls = stack.flatMap((call, index) => {
      const link = button(`call-${index}`, `${call.function}, line ${call.line}`, "link", () => this.editor.goTo(call.line));
      return [index ? " ← " : lead, link];
    });
    const isError = property === "guest-trap";
    let title = isError ? "The script has an error." : "This run fails.";
    if (stack.length) title = isError ? `The script fails in line ${stack[0].line}.` : `The run goes wrong at line ${stack[0].line}.`;
    if (place) title = `A step is missing in ${place}.`;

    // The message of an error is the script's own text.
    const summary = isError ? sentence : (duty?.text ?? sentence).replace(ENTRY, "$& (index $1, term $2)");
    const reasons = [make("p", { className: "sentence" }, ...withCode(summary))];
    if (!isError) reasons.push(make("p", {}, make("b", {}, "Rule: "), ...withCode(`${rule}.`)));
    if (duty && duty.text !== sentence) reasons.push(make("p", { className: "sentence faint" }, ...withCode(sentence)));
    // The name of a rule of Raft leads to the manual. These two names would tell a student nothing.
    const check = isError || property === "expectation" ? "" : property;
    this.show("failed", script, title, ...reasons, make("p", { className: "faint" }, ...calls, calls.length && check ? " · " : "", check));

    this.#lines = stack.map(({ line }) => line);
    this.#isStepMissing = Boolean(place);
    this.followEdit();
  }

  /** @param {string} script @param {string} reason */
  showUndecided(script, reason) {
    this.show("undecided", script, "This run has no verdict.", make("p", {}, ...withCode(`${reason}.`)));
  }

  get hasVerdict() {
    return ["passed", "failed", "undecided"].includes(byId("result").dataset.state ?? "");
  }

  revealWrongLine() {
    if (this.#script === this.editor.text) this.editor.reveal(this.#lines[0]);
  }

  /** @param {Node | string} text @param {number} [fraction] from 0 to 1, if it is known */
  showProgress(text, fraction) {
    byId("activity").replaceChildren(text);
    byId("progress").hidden = fraction === undefined;
    byId("progress").setAttribute("value", `${fraction ?? 0}`);
  }

  /** Says whether the result is still about the text in the editor. Only then do its line numbers apply. */
  followEdit() {
    const isCurrent = this.#script === undefined || this.#script === this.editor.text;
    byId("stale").hidden = isCurrent;
    if (isCurrent) this.#markLines();
  }

  #markLines() {
    const wrongLines = this.#isStepMissing ? [] : this.#lines;
    this.editor.mark("wrong", wrongLines.slice(0, 1));
    this.editor.mark("caller", wrongLines.slice(1));
    this.editor.mark("near", this.#isStepMissing ? this.#lines.slice(0, 1) : []);
  }
}

// Draws one moment of a run with the views of the sandbox: the ring, the rows of the logs, and the picture of a failure.

import { byId, make } from "./elements.js";
import { FigureView } from "./figure.js";
import { fit } from "./figure-failure-picture.js";
import { EMPTY } from "./picture.js";
import { showRows } from "./rows.js";
import { Stage } from "./stage.js";
import { Account } from "./worker.js";
import { ENTRY, selectTab } from "./workshop-parts.js";

/** @import { Figure, Row } from "./figure-layout.js" */
/** @import { Beat, Frame, Run } from "./workshop-types.js" */

/** A narrower picture of a failure is never scaled down. */
const PHONE_WIDTH = 560;

/**
 * Returns the row of a server that gets a message although its links are cut. A run can deliver an earlier message in spite of a split.
 * @param {Figure} figure
 */
function findCutOffReceiver({ rows, arrows }) {
  const receivers = arrows.filter(({ lost }) => !lost).map(({ to }) => to);
  return rows.find(({ ids, details }) => receivers.includes(ids[0]) && details.some(saysCutOff));
}

/** @param {Row["details"][number]} detail */
const saysCutOff = (detail) => detail.is.some(({ fault }) => fault === "cut off");

/** Removes the label "cut off" from the tip of an arrow, which it would contradict. The caption explains the split. @param {Figure} figure */
function withoutCutOffLabel(figure) {
  const receiver = findCutOffReceiver(figure);
  const rows = figure.rows.map((row) => (row === receiver ? { ...row, details: row.details.filter((detail) => !saysCutOff(detail)) } : row));
  return { ...figure, rows };
}

export class Views {
  stage = new Stage(/** @type {HTMLCanvasElement} */ (byId("ring")));
  /** The steps of the failure's picture. @type {Beat[]} */
  beats = [];
  /** @type {Beat | undefined} */
  #beat;
  /** @type {Account | undefined} */
  #account;
  #evidence = new FigureView();

  /** @param {(event: number) => void} seek */
  constructor(seek) {
    this.seek = seek;
    byId("evidence").append(this.#evidence.svg);
    new ResizeObserver(() => this.#drawFailure()).observe(byId("failure"), { box: "border-box" });
    new ResizeObserver(() => this.#drawBeat()).observe(byId("logs"));
  }

  /** Clears the views for another run. Its failure needs no replay, and appears at once. @param {Run} [run] */
  reset(run) {
    this.#account?.free();
    this.#account = run?.finding?.account ? new Account(run.finding.account) : undefined;
    this.beats = [];
    this.#beat = undefined;

    this.stage.set(EMPTY);
    this.stage.draw(0);
    showRows(byId("rows"), "null", 0);
    byId("notation").hidden = true;
    byId("caption").replaceChildren(run ? make("p", {}, "Preparing the replay, so that you can step through this run…") : "");
    byId("about").textContent = byId("about").title = run ? `Seed ${run.seed}: ${run.about}` : "";
    byId("tab-failure").hidden = !this.#account;
    if (run?.finding) selectTab(this.#account ? "failure" : "cluster");
    else if (!byId("failure").hidden) selectTab("cluster");
    this.#drawFailure();
  }

  /**
   * Draws a frame, except for the movement on the ring. Returns the source lines of its step.
   * @param {Frame} frame
   * @param {boolean} isPlaying
   * @param {number} [event] chooses among several beats in this step
   */
  show(frame, isPlaying, event) {
    const beats = isPlaying ? [] : this.beats.filter((beat) => beat.event >= frame.start && beat.event < frame.end);
    this.#beat = beats.find((beat) => beat.event === event) ?? beats.find(({ mark }) => mark === "!") ?? beats[0];

    this.stage.pause(!isPlaying);
    this.stage.set(frame.picture);
    byId("details").style.setProperty("--servers", `${frame.picture.nodes.length}`);
    showRows(byId("rows"), JSON.stringify(frame.figure), 0);
    this.#drawBeat();
    byId("caption").ariaLive = isPlaying ? "off" : "polite";
    byId("caption").replaceChildren(...(isPlaying ? [make("b", {}, frame.caption ?? ""), make("p", {}, "Pause, and step through the run to see what each line does.")] : this.#describe(frame)));

    if (isPlaying) return [];
    return this.#beat?.source?.flatMap(({ stack }) => stack[0]?.line ?? []) ?? frame.step.lines;
  }

  /** @param {Frame} frame */
  #describe({ step }) {
    if (this.#beat) {
      const isWrong = this.#beat.mark === "!";
      const label = `${this.beats.indexOf(this.#beat) + 1}${isWrong ? " · Wrong step" : ""}`;
      const note = findCutOffReceiver(this.#beat.figure) ? make("p", {}, "The network is split, but this run lets one delayed message through.") : "";
      return [make("span", { className: isWrong ? "tag wrong" : "tag" }, label), " ", make("b", {}, this.#beat.text), note];
    }
    const effects = step.omittedEffects ? [...step.effects, `and ${step.omittedEffects} more`] : step.effects;
    return [make("b", {}, step.cause ?? ""), make("p", {}, effects.join(" · "))];
  }

  #drawFailure() {
    const panel = byId("failure");
    if (!this.#account) panel.replaceChildren();
    else if (panel.clientWidth) fit(panel, this.#account, panel.clientWidth, panel.clientHeight, panel.clientWidth < PHONE_WIDTH);

    const entry = ENTRY.exec([...panel.querySelectorAll("text")].map((text) => text.textContent).join(" "));
    if (entry) {
      const [short, index, term] = entry;
      byId("notation").textContent = index === "0" ? `${short} means index 0 and term 0: the log is empty.` : `${short} is the log entry with index ${index} and term ${term}.`;
      byId("notation").hidden = false;
    }

    for (const [index, step] of panel.querySelectorAll("[data-step]").entries()) {
      const go = () => this.beats[index] && this.seek(this.beats[index].event);
      Object.assign(step, { role: "button", tabIndex: 0, onclick: go, onfocus: go });
    }
    this.#drawBeat();
  }

  /** Marks the current step in the picture. Its figure has the evidence, and replaces the plain rows. */
  #drawBeat() {
    const beat = this.#beat;
    const panel = byId("failure");
    for (const [index, step] of panel.querySelectorAll("[data-step]").entries()) {
      step.ariaCurrent = beat && beat === this.beats[index] ? "step" : null;
      if (step.ariaCurrent) panel.scrollTop += Math.max(0, step.getBoundingClientRect().bottom + 8 - panel.getBoundingClientRect().bottom);
    }

    byId("evidence").hidden = !beat;
    if (!beat) return;

    // The layout comes from all figures, and finds the shown one among them by identity.
    const figures = this.beats.map(({ figure }) => withoutCutOffLabel(figure));
    this.#evidence.show(figures[this.beats.indexOf(beat)], figures, 11.5);
  }
}

// Plays a run that a worker replays: the time, its controls, and the requests for the moment on the screen.
//
// At most one request for a frame and one for the servers are under way. So a slow script builds up no queue.

import { byId, seconds } from "./elements.js";
import { Pace } from "./picture.js";
import { reportError } from "./workshop-parts.js";
import { ServerPanels } from "./workshop-servers.js";
import { Views } from "./workshop-views.js";

/** @import { Client, Frame, Guest, Run, Timeline } from "./workshop-types.js" */

/** "Play" starts from the beginning if fewer seconds are left, as they often are at a failure. */
const REST_MIN = 1;
/** While a run plays, variables change no faster than people can read. */
const SERVERS_EVERY_MS = 250;

const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");

/** Returns a function that starts a task. Calls during the task repeat it once afterwards. @param {() => Promise<void>} task */
function coalesced(task) {
  let isRunning = false;
  let isWanted = false;
  return async () => {
    isWanted = true;
    if (isRunning) return;
    isRunning = true;
    while (isWanted) {
      isWanted = false;
      await task().catch(reportError);
    }
    isRunning = false;
  };
}

export class Player {
  /** The run on the screen, with the parts that the worker has sent so far. @type {{ guest: Guest, run: Run, timeline?: Timeline, frame?: Frame } | undefined} */
  shown;
  /** Whether the visitor has moved through this run. */
  isTouched = false;
  isRecording = false;

  #isPlaying = false;
  #animation = 0;
  /** The position, in seconds on the screen. */
  #time = 0;
  /** The exact position after a step, because many events can have the same time. @type {number | undefined} */
  #event;
  /** The end of the frame whose variables are shown. */
  #inspected = -1;
  #views = new Views((event) => this.seek(event));
  #servers = new ServerPanels((event) => this.seek(event));
  #slider = /** @type {HTMLInputElement} */ (byId("scrub"));

  /**
   * @param {Client} worker
   * @param {(lines: number[]) => void} onLines gets the source lines of the step on the screen
   * @param {() => void} onRecording is called when a recording starts or ends
   */
  constructor(worker, onLines, onRecording) {
    this.worker = worker;
    this.onLines = onLines;
    this.onRecording = onRecording;

    byId("play").addEventListener("click", () => this.#toggle());
    byId("step-back").addEventListener("click", () => this.#step(-1));
    byId("step-on").addEventListener("click", () => this.#step(1));
    byId("to-failure").addEventListener("click", () => this.seek(this.#failureEvent() ?? 0));
    byId("details").addEventListener("click", () => this.#requestServers());
    this.#slider.addEventListener("input", () => {
      this.#time = (this.#slider.valueAsNumber / Number(this.#slider.max)) * this.#length;
      this.seek(undefined);
    });
    this.#slider.addEventListener("keydown", (event) => {
      if (event.key === "ArrowLeft") this.#step(-1);
      else if (event.key === "ArrowRight") this.#step(1);
      else if (event.key === " ") this.#toggle();
      else return;
      event.preventDefault();
    });
  }

  /** Removes the run from the screen. */
  close() {
    this.worker.abandon();
    this.shown = undefined;
    this.isTouched = false;
    this.#inspected = -1;
    this.#time = 0;
    this.#setPlaying(false);
    this.stopRecording();
    this.#views.reset();
    this.#servers.show([]);
    this.#drawTime();
    this.onLines([]);
    byId("details").ariaBusy = "false";
    byId("time").inert = true;
    byId("to-failure").hidden = true;
  }

  /**
   * Shows a run at an event, or at its failure, or else plays it. Returns its digest, if it is recorded to its end.
   * @param {Guest} guest
   * @param {Run} run
   * @param {number} [cursor]
   */
  async open(guest, run, cursor) {
    this.close();
    this.shown = { guest, run };
    const shown = this.shown;
    this.#views.reset(run);
    this.isRecording = true;
    this.onRecording();

    try {
      await this.worker.call("load", guest);
      await this.worker.call("open", run.file);
      let events = await this.#recordBeyond(Math.max(cursor ?? 0, run.finding?.event ?? 0));
      if (run.finding?.account && events >= run.finding.event) this.#views.beats = await this.worker.call("beats", run.finding.account);

      this.#event = cursor ?? this.#failureEvent();
      this.#setPlaying(this.#event === undefined && !reducedMotion.matches);
      byId("time").inert = false;
      byId("to-failure").hidden = !run.finding;

      // A timeline costs a pass over the whole recording, so the next one has twice the length.
      while (this.isRecording) events = await this.#recordBeyond(2 * events);
      return shown.timeline?.digest;
    } finally {
      if (this.shown === shown) this.stopRecording();
    }
  }

  /** Simulates no further. The recorded part of the run stays. */
  stopRecording() {
    this.isRecording = false;
    this.onRecording();
  }

  pause() {
    if (this.#isPlaying) this.#setPlaying(false);
  }

  /** Pauses after the step that has an event, or else at the current time. @param {number | undefined} event */
  seek(event) {
    this.isTouched = true;
    this.#event = event;
    this.#setPlaying(false);
  }

  get #length() {
    return (this.shown?.timeline?.film.at(-1) ?? 0) / 1e6;
  }

  #failureEvent() {
    const finding = this.shown?.run.finding;
    return this.#views.beats.find(({ mark }) => mark === "!")?.event ?? finding?.duty?.event ?? finding?.event;
  }

  /** Extends the recording and its timeline. Returns the number of its events. @param {number} event */
  async #recordBeyond(event) {
    let progress;
    do progress = await this.worker.call("record", undefined);
    while (!progress.isOver && this.isRecording && progress.events <= event);
    const timeline = await this.worker.call("timeline", undefined);
    if (progress.isOver) this.isRecording = false;

    // Later events can change the pace of earlier ones. The time of the run must not jump then.
    const { stage } = this.#views;
    const at = stage.map.run(this.#time);
    stage.map = new Pace(timeline.run, timeline.film);
    this.#time = stage.map.film(at);
    if (this.shown) this.shown.timeline = timeline;
    if (this.shown?.frame) this.#requestFrame();
    return timeline.events;
  }

  /** @param {1 | -1} direction */
  #step(direction) {
    const frame = this.shown?.frame;
    if (frame) this.seek(direction > 0 ? frame.end : Math.max(0, frame.start - 1));
  }

  #toggle() {
    this.isTouched = true;
    this.#event = undefined;
    if (!this.#isPlaying) {
      if (this.#time + REST_MIN >= this.#length) this.#time = 0;
      byId("tab-cluster").click();
    }
    this.#setPlaying(!this.#isPlaying);
  }

  /** @param {boolean} isPlaying */
  #setPlaying(isPlaying) {
    this.#isPlaying = isPlaying;
    byId("play").ariaLabel = isPlaying ? "Pause" : "Play";
    cancelAnimationFrame(this.#animation);
    this.#requestFrame();
    if (isPlaying) this.#animate(performance.now());
  }

  /** @param {number} last the time of the previous frame */
  #animate(last) {
    this.#animation = requestAnimationFrame(() => {
      // A hidden tab gets no frames, and must not skip that time.
      const now = performance.now();
      this.#time = Math.min(this.#length, this.#time + Math.min(now - last, 100) / 1000);
      if (this.#time >= this.#length && !this.isRecording) return this.pause();
      this.#requestFrame();
      this.#drawTime();
      this.#animate(now);
    });
  }

  #drawTime() {
    const { stage } = this.#views;
    if (!byId("cluster").hidden) stage.draw(this.#time);
    else stage.now = this.#time;
    this.#slider.valueAsNumber = (Number(this.#slider.max) * this.#time) / (this.#length || 1);
    this.#slider.ariaValueText = byId("clock").textContent = seconds(Math.round(stage.map.run(this.#time)));
  }

  #requestFrame = coalesced(async () => {
    const { shown } = this;
    if (!shown?.timeline) return;
    const { stage } = this.#views;
    const event = this.#event;
    const frame = await (event === undefined ? this.worker.call("frameAt", this.#time) : this.worker.call("frameAfter", event));

    shown.frame = frame;
    this.#servers.setChoices(frame.picture.nodes);
    if (event !== undefined && event === this.#event) this.#time = stage.map.film(frame.picture.at);
    const lines = this.#views.show(frame, this.#isPlaying, event);
    // The editor follows steps. With the slider, it would jump all the time.
    this.onLines(event === undefined ? [] : lines);
    if (!this.#isPlaying) this.#drawTime();
    this.#requestServers();
  });

  #requestServers = coalesced(async () => {
    while (this.#servers.isVisible && this.shown?.frame && this.shown.frame.end !== this.#inspected) {
      const { start, end, picture } = this.shown.frame;
      const trapped = picture.nodes.filter(({ state }) => state === "trapped").map(({ id }) => id);
      const servers = await this.worker.call("servers", { start, end, trapped });
      byId("details").ariaBusy = `${!servers}`;
      if (!servers) continue;

      this.#inspected = end;
      this.#servers.show(servers);
      if (this.#isPlaying) await new Promise((resume) => setTimeout(resume, SERVERS_EVERY_MS));
    }
    byId("details").ariaBusy = "false";
  });
}

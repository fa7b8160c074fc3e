// The reader's place in a lesson: the position of the switch, and the beat. Two keys reach all places, so a clicker is enough.

import { lessons } from "./lessons.js";

/** @import { Beat, Beats, Lesson } from "./lessons.js" */

export class Place {
  /** 0 without the rule, and 1 with it. */
  side = 0;
  at = 0;
  /** Whether the title page is shown. It comes before the first beat. */
  isTitle = true;
  /** Whether the switch has just rewound the run. */
  hasRewound = false;

  /** @param {Lesson} lesson @param {Beats} beats */
  constructor(lesson, { sides, fork }) {
    this.lesson = lesson;
    this.fork = fork;
    const last = /** @type {Beat} */ (sides.at(-1)?.at(-1));
    // The conclusion is one more beat. It has no figure, because the last one need not show it.
    const end = { say: lesson.learnt || "The end.", tag: "Remember", scenario: last.scenario, at: last.at, isLast: true };
    const rule = lessons.filter((one) => one.lecture && one.rule).indexOf(lesson) + 1;
    /** @type {Beat} */
    this.title = { say: lesson.title, more: lesson.why, tag: [rule ? `Rule ${rule}` : lesson.topic, ...lesson.read.slice(0, 1)].join(" · "), scenario: "", at: 0 };
    /** @type {Beat[][]} */
    this.sides = sides.map((beats, side) => (side === sides.length - 1 && !last.isLast ? [...beats, end] : beats));
    this.figures = this.sides.flat().flatMap((beat) => beat.figure ?? []);
  }

  get beats() {
    return this.sides[this.side];
  }

  get beat() {
    return this.isTitle ? this.title : this.beats[this.at];
  }

  /** The look of its page. */
  get kind() {
    if (this.isTitle) return "statement title";
    return this.beat.figure || this.beat.diagram ? "beat" : "statement";
  }

  /** The words before its sentence. */
  get tag() {
    if (this.hasRewound) return "Again, rule on";
    return this.side > 0 && this.at === this.fork ? "◆ First difference" : this.beat.tag;
  }

  /** Whether the run without the rule is over. */
  get offersRule() {
    return !this.isTitle && this.side < this.sides.length - 1 && this.at === this.beats.length - 1;
  }

  /** @type {(side: number, at: number) => void} */
  go(side, at) {
    this.side = Math.max(0, Math.min(side, this.sides.length - 1));
    this.at = Math.max(0, Math.min(at, this.beats.length - 1));
    this.hasRewound = false;
    this.isTitle = this.side === 0 && at < 0;
  }

  /** The switch keeps the beat, so the reader can compare. At the end, it rewinds to the last beat that both runs share. */
  flip() {
    const rewinds = this.offersRule;
    this.go(1 - this.side, rewinds ? (this.fork ?? 1) - 1 : this.at);
    this.hasRewound = rewinds;
  }

  /** Goes on by one beat. Returns whether there was one. */
  next() {
    if (this.beat.isLast) return false;
    if (this.offersRule) this.flip();
    else this.go(this.side, this.isTitle ? 0 : this.at + 1);
    return true;
  }

  /** Goes back by one beat. Returns whether there was one. */
  back() {
    const isFirst = this.isTitle;
    if (this.side > 0 && this.at < Math.max(this.fork ?? 0, 1)) this.go(0, Infinity);
    else this.go(this.side, this.at - 1);
    return !isFirst;
  }

  /**
   * Goes to the place in an address. `scenario` and `at` name a moment of a run, and `lesson` can be a scenario of a merged lesson.
   * @param {URLSearchParams} address
   */
  open(address) {
    const [name, scenario, micros] = [address.get("lesson"), address.get("scenario"), Math.round(Number(address.get("at")) * 1e6)];
    const all = this.sides.flatMap((beats, side) => beats.map((beat, at) => ({ side, at, beat })));
    const ofRun = all.filter(({ beat }) => beat.scenario === scenario && address.has("at") && !beat.isLast);
    const nearest = ofRun.toSorted((one, other) => Math.abs(one.beat.at - micros) - Math.abs(other.beat.at - micros)).at(0);
    const found = nearest ?? (name === this.lesson.name ? undefined : all.find(({ beat }) => beat.scenario.split(":")[0] === name));
    if (found) this.go(found.side, found.at);
    else this.go(address.get("rule") === "on" ? 1 : 0, address.get("beat") === "last" ? Infinity : (Number.parseInt(address.get("beat") ?? "") || 0) - 1);
  }

  /** The parts of its address. */
  get address() {
    return { lesson: this.lesson.name, ...(this.side > 0 && { rule: "on" }), beat: `${this.isTitle ? 0 : this.at + 1}` };
  }
}

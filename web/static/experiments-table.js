// The table below the plot. It is the legend too, and accounts for each run that is not an ordinary number.
//
// A row keeps its elements while its curve grows, so that a button keeps the focus and receives its click.

import { button, make } from "./elements.js";

/** @import { Curve } from "./experiments-runner.js" */
/** @import { Example, Row } from "./settings-types.js" */
/** @typedef {{ open(curve: Curve, seed: number, value: string): void, edit(curve: Curve): void, remove(curve: Curve): void }} Actions */

/** The number of colours in `experiments.css`. */
const HUES = 6;

/** @param {number} count */
export const formatCount = (count) => count.toLocaleString("en");

/** @param {Curve} curve @param {Row} row */
function notes(curve, { unrecovered, missing, whyMissing }) {
  const runs = [...curve.runs.values()];
  const failures = runs.flatMap(({ failure }) => failure ?? []);
  const incomplete = runs.filter((run) => run.has_ignored_step).length;
  const parts = [
    curve.stored.paper && `The paper: ${curve.stored.paper}.`,
    unrecovered && `${unrecovered}.`,
    missing && `The plot lacks ${formatCount(missing)} of the runs, because ${whyMissing}.`,
    failures.length && `${formatCount(failures.length)} fail the check ${[...new Set(failures)].sort().join(" or ")}.`,
    incomplete && `In ${formatCount(incomplete)}, a step of the scenario had no effect.`,
  ];
  return parts.filter(Boolean).join(" ");
}

class CurveRows {
  /** @type {Example[]} */
  #examples = [];
  #swatch = make("i", {});
  #runs = make("td", {});
  #mean = make("span", {});
  #notes = Object.assign(make("td", {}), { colSpan: 7 });

  /** @param {Curve} curve @param {Actions} actions */
  constructor(curve, actions) {
    this.curve = curve;
    const { label } = curve.stored;
    const name = Object.assign(button("", label, "name", () => actions.edit(curve)), { title: "Load these settings" });
    const remove = Object.assign(button("", "✕", "remove", () => actions.remove(curve)), { ariaLabel: `Remove ${label}` });
    this.links = [0, 1, 2].map((index) => {
      return Object.assign(button("", "", "run", () => actions.open(curve, ...this.#examples[index])), { title: "Watch this run" });
    });

    const [median, p99, worst] = this.links;
    const cells = [median, this.#mean, p99, worst, remove].map((content) => make("td", {}, content));
    const numbers = make("tr", {}, make("th", { scope: "row" }, make("span", {}, this.#swatch, name)), this.#runs, ...cells);
    this.element = make("tbody", {}, numbers, make("tr", { className: "notes" }, this.#notes));
  }

  /** @param {Row} row @param {number} index the place of the curve in the plot */
  update(row, index) {
    const [median, mean, p99, worst] = row.cells ?? ["–", "–", "–", "–"];
    this.#examples = row.examples ?? [];
    this.#swatch.className = `hue-${(index % HUES) + 1}${index < HUES ? "" : " dashed"}`;
    this.#runs.textContent = formatCount(row.runs);
    this.#mean.textContent = mean;
    [median, p99, worst].forEach((text, column) => Object.assign(this.links[column], { textContent: text, disabled: !row.examples }));
    this.#notes.textContent = notes(this.curve, row);
  }
}

export class Table {
  /** @type {Map<Curve, CurveRows>} */
  #rows = new Map();

  /** @param {HTMLElement} element @param {Actions} actions */
  constructor(element, actions) {
    this.element = element;
    this.actions = actions;
  }

  /** @param {Curve[]} curves @param {Row[]} rows */
  show(curves, rows) {
    for (const [curve, { element }] of this.#rows) {
      if (curves.includes(curve)) continue;
      element.remove();
      this.#rows.delete(curve);
    }

    curves.forEach((curve, index) => {
      const shown = this.#rows.get(curve) ?? new CurveRows(curve, this.actions);
      if (!this.#rows.has(curve)) this.element.append(shown.element);
      this.#rows.set(curve, shown);
      shown.update(rows[index], index);
    });
    this.element.hidden = !curves.length;
  }
}

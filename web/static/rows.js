// The rows of the lecture's figure below the ring, while a run plays. `host/teaching/src/figure/live.rs` chooses their entries.

import { Drawing, FigureElement } from "./figure-drawing.js";
import { HEAD, LEGEND, Layout, NARROW, SPLIT } from "./figure-layout.js";
import { Pen } from "./figure-pen.js";

/** @import { Figure } from "./figure-layout.js" */

/** The largest type, in pixels. */
const LARGEST = 19;

/** A layout whose type size depends only on the room, so that a new entry or a new role moves nothing else. */
class LiveLayout extends Layout {
  /** @param {Figure} figure @param {number} width @param {number} height */
  constructor(figure, width, height) {
    const widest = { ...figure.rows[0], role: { is: "candidate" }, vote: { is: "(S1)" } };
    super([figure, { ...figure, rows: [widest] }], new Pen(1, 0.85, true), { isNarrow: width < NARROW, isStacked: false, isEven: false });
    this.splits ||= 1;
    this.hasDisks = true;
    const need = HEAD + LEGEND + this.splits * SPLIT + figure.rows.length * this.heights(figure)[0];
    this.pen.unit = Math.min(LARGEST, height / need, width / (this.isNarrow ? 31 : 46));
    [this.width, this.height] = [width / this.pen.unit, height / this.pen.unit];
  }

  /** A note stands after the last entry of its row. @param {Figure} figure */
  tails(figure) {
    const { starts, end } = this.logs(figure);
    const tails = figure.rows.map(({ cells, snapshot, note }) => {
      const free = Math.max(cells.findLastIndex((cell) => cell.is) + 1, snapshot.is?.columns ?? 0);
      return this.flow([{ is: note }], (starts[free] ?? end) + 0.3, 0);
    });
    return { trunk: 0, tails, right: Math.max(end, this.end(tails.flat())) };
  }
}

/** @param {Figure} figure @returns {Figure} */
function withoutFirstColumn(figure) {
  const rows = figure.rows.map(({ cells, snapshot: { is }, ...row }) => {
    return { ...row, cells: cells.slice(1), snapshot: { is: is && is.columns > 1 ? { ...is, columns: is.columns - 1 } : null } };
  });
  return { ...figure, columns: figure.columns.slice(1), rows };
}

class Rows {
  view = new FigureElement();
  json = "null";
  marked = 0;

  /** @param {HTMLElement} element */
  constructor(element) {
    this.element = element;
    element.append(this.view.svg);
    new ResizeObserver(() => this.draw()).observe(element);
  }

  /** Draws as many of the last columns as there is room for. */
  draw() {
    /** @type {Figure | null} */
    let figure = JSON.parse(this.json);
    this.element.hidden = !figure?.rows.length;
    if (!figure) return;
    this.element.style.setProperty("--rows", `${figure.rows.length}`);
    const { clientWidth: width, clientHeight: height } = this.element;
    if (!width || !height) return;
    for (const column of figure.columns) column.marked = column.first === this.marked && column.last === this.marked;
    // A block of several entries has the term of its last one.
    for (const [place, { first, last }] of figure.columns.entries()) {
      for (const { is } of figure.rows.map((row) => row.cells[place])) if (is && first < last && is.term > 1) is.terms = `≤${is.term}`;
    }
    let layout = new LiveLayout(figure, width, height);
    while (figure.columns.length > 1 && layout.tails(figure).right > layout.width - 0.4) {
      figure = withoutFirstColumn(figure);
      layout = new LiveLayout(figure, width, height);
    }
    this.view.draw(new Drawing(figure, layout));
  }
}

/** @type {WeakMap<HTMLElement, Rows>} */
const shown = new WeakMap();

/**
 * Shows rows in an element.
 * @param {HTMLElement} element
 * @param {string} json their figure, or `null`
 * @param {number} marked the index of the write that the caption is about
 */
export function showRows(element, json, marked) {
  const rows = shown.get(element) ?? new Rows(element);
  shown.set(element, rows);
  if (rows.json !== json || rows.marked !== marked) Object.assign(rows, { json, marked }).draw();
}

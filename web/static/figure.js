// The whole figure of a lesson or a failure: its rows, the requests of clients, and the evidence for a step.
// `host/teaching/src/figure.rs` says what it shows.

import { BANDS, Drawing, EVIDENCE, FigureElement, WORDS } from "./figure-drawing.js";
import { LEGEND, LINE, NARROW, TRUNKS, sendersOf } from "./figure-layout.js";
import { measure } from "./figure-pen.js";
import { matesOf, plan } from "./figure-plan.js";

/** @import { Figure, Layout } from "./figure-layout.js" */

class DrawingWithEvidence extends Drawing {
  addParts() {
    this.requests();
    this.servers();
    this.arrows();
    // The name of the messages stands above their arrows. Without room there, it takes the place of the legend.
    const isNamed = this.rpc(this.head, this.logs.end + 0.8);
    if (isNamed || !this.rpc(this.bottom + LEGEND / 2 - 0.1, 0.3)) this.legend();
  }

  requests() {
    let y = this.top + LINE / 2;
    this.figure.requests.forEach((request, place) => {
      const placed = this.layout.request(request);
      this.add(`client ${place}`, WORDS, this.layout.x.name, y, [this.pen.text(0, 0, request.name, { anchor: "start" })]);
      const [last, { x }] = [placed.at(-1)?.line ?? 0, placed[0]];
      const frame = this.pen.box(0, (last * LINE) / 2, this.layout.end(placed) - x + 0.8, (last + 1) * LINE - 0.05, { fill: "surface", stroke: "line", width: 0.04, round: 0.5 });
      this.add(`frame ${place}`, BANDS, x - 0.4, y, [frame]);
      this.flow(`request ${place}`, y, placed);
      y += LINE * (1 + (placed.at(-1)?.line ?? 0)) + 0.15;
    });
  }

  /** Returns the place after the last entry of a server, and after its details. @param {number} id */
  end(id) {
    const [place, { starts, widths }] = [this.place(id), this.logs];
    const { cells, snapshot, details, compared } = this.figure.rows[place];
    const last = Math.max(cells.findLastIndex((cell) => cell.is), (snapshot.is?.columns ?? 0) - 1, compared?.[0] ?? -1);
    const beside = this.layout.isStacked ? 0 : this.layout.end(this.tails.tails[place].slice(0, details.length));
    return Math.max(beside + 0.2, last < 0 ? this.layout.x.log - 0.2 : starts[last] + widths[last]) + 0.2;
  }

  /** Each sender has a trunk, from which a branch enters the row of each receiver. A bracket joins the copies that a leader counts. */
  arrows() {
    const { pen, figure, tall, logs } = this;
    const senders = sendersOf(figure);
    const first = this.tails.trunk;
    // The pale wires of lost messages lie below the others.
    const arrows = figure.arrows.toSorted((one, other) => Number(!one.lost) - Number(!other.lost)).map(({ from, to, lost }) => {
      const [trunk, a, b] = [first + senders.indexOf(from) * TRUNKS, this.middle(from), this.middle(to)];
      const [bend, tip] = [0.35 * Math.sign(b - a), lost ? trunk - 0.15 : this.end(to)];
      const wire = pen.path(`M${this.end(from)} ${a} H${trunk - 0.35} q.35 0 .35 ${bend} V${b - bend} ${lost ? "" : `q0 ${bend} -.35 ${bend} H${tip + 0.1}`}`, lost ? "edge" : "accent");
      wire.classList.add("wire");
      return [wire, ...(lost ? pen.verdict(tip, b, false, 0.42) : [pen.path(`M${tip} ${b} l.42 -.22 v.44z`, "accent", 0.06, "accent")])];
    });
    const shapes = [...arrows.map(([wire]) => wire), ...arrows.flatMap(([, ...tip]) => tip)];
    for (const id of figure.counted) {
      const [y, [place] = [0]] = [this.middle(id), figure.rows[this.place(id)].compared ?? undefined];
      // The bracket begins at the end of a log, so an earlier entry needs a frame.
      const isLast = figure.counted.length > 1 && figure.rows.every(({ cells }) => !cells[place + 1]?.is);
      if (!isLast) shapes.push(pen.box(logs.starts[place] - 0.13, y, logs.widths[place] + 0.26, tall + 0.26, { stroke: "ink", width: 0.08, round: 0.42 }));
      if (figure.counted.length > 1) shapes.push(pen.path(`M${this.end(id)} ${y} H${first} V${this.middle(figure.counted[0])}`, "ink"));
    }
    this.add(`arrows ${JSON.stringify([figure.arrows, figure.counted, figure.spoken])}`, EVIDENCE, 0, 0, shapes);
  }

  /** Writes the name of the messages on a line, with as many arguments as fit. Returns whether the first one fits. @type {(y: number, left: number) => boolean} */
  rpc(y, left) {
    const { pen, figure: { rpc, columns }, layout: { width }, tails: { trunk } } = this;
    if (!rpc) return false;
    const name = measure(rpc.name) * pen.small + 0.4;
    const start = (/** @type {string} */ words) => width - 0.3 - name - measure(words, 500) * pen.small;
    // Before there are logs, only the last argument means something: the term.
    const lists = rpc.arguments.slice(columns.length ? 0 : -1).map((_, place, all) => all.slice(0, place + 1).join(", "));
    const words = (lists.length && y === this.head ? lists : ["", ...lists]).findLast((one) => start(one) >= left);
    if (words === undefined) return false;
    const shapes = [pen.faint(0, 0, rpc.name, { anchor: "start", color: "accent", weight: 700 }), pen.faint(name, 0, words, { anchor: "start", color: "accent" })];
    this.add("rpc", WORDS, Math.max(left, Math.min(trunk - 0.7, start(words))), y, shapes);
    return true;
  }
}

/** An SVG element that shows one figure of a list. */
export class FigureView extends FigureElement {
  /** @type {{ key: string, figures: Figure[], layouts: Layout[] } | undefined} */
  #planned;

  /**
   * Draws a figure in the size of the element.
   * @param {Figure} figure
   * @param {Figure[]} figures all that the element shows in turn
   * @param {number} [least] the size in pixels that no text should be below
   */
  show(figure, figures, least = undefined) {
    const { width, height } = this.svg.getBoundingClientRect();
    if (!width || !height) return;
    const room = { width, height, least: least ?? (width < NARROW ? 11.5 : 15) };
    const key = JSON.stringify(room);
    if (this.#planned?.key !== key || this.#planned.figures !== figures) this.#planned = { key, figures, layouts: [] };
    const { layouts } = this.#planned;
    const layout = layouts.find((one) => one.figures.includes(figure)) ?? plan(matesOf(figure, figures, room), room);
    if (!layouts.includes(layout)) layouts.push(layout);
    const isLegible = layout.pen.unit * layout.pen.small >= room.least - 0.001;
    this.draw(new DrawingWithEvidence(figure, isLegible ? layout : plan([figure], room)));
  }
}

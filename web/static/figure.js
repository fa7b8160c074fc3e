// The figure: a row for each server, with its role, term, vote and log. `host/explain/src/figure.rs` says what it shows.
// It is one SVG picture. Parts that keep their key slide to their new places.

import { HEAD, LEGEND, LINE, NARROW, SPLIT, TRUNKS, matesOf, nameOf, plan, sendersOf, titleOf } from "./figure-layout.js";
import { measure, shape } from "./figure-pen.js";

/** @import { Figure, Layout, Placed, Row } from "./figure-layout.js" */
/** @typedef {{ key: string, layer: number, x: number, y: number, shapes: SVGElement[], from?: number }} Part `from` is the height at which it appears */

const [BANDS, MARKS, WORDS, ENTRIES, EVIDENCE] = [0, 1, 2, 3, 4];
/** The space between two rows, and the most height that a row gets beyond its need. */
const [SEAM, SPARE] = [0.2, 1.7];

/** The parts of one figure. */
class Drawing {
  /** @type {Part[]} */
  parts = [];

  /** @param {Figure} figure @param {Layout} layout */
  constructor(figure, layout) {
    this.figure = figure;
    this.layout = layout;
    this.pen = layout.pen;
    this.logs = layout.logs(figure);
    this.tails = layout.tails(figure);
    const [needs, above] = [layout.heights(figure), layout.above];
    const splits = figure.rows.filter((row) => row.split.is).length;
    const free = layout.height - above - HEAD - LEGEND - splits * SPLIT - needs.reduce((sum, need) => sum + need, 0);
    const spare = Math.max(0, Math.min(layout.isStacked ? SPARE / 2 : SPARE, free / needs.length));
    const first = (layout.isNarrow ? 2.5 : 2.05) + spare;
    this.tall = Math.min(layout.isNarrow ? 1.85 : 2.05, first - 0.6);
    // The room that is left sets the figure apart from the sentence, and the requests from the servers.
    const apart = Math.min(1.2, Math.max(0, free + splits * SPLIT - layout.splits * SPLIT - spare * needs.length) / 4);
    this.top = apart;
    this.head = above + 2 * apart + HEAD / 2;
    let top = this.head + HEAD / 2;
    /** The top and the height of each row, and the middle of its first line. */
    this.rows = figure.rows.map((row, place) => {
      const own = { top, height: needs[place] + spare - SEAM, y: top + (first - SEAM) / 2 };
      top += needs[place] + spare + (row.split.is ? SPLIT : 0);
      return own;
    });
    this.bottom = top;
    this.first = first - SEAM;
    this.requests();
    this.titles();
    figure.rows.forEach((row, place) => this.server(row, place));
    this.arrows();
    // The name of the messages stands above their arrows. Without room there, it takes the place of the legend.
    const isNamed = this.rpc(this.head, this.logs.end + 0.8);
    if (isNamed || !this.rpc(this.bottom + LEGEND / 2 - 0.1, 0.3)) this.legend();
  }

  /** @type {(key: string, layer: number, x: number, y: number, shapes: SVGElement[], from?: number) => void} */
  add(key, layer, x, y, shapes, from = undefined) {
    this.parts.push({ key, layer, x: this.pen.px(x), y: this.pen.px(y), shapes, from: from && this.pen.px(from) });
  }

  /** @type {(key: string, x: number, y: number, w: number, h?: number) => void} */
  mark(key, x, y, w, h = this.tall) {
    this.add(`mark ${key}`, MARKS, x, y, [this.pen.box(0, 0, w, h, { fill: "mark", round: 0.4 })]);
  }

  /** @type {(key: string, y: number, placed: Placed[]) => void} */
  flow(key, y, placed) {
    placed.forEach(({ x, line, is, new: isNew }, place) => {
      if (isNew) this.mark(`${key} ${place}`, x - 0.3, y + line * LINE, this.pen.width(is) + 0.6, 1.55);
      this.add(`${key} ${JSON.stringify(is)} ${place}`, WORDS, x, y + line * LINE, this.pen.tokens(0, 0, is));
    });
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

  titles() {
    const { pen, layout, figure, logs: { starts, widths } } = this;
    const hasRoom = (/** @type {string} */ title, /** @type {number} */ place) => measure(title) * pen.small < widths[place] - 0.2;
    const named = figure.columns.findIndex(({ first, last }, place) => first === last && hasRoom(`entry ${first}`, place));
    const words = figure.columns.map((column, place) => `${place === named ? "entry " : ""}${titleOf(column)}`);
    const titles = figure.columns.map((column, place) => pen.faint(starts[place] + widths[place] / 2, 0, words[place], column.marked ? { color: "ink", weight: 700 } : {}));
    const empty = titles.length ? [] : [pen.faint(layout.x.log, 0, "log", { anchor: "start" })];
    this.add("titles", WORDS, 0, this.head, [pen.faint(layout.x.term, 0, "term"), pen.faint(layout.x.vote, 0, "vote"), ...titles, ...empty]);
    const marked = figure.columns.findIndex((column) => column.marked);
    if (marked >= 0) this.add("marked", WORDS, starts[marked], this.head + 0.58, [pen.path(`M0 0 h${widths[marked]}`, "ink", 0.1)]);
  }

  /** @type {(row: Row, place: number) => void} */
  server(row, place) {
    const { pen, layout: { x, width, isNarrow, isStacked } } = this;
    const [{ top, height, y }, name, start] = [this.rows[place], nameOf(row), { anchor: "start" }];
    const flag = row.flag && { wrong: "bad", differs: "accent" }[row.flag];
    const frame = { fill: row.down ? "fill" : "surface", stroke: flag ?? (row.down ? "edge" : "line"), width: flag ? 0.12 : 0.04, round: 0.5, dashed: row.down && !flag };
    const band = pen.box(0.06, height / 2, width - 0.12, height, frame);
    if (row.flag) band.classList.add(row.flag);
    const sign = flag && !isStacked ? [pen.text(width - 0.9, height / 2, row.flag === "wrong" ? "!" : "◆", { color: flag })] : [];
    this.add(`band ${name}`, BANDS, 0, top, [band, ...sign]);
    const [ink, lift] = [row.down ? "faint" : "ink", isNarrow ? 0.52 : 0];
    const role = { ...start, size: isNarrow ? pen.small : pen.notes, color: row.down ? "bad" : row.role.is === "follower" ? "faint" : "ink", weight: 500 };
    this.add(`row ${name}`, WORDS, 0, y, [
      pen.text(x.name, -lift, name, { ...start, color: ink }),
      pen.text(x.role, lift * 1.15, row.role.is, role),
      ...(row.role.is === "leader" ? [pen.crown(isNarrow ? x.name + measure(name) + 0.8 : 1.1, -lift)] : []),
      pen.text(x.term, 0, row.term.is, { color: ink }),
      pen.text(x.vote, 0, row.vote.is, { color: row.vote.new ? "ink" : "faint", weight: 500 }),
    ]);
    const half = (/** @type {string | number} */ words) => measure(words) / 2 + 0.35;
    if (row.role.new) this.mark(`role ${name}`, 0.25, y, Math.max(x.role + measure(row.role.is, 500) * role.size, x.name + measure(name) + 1.4) + 0.05, isNarrow ? this.first - 0.2 : this.tall);
    if (row.term.new) this.mark(`term ${name}`, x.term - half(row.term.is), y, row.vote.new ? x.vote - x.term + half(row.term.is) : 2 * half(row.term.is));
    if (row.vote.new) this.mark(`vote ${name}`, x.vote - half(row.vote.is), y, 2 * half(row.vote.is));
    this.log(row, y);
    this.flow(`tail ${name}`, isStacked ? top + this.first + LINE / 2 - 0.1 : y, this.tails.tails[place]);
    if (row.split.is) this.split(place, top + height + (SPLIT + SEAM) / 2, Boolean(row.split.new));
  }

  /** @type {(row: Row, y: number) => void} */
  log(row, y) {
    const { pen, figure, tall, logs: { starts, widths } } = this;
    const [name, pad] = [nameOf(row), 0.3];
    const sender = figure.arrows.find(({ to }) => to === row.ids[0]);
    if (row.snapshot.is) {
      const { columns, index, term } = row.snapshot.is;
      const width = starts[columns - 1] + widths[columns - 1] - starts[0];
      const words = [`snapshot up to ${index}, term ${term}`, `snapshot to ${index}`, "snapshot"].find((one) => measure(one) * pen.notes < width - 0.3) ?? "snap";
      if (row.snapshot.new) this.mark(`snapshot ${name}`, starts[0] - pad, y, width + 2 * pad, Math.min(tall + 0.65, this.first));
      const shapes = [pen.box(0, 0, width, tall, { fill: "term-0" }), pen.text(width / 2, 0, words, { color: "on-term", size: pen.notes })];
      this.add(`snapshot ${name}`, ENTRIES, starts[0], y, shapes, sender && this.middle(sender.from));
    }
    row.cells.forEach(({ is: entry, new: isNew }, place) => {
      if (!entry || place < (row.snapshot.is?.columns ?? 0)) return;
      const block = shape("g", { class: `entry ${entry.state}`, opacity: row.down ? 0.72 : 1 }, ...pen.entry(0, 0, widths[place], tall, entry));
      if (isNew) this.mark(`${name} ${place}`, starts[place] - pad, y, widths[place] + 2 * pad, Math.min(tall + 0.65, this.first));
      this.add(`entry ${name} ${figure.columns[place].first} ${entry.term}`, ENTRIES, starts[place], y, [block], sender && this.middle(sender.from));
    });
    if (row.compared && !figure.counted.length && row.compared[0] >= (row.snapshot.is?.columns ?? 0)) {
      const [place, isGood] = row.compared;
      this.add(`compared ${name}`, EVIDENCE, starts[place], y, [pen.box(-0.13, 0, widths[place] + 0.26, tall + 0.26, { stroke: isGood ? "good" : "bad", width: 0.1, round: 0.42 })]);
    }
  }

  /** @type {(place: number, y: number, isNew: boolean) => void} */
  split(place, y, isNew) {
    const { pen, layout: { width } } = this;
    const teeth = (/** @type {number} */ from, /** @type {number} */ to) => pen.path(`M${from} .13${" l.3 -.26 l.3 .26".repeat((to - from) / 0.6)}`, "bad", 0.06);
    const words = pen.faint(2, 0, "network split", { anchor: "start", color: "bad", weight: 700 });
    if (isNew) this.mark(`split ${place}`, 0, y, width, SPLIT - 0.1);
    this.add(`split ${place}`, WORDS, 0, y, [teeth(0.3, 1.6), words, teeth(2.4 + measure("network split") * pen.small, width - 0.3)]);
  }

  /** @param {number} id */
  place(id) {
    return this.figure.rows.findIndex(({ ids }) => ids[0] <= id && id <= ids[1]);
  }

  /** @param {number} id */
  middle(id) {
    return this.rows[this.place(id)].y;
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

  legend() {
    const { pen, figure, layout: { width, isNarrow, hasDisks } } = this;
    const [y, start] = [this.bottom + LEGEND / 2 - 0.1, { anchor: "start" }];
    const wide = (/** @type {string} */ words) => measure(words, 500) * pen.small;
    const tokens = figure.rows.flatMap((row) => row.details.flatMap(({ is }) => is));
    const isDashed = hasDisks || figure.rows.some((row) => row.vote.is.startsWith("(") || row.cells.some(({ is }) => is?.state === "memory" || is?.state === "unsaved"));
    const keys = /** @type {const} */ ([["stored", "surface"], [isNarrow ? "known committed" : "known to be committed", "faint"], ["(not on disk)", "surface"]]).slice(0, isDashed ? 3 : figure.columns.length && 2);
    let x = 0.3;
    const shapes = keys.flatMap(([words, fill], place) => {
      const key = [pen.box(x, 0, 1.1, 0.75, { fill, stroke: "faint", round: 0.18, dashed: place === 2 }), pen.faint(x + 1.35, 0, words, start)];
      x += 2 + wide(words);
      return key;
    });
    const hints = [
      ...(figure.healed ? ["network healed", "healed"] : []),
      ...(figure.hidden ? [`${figure.hidden} more not shown`] : []),
      ...(tokens.some((token) => token.members) ? ["Discs: the voters that it knows. Hollow: a learner.", "discs = its voters"] : []),
      ...(figure.columns.length ? ["The number on an entry is its term.", "number = term"] : []),
    ];
    const hint = hints.find((words) => x + wide(words) < width - 0.5) ?? "";
    if (figure.healed && hint) this.mark("healed", width - wide(hint) - 0.8, y, wide(hint) + 0.7, 1.25);
    this.add("legend", WORDS, 0, y, [...shapes, pen.faint(width - 0.45, 0, hint, { anchor: "end", color: figure.healed ? "ink" : "faint" })]);
  }
}

/** An SVG element that shows one figure of a list. */
export class FigureView {
  svg = shape("svg", { class: "figure", role: "img", "text-rendering": "geometricPrecision" });
  /** @type {Map<string, { group: SVGElement, layer: number }>} */
  #drawn = new Map();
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
    this.draw(figure, isLegible ? layout : plan([figure], room));
  }

  /** @param {Figure} figure @param {Layout} layout */
  draw(figure, layout) {
    this.svg.setAttribute("aria-label", figure.spoken);
    this.svg.setAttribute("viewBox", `0 0 ${layout.pen.px(layout.width)} ${layout.pen.px(layout.height)}`);
    this.#place(new Drawing(figure, layout).parts);
  }

  /** @param {Part[]} parts */
  #place(parts) {
    const keys = new Set(parts.map((part) => part.key));
    for (const [key, { group }] of this.#drawn) if (!keys.has(key) && this.#drawn.delete(key)) group.remove();
    const fresh = parts.filter(({ key }) => !this.#drawn.has(key));
    for (const { key, layer, x, y, from } of fresh) {
      const group = shape("g", {});
      Object.assign(group.style, { opacity: 0, transform: `translate(${x}px, ${from ?? y}px)` });
      const above = [...this.#drawn.values()].filter((other) => other.layer > layer).map((other) => other.group);
      this.svg.insertBefore(group, [...this.svg.children].find((child) => above.some((other) => other === child)) ?? null);
      this.#drawn.set(key, { group, layer });
    }
    // The transitions of new parts start from here.
    if (fresh.length) this.svg.getBoundingClientRect();
    for (const { key, x, y, shapes } of parts) {
      const { group } = /** @type {{ group: SVGElement }} */ (this.#drawn.get(key));
      group.replaceChildren(...shapes);
      Object.assign(group.style, { opacity: 1, transform: `translate(${x}px, ${y}px)` });
    }
  }
}

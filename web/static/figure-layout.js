// The places of a figure's parts.

import { SPACE, measure } from "./figure-pen.js";

/** @import { Entry, Pen, Token } from "./figure-pen.js" */
/**
 * @template T
 * @typedef {{ is: T, new?: boolean }} Marked
 */
/**
 * These are the types of `host/teaching/src/figure/model.rs`.
 * @typedef {{ first: number, last: number, marked?: boolean }} Column
 * @typedef {{ columns: number, index: number, term: number }} Snapshot
 * @typedef {{ ids: [number, number], role: Marked<string>, down?: boolean, term: Marked<number>, vote: Marked<string>,
 *   snapshot: Marked<Snapshot | null>, cells: Marked<Entry | null>[], compared: [number, boolean] | null, details: Marked<Token[]>[],
 *   note: Token[], split: Marked<boolean>, flag: "wrong" | "differs" | null }} Row
 * @typedef {{ name: string, asks: Marked<string>, answer: Marked<Token>, fate: Marked<Token | null> }} Request
 * @typedef {{ requests: Request[], columns: Column[], rows: Row[], arrows: { from: number, to: number, lost?: boolean }[], counted: number[],
 *   rpc: { name: string, arguments: string[] } | null, healed?: boolean, hidden: number, spoken: string }} Figure
 * @typedef {Marked<Token[]> & { x: number, line: number }} Placed
 */

/** The heights of a line of notes, of the titles, of the legend and of a split. */
export const [LINE, HEAD, LEGEND, SPLIT] = [1.75, 1.4, 1.5, 1.3];
/** The space between two groups of tokens, and between the trunks of two senders. */
export const [APART, TRUNKS] = [0.9, 0.5];
/** A picture below this width in pixels is narrow. */
export const NARROW = 620;

/** @param {Row} row */
export const nameOf = ({ ids: [first, last] }) => (first === last ? `S${first}` : `S${first}–S${last}`);
/** @param {Column} column */
export const titleOf = ({ first, last }) => (first === last ? `${first}` : `${first}–${last}`);
/** @param {Figure} figure */
export const sendersOf = ({ arrows }) => [...new Set(arrows.map(({ from }) => from))];
/** @param {number[]} all */
const most = (all) => Math.max(0, ...all);
/** @param {number[]} all */
const sum = (all) => all.reduce((total, one) => total + one, 0);

export class Layout {
  /** The size of the picture. */
  width = 0;
  height = 0;
  /** The height of the requests, in the figure that has most. */
  above = 0;
  /** Whether the legend always explains entries that are not on disk. */
  hasDisks = false;

  /**
   * @param {Figure[]} figures
   * @param {Pen} pen
   * @param {{ isNarrow: boolean, isStacked: boolean, isEven: boolean, zoom?: number, wraps?: boolean }} form a narrow row has its role below its name, and a stacked one
   *   its notes below its log. Even rows all have room for a note. `zoom` enlarges the entries. With `wraps`, a note beside
   *   a log can have two lines
   */
  constructor(figures, pen, { isNarrow, isStacked, isEven, zoom = 1, wraps = false }) {
    this.figures = figures;
    this.pen = pen;
    this.isNarrow = isNarrow;
    this.isStacked = isStacked;
    this.zoom = zoom;
    this.wraps = wraps;
    /** The least height of the first line of a row. */
    this.first = Math.max(isNarrow ? 2.5 : 0, wraps ? 2 * LINE + 0.2 : 0, 2.05 * zoom);
    const rows = figures.flatMap((figure) => figure.rows);
    const name = most(rows.map((row) => measure(nameOf(row))));
    const role = most(rows.map((row) => measure(row.role.is, 500))) * (isNarrow ? pen.small : pen.notes);
    const [term, vote] = /** @type {const} */ (["term", "vote"]).map((key) => most([measure(key, 500) * pen.small, ...rows.map((row) => measure(row[key].is))]) + (isNarrow ? 0.45 : 0.6));
    const left = isNarrow ? 0.45 + Math.max(name + 1.5, role) : 2 + name + 0.5 + role + 0.4;
    /** The places of the name, the role, the term and the vote, and the start of the log. */
    this.x = { name: isNarrow ? 0.45 : 2, role: isNarrow ? 0.45 : 2.5 + name, term: left + term / 2, vote: left + term + vote / 2, log: left + term + vote + 0.4 };
    this.gap = isNarrow || !pen.labels ? 0.24 : 0.4;
    /** The width of each column, by its title. @type {Map<string, number>} */
    this.columns = new Map();
    for (const { columns, rows } of figures) {
      columns.forEach((column, place) => {
        const snapshot = !place && rows.some((row) => row.snapshot.is) ? measure("snap") * pen.notes + 0.5 : 1.5;
        const entries = rows.map(({ cells }) => cells[place].is).map((entry) => Math.max(snapshot, entry ? pen.entryWidth(entry) * zoom : 0));
        this.columns.set(titleOf(column), most([this.columns.get(titleOf(column)) ?? 0, measure(titleOf(column), 500) * pen.small, ...entries]));
      });
    }
    this.splits = most(figures.map((figure) => figure.rows.filter((row) => row.split.is).length));
    this.margin = rows.some((row) => row.flag) && !isStacked ? 1.7 : 0.5;
    /** The least number of lines below the log of a stacked row. */
    this.lines = isEven && rows.some((row) => row.note.length || row.details.length) ? 1 : 0;
  }

  /** Returns the start and the width of each column, and the end of the last one. @param {Figure} figure */
  logs({ columns }) {
    const widths = columns.map((column) => this.columns.get(titleOf(column)) ?? 0);
    const starts = widths.map((_, place) => this.x.log + sum(widths.slice(0, place)) + place * this.gap);
    return { starts, widths, end: this.x.log + Math.max(1.5, sum(widths) + (widths.length - 1) * this.gap) };
  }

  /** Places groups of tokens from a start on. If they wrap at the edge, they go on at `again`. @type {(groups: Marked<Token[]>[], start: number, again: number, wraps?: boolean) => Placed[]} */
  flow(groups, start, again, wraps = this.isStacked) {
    const edge = wraps ? this.width - this.margin : Infinity;
    let [x, line] = [start, 0];
    return groups.filter((group) => group.is.length).flatMap((group) => {
      const parts = this.pen.width(group.is) > edge - again ? group.is.map((token) => ({ ...group, is: [token] })) : [group];
      return parts.map((part, place) => {
        const width = this.pen.width(part.is);
        if (x + width > edge && x > again) [x, line] = [again, line + 1];
        const placed = { ...part, x, line };
        x += width + (place < parts.length - 1 ? SPACE : APART);
        return placed;
      });
    });
  }

  /** @param {Placed[]} placed */
  end(placed) {
    return most(placed.map(({ x, is }) => x + this.pen.width(is)));
  }

  /** Returns the parts of a request, after its client's name. @param {Request} request */
  request({ asks, answer, fate }) {
    const start = this.x.name + measure("You") + (this.isNarrow ? 0.7 : 1);
    return this.flow([{ ...asks, is: [{ text: asks.is }] }, { ...answer, is: [answer.is] }, { ...fate, is: fate.is ? [fate.is] : [] }], start, start);
  }

  /** Returns the place of the first trunk of arrows, and the details and the note of each row. @param {Figure} figure */
  tails(figure) {
    const { end } = this.logs(figure);
    const trunks = Math.max(sendersOf(figure).length, figure.counted.length ? 1 : 0);
    if (this.isStacked) {
      const start = this.isNarrow ? 0.45 : this.x.role;
      const tails = figure.rows.map((row) => this.flow([...row.details, { is: row.note }], start, start));
      // The trunks pass the notes, or run along the edge.
      const beyond = Math.min(most(tails.map((placed) => this.end(placed))) + 0.7, this.width - 0.4 - (trunks - 1) * TRUNKS);
      return { trunk: Math.max(end + 1.1, beyond), tails, right: end + (trunks ? 1 + trunks * TRUNKS : 0.4) };
    }
    const details = figure.rows.map((row) => this.flow(row.details, end + APART, 0));
    const last = most([end, ...details.map((placed) => this.end(placed))]);
    const notes = last + (trunks ? 1.7 + trunks * TRUNKS : APART);
    const tails = figure.rows.map((row, place) => {
      // The lines of a note are centred in its row.
      const note = this.flow([{ is: row.note }], notes, notes, this.wraps);
      return [...details[place], ...note.map((part) => ({ ...part, line: part.line - note[note.length - 1].line / 2 }))];
    });
    return { trunk: last + 1.5, tails, right: trunks ? notes : end + 0.4 };
  }

  /** Returns the least height of each row. @param {Figure} figure */
  heights(figure) {
    const { first } = this;
    if (!this.isStacked) return figure.rows.map(() => first);
    return this.tails(figure).tails.map((tail) => first + LINE * most([this.lines, ...tail.map(({ line }) => line + 1)]));
  }

  /** Takes a type size, and returns whether all figures fit. @type {(unit: number, width: number, height: number) => boolean} */
  fits(unit, width, height) {
    [this.pen.unit, this.width, this.height] = [unit, width / unit, height / unit];
    this.above = most(this.figures.map(({ requests }) => sum(requests.map((request) => LINE * (1 + (this.request(request).at(-1)?.line ?? 0)) + 0.15))));
    const room = this.height - this.above - HEAD - LEGEND;
    return this.width >= 21 && this.figures.every((figure) => {
      const { tails, right } = this.tails(figure);
      const ends = [...tails, ...figure.requests.map((request) => this.request(request))].map((placed) => this.end(placed));
      const splits = figure.rows.filter((row) => row.split.is).length;
      const hasLongNote = !this.isStacked && tails.flat().some(({ line }) => line > 0.5);
      return !hasLongNote && right <= this.width && most(ends) + this.margin <= this.width && sum(this.heights(figure)) + splits * SPLIT <= room;
    });
  }
}

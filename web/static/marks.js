// How each kind of message is drawn.

import { Pen } from "./pen.js";
import { label } from "./picture.js";

/** @import { Point } from "./pen.js" */
/** @import { Theme } from "./theme.js" */
/** @import { Flight } from "./picture.js" */

/** How large a painted mark is. */
export const MARK = 84;

/** Marks are painted once and copied from then on, so that 200 messages cost little more than ten. */
export class Marks {
  /**
   * @param {Theme} theme
   * @param {boolean} wide
   * @param {number} scale
   */
  constructor(theme, wide, scale) {
    this.theme = theme;
    this.wide = wide;
    this.scale = scale;
    /** @type {Map<string, HTMLCanvasElement>} */
    this.painted = new Map();
  }

  /** @type {(key: string, paint: (pen: Pen) => void) => HTMLCanvasElement} */
  mark(key, paint) {
    const known = this.painted.get(key);
    if (known) return known;
    const canvas = document.createElement("canvas");
    canvas.width = MARK * this.scale;
    canvas.height = (MARK / 2) * this.scale;
    const context = canvas.getContext("2d");
    if (context) {
      context.scale(this.scale, this.scale);
      context.translate(MARK / 2, MARK / 4);
      paint(new Pen(context));
    }
    // Labels are few at a time, and without end in a long run.
    if (this.painted.size > 600) this.painted.clear();
    this.painted.set(key, canvas);
    return canvas;
  }

  /**
   * The trail that a message of a colour leaves.
   * @param {string} color
   */
  tail(color) {
    return this.mark(`tail ${color}`, ({ context }) => {
      const fade = context.createLinearGradient(-MARK / 2, 0, MARK / 2, 0);
      fade.addColorStop(0, "transparent");
      fade.addColorStop(1, color);
      context.globalAlpha = 0.5;
      context.fillStyle = fade;
      context.fillRect(-MARK / 2, -MARK / 4, MARK, MARK / 2);
    });
  }

  /**
   * @param {Flight} flight
   * @param {string} color
   */
  message(flight, color) {
    const { shape, text, grants, again, overtaken } = flight;
    const key = [shape, text, grants, again, overtaken, color].join();
    return this.mark(key, (pen) => {
      if (again) pen.faint(0.45, () => this.paint(pen, flight, color, [5, -4]));
      this.paint(pen, flight, color, [0, 0]);
      // One that was sent later has come before it.
      if (overtaken && text) pen.faint(0.6, () => pen.polygon([[-29, -4], [-33, 0], [-29, 4]], null, color, 2, false));
    });
  }

  /** @type {(pen: Pen, flight: Flight, color: string, at: Point) => void} */
  paint(pen, flight, color, at) {
    const { shape, text, grants, term } = flight;
    const { color: colors, sans } = this.theme;
    const [x, y] = at;
    const size = this.wide ? 14 : 12;
    const words = label(flight);
    /** @type {(fill: string, ink: string, edge: string) => void} */
    const pill = (fill, ink, edge) => pen.pill(words, at, words.length > 6 ? size - 2 : size, sans, { fill, ink, edge });
    if (shape === "append" && words) {
      pen.entry(this.theme, at, this.wide ? [50, 26] : [38, 20], { text: words, term });
    } else if (shape === "ask" && words) pill(colors.ink, colors.paper, colors.paper);
    else if (shape === "reply" && text === "done") pill(colors.good, colors.paper, colors.paper);
    else if (shape === "reply") pill(colors.surface, colors.ink, colors.faint);
    else if (shape === "data" && text) pill(grants === false ? colors.bad : colors.ink, colors.paper, colors.paper);
    else if (shape === "vote") pill(color, colors["on-term"], colors.paper);
    else if (shape === "prevote") pill(colors.surface, color, color);
    else if (shape === "answer") pill(colors.surface, grants ? color : colors.bad, grants ? color : colors.bad);
    else if (shape === "lead") pill(colors.crown, colors.paper, colors.paper);
    else if (shape === "snapshot") {
      for (const step of [4, 0]) pen.box([x + step, y - step], [20, 15], 3, colors.surface, color, 2);
    } else if (shape === "ack" && (text || grants === false)) {
      pen.disc(at, 10, colors.surface, grants === false ? colors.bad : color, 2.5);
      /** @type {Point[][]} */
      const lines = grants === false ? [[[-3.5, -3.5], [3.5, 3.5]], [[3.5, -3.5], [-3.5, 3.5]]] : [[[-4.4, 0], [-1, 3.6], [4.8, -3.6]]];
      for (const line of lines) {
        pen.polygon(line.map(([dx, dy]) => [x + dx, y + dy]), null, grants === false ? colors.bad : color, 2.6, false);
      }
    } else if (shape === "other") pen.box(at, [13, 13], 3, color, colors.paper, 2);
    else pen.disc(at, 4.5, color);
  }
}

// Draws simple shapes on a canvas.

import { hue } from "./theme.js";

/** @import { Theme } from "./theme.js" */

/** @typedef {[number, number]} Point */

export const TURN = 2 * Math.PI;

/** @type {(low: number, value: number, high: number) => number} */
export const clamp = (low, value, high) => Math.max(low, Math.min(high, value));

/**
 * The point at a part of the way from one to another.
 * @type {(from: Point, to: Point, part: number) => Point}
 */
export const between = (from, to, part) => [from[0] + (to[0] - from[0]) * part, from[1] + (to[1] - from[1]) * part];

/** @type {(from: Point, to: Point) => number} */
export const distance = (from, to) => Math.hypot(to[0] - from[0], to[1] - from[1]);

/** Begins and ends softly. @type {(part: number) => number} */
export const ease = (part) => clamp(0, part, 1) ** 2 * (3 - 2 * clamp(0, part, 1));

/** Goes a little too far, and comes back. @type {(part: number) => number} */
export const spring = (part) => (part <= 0 ? 0 : part >= 1 ? 1 : 1 - Math.exp(-6 * part) * Math.cos(9 * part));

export class Pen {
  /** @param {CanvasRenderingContext2D} context */
  constructor(context) {
    this.context = context;
    context.lineCap = context.lineJoin = "round";
  }

  /**
   * Paints the path that was just made.
   * @param {string | null} fill
   * @param {string | null} [stroke]
   * @param {number} [width]
   */
  paint(fill, stroke = null, width = 2) {
    const { context } = this;
    if (fill) {
      context.fillStyle = fill;
      context.fill();
    }
    if (stroke) {
      context.strokeStyle = stroke;
      context.lineWidth = width;
      context.stroke();
    }
  }

  /** @type {(from: Point, to: Point, color: string, width: number, dash?: number[]) => void} */
  line(from, to, color, width, dash = []) {
    this.context.setLineDash(dash);
    this.polygon([from, to], null, color, width, false);
    this.context.setLineDash([]);
  }

  /** @type {(at: Point, radius: number, fill: string | null, stroke?: string | null, width?: number) => void} */
  disc([x, y], radius, fill, stroke, width) {
    this.context.beginPath();
    this.context.arc(x, y, Math.max(0, radius), 0, TURN);
    this.paint(fill, stroke, width);
  }

  /** @type {(at: Point, size: Point, corner: number, fill: string | null, stroke?: string | null, width?: number) => void} */
  box([x, y], [w, h], corner, fill, stroke, width) {
    this.context.beginPath();
    this.context.roundRect(x - w / 2, y - h / 2, w, h, corner);
    this.paint(fill, stroke, width);
  }

  /** @type {(points: Point[], fill: string | null, stroke?: string | null, width?: number, closed?: boolean) => void} */
  polygon(points, fill, stroke, width, closed = true) {
    this.context.beginPath();
    for (const [x, y] of points) this.context.lineTo(x, y);
    if (closed) this.context.closePath();
    this.paint(fill, stroke, width);
  }

  /** @type {(text: string, at: Point, font: string, color: string) => void} */
  write(text, [x, y], font, color) {
    const { context } = this;
    context.font = font;
    context.textAlign = "center";
    context.textBaseline = "middle";
    context.fillStyle = color;
    context.fillText(text, x, y);
  }

  /** @type {(text: string, at: Point, size: number, font: string, colors: { fill: string, ink: string, edge: string }) => void} */
  pill(text, at, size, font, { fill, ink, edge }) {
    this.context.font = `700 ${size}px ${font}`;
    const width = this.context.measureText(text).width + size * 1.2;
    this.box(at, [width, size * 1.8], size * 0.9, fill, edge, 2.2);
    this.write(text, [at[0], at[1] + 0.5], `700 ${size}px ${font}`, ink);
  }

  /**
   * An entry of a log, in the hue of its term. It is solid once its server knows that it is committed.
   * @type {(theme: Theme, at: Point, size: Point, entry: { text: string, term: number }, isCommitted?: boolean) => void}
   */
  entry(theme, [x, y], [w, h], { text, term }, isCommitted = false) {
    const color = theme.term[hue(term)];
    const [fill, ink] = isCommitted ? [color, theme.color["on-term"]] : [theme.color.surface, color];
    this.box([x, y], [w - 1.5, h - 1.5], h * 0.22, fill, color, h < 28 ? 1.5 : 2.5);
    const size = Math.max(h * 0.6, 10);
    this.context.font = `700 ${size}px ${theme.sans}`;
    this.write(text, [x, y + 1], `700 ${size * Math.min(1, (w - 6) / this.context.measureText(text).width)}px ${theme.sans}`, ink);
  }

  /**
   * Draws something so far transparent.
   * @param {number} alpha
   * @param {() => void} draw
   */
  faint(alpha, draw) {
    const before = this.context.globalAlpha;
    this.context.globalAlpha = before * alpha;
    draw();
    this.context.globalAlpha = before;
  }
}

// Finds the flaws in the look of a beat or of the sandbox: parts that overlap, parts that are cut off, and texts that are too small.

/** @typedef {{ name: string, left: number, right: number, top: number, bottom: number }} Area */

/** Two areas may share this many pixels. */
const SLACK = 0.5;

/** Returns the area of an element. That of a text in a picture has the height of its letters. @param {Element} element */
function areaOf(element) {
  const { left, right, top, bottom } = element.getBoundingClientRect();
  const size = element instanceof SVGTextElement ? Number(element.getAttribute("font-size")) : 0;
  const trim = size && (bottom - top - size * 0.9) / 2;
  return { name: element.id || `“${element.textContent}”`, left, right, top: top + trim, bottom: bottom - trim };
}

/** @type {(one: Area, other: Area) => boolean} */
const overlap = (one, other) => Math.min(one.right, other.right) - Math.max(one.left, other.left) > SLACK && Math.min(one.bottom, other.bottom) - Math.max(one.top, other.top) > SLACK;
/** @type {(inner: Area, outer: Area) => boolean} */
const isWithin = (inner, outer) => inner.left >= outer.left - SLACK && inner.right <= outer.right + SLACK && inner.top >= outer.top - SLACK && inner.bottom <= outer.bottom + SLACK;
/** @param {Area[]} all */
const overlapping = (all) => all.flatMap((one, place) => all.slice(0, place).filter((other) => overlap(one, other)).map((other) => `${one.name} overlaps ${other.name}`));
/** @param {string} selector */
const visible = (selector) => [...document.querySelectorAll(selector)].filter((element) => element.checkVisibility() && element.getBoundingClientRect().width > 0);

/** Returns the texts of the figure that an arrow crosses. @param {Area[]} texts @param {Area} figure */
function crossed(texts, figure) {
  const points = [...document.querySelectorAll(".figure .wire")].filter((wire) => wire instanceof SVGPathElement).flatMap((wire) => {
    return Array.from({ length: wire.getTotalLength() / 12 }, (_, step) => wire.getPointAtLength(step * 12));
  });
  const isHit = (/** @type {Area} */ text) => points.some(({ x, y }) => x + figure.left > text.left && x + figure.left < text.right && y + figure.top > text.top && y + figure.top < text.bottom);
  return texts.filter(isHit).map((text) => `an arrow crosses ${text.name}`);
}

/**
 * Returns the flaws of the page.
 * @param {number} least the smallest size of a text, in pixels
 */
export function flaws(least) {
  const screen = { name: "the screen", left: 0, top: 0, right: innerWidth, bottom: innerHeight };
  const [figure] = visible(".figure").map(areaOf);
  const [texts, entries] = [visible(".figure text").map(areaOf), visible(".figure .entry")];
  const blocks = visible(".site > *, .tools > *, #title, p#why, #rule, #word, #keys, #say, #choices > *, .beat #figure, #time, .scene, .rows, .caption > *, .offers > *, #event, footer").map(areaOf);
  const hasText = (/** @type {Element} */ element) => [...element.childNodes].some((child) => child instanceof Text && child.data.trim());
  const written = [...document.querySelectorAll("body :not(.logo)")].filter((element) => hasText(element) && element.checkVisibility());
  const spills = (/** @type {Element} */ entry) => [...entry.querySelectorAll("text")].some((text) => !isWithin(areaOf(text), areaOf(entry.children[0])));
  return [
    ...(texts.length || visible(".statement, .diagram").length ? [] : ["the figure is empty"]),
    ...[texts, blocks, entries.map((entry) => areaOf(entry.children[0]))].flatMap(overlapping),
    ...(figure ? crossed(texts, figure) : []),
    ...entries.filter(spills).map((entry) => `“${entry.textContent}” is wider than its entry`),
    ...[...texts, ...visible(".figure rect").map(areaOf)].filter((part) => !isWithin(part, figure)).map((part) => `${part.name} leaves the figure`),
    ...blocks.filter((block) => !isWithin(block, screen)).map((block) => `${block.name} leaves the screen`),
    ...visible("#about").filter((about) => about.scrollHeight > about.clientHeight + 1).map(() => "the introduction is cut off"),
    ...visible(".diagram").filter((one) => one.scrollWidth > one.clientWidth || (innerWidth > innerHeight && one.scrollHeight > one.clientHeight)).map(() => "the diagram is cut off"),
    ...written.filter((element) => Number.parseFloat(getComputedStyle(element).fontSize) < least).slice(0, 1).map((element) => `“${element.textContent}” has ${getComputedStyle(element).fontSize}`),
  ];
}

// The colours and fonts of the page, for what is drawn and not laid out.

/**
 * @typedef {object} Theme
 * @property {string} sans
 * @property {Record<string, string>} color by the name of the variable in look.css
 * @property {string[]} term a strong colour for each term; the first is for none
 */

const NAMES = ["paper", "surface", "ink", "faint", "line", "edge", "link", "accent", "bad", "bad-soft", "good", "crown", "on-term"];
const TERMS = 6;

/** @returns {Theme} */
export function readTheme() {
  const names = [...NAMES, ...Array.from({ length: TERMS + 1 }, (_, term) => `term-${term}`)];
  // With an element for each colour, the browser computes its styles only once.
  const probes = names.map((name) => Object.assign(document.createElement("i"), { style: `color: var(--${name})` }));
  document.body.append(...probes);
  const colors = probes.map((probe) => getComputedStyle(probe).color);
  const root = getComputedStyle(document.documentElement);
  const theme = {
    sans: root.getPropertyValue("--sans"),
    color: Object.fromEntries(NAMES.map((name, place) => [name, colors[place]])),
    term: colors.slice(NAMES.length),
  };
  probes.forEach((probe) => probe.remove());
  return theme;
}

/**
 * Which of the colours a term has: they begin again after the last.
 * @param {number} term
 */
export const hue = (term) => (term ? ((term - 1) % TERMS) + 1 : 0);

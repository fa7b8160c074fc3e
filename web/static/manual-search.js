// Searches the manual. `web/build/src/manual/search.rs` writes the index, and defines its passages.

import { make } from "./elements.js";

/** @typedef {{ name: string, address: string, passages: [anchor: string, heading: string, term: string, text: string][] }} IndexedPage */
/**
 * `title` is the first cell of a row, or else the heading. `words` is the whole passage, in its `plain` form.
 * @typedef {{ href: string, place: string, term: string, text: string, title: string, words: string, isHistory: boolean }} Passage
 */

const MAX_RESULTS = 40;
/** The characters of an excerpt before its first match, and in all. */
const EXCERPT_LEAD = 60;
const EXCERPT_LENGTH = 220;

/** Drops the differences between spellings, so that "pre-vote" finds `pre_vote` and "PreVote". @param {string} text */
const plain = (text) => text.toLowerCase().replace(/[-_]/g, "");

/** @type {Promise<Passage[]> | undefined} */
let loadedPassages;

async function loadPassages() {
  const response = await fetch(new URL("manual/search.json", import.meta.url));
  if (!response.ok) throw new Error(`the server answered with status ${response.status}`);

  /** @type {IndexedPage[]} */
  const pages = await response.json();
  return pages.flatMap(({ name, address, passages }) => passages.map(([anchor, heading, term, text]) => ({
    href: new URL(`${address}#${anchor}`, import.meta.url).href,
    place: heading === name ? name : `${name} › ${heading}`,
    term,
    text,
    title: term || heading,
    // A row must match by itself. Otherwise a word of a heading would find each row below it.
    words: plain(term ? `${term} ${text}` : `${name} ${heading} ${text}`),
    isHistory: address.endsWith("/changelog.html"),
  })));
}

/**
 * Rates a passage that has all words. The definition of a flag or a key comes before the texts that mention it.
 * @param {Passage} passage
 * @param {string} query
 * @param {string[]} words the plain words of the query
 */
function score(passage, query, words) {
  if (passage.isHistory) return 0;

  const phrase = words.join(" ");
  const title = plain(passage.title);
  const shareInTitle = words.filter((word) => title.includes(word)).length / words.length;
  const mentions = passage.words.split(phrase).length - 1;
  let points = 1 + 3 * Math.min(mentions, 5);

  // A heading counts more than a first cell, which can be a whole sentence.
  points += (passage.term ? 10 : 30) * shareInTitle;
  if (title === phrase) points += 30;
  if (title.split(/[\s,]+/).includes(phrase)) points += 25;

  // The flag `--seeds` and the field `seeds` have the same plain form.
  if (query.startsWith("-") && passage.title.includes(query)) points += 50;
  return points;
}

/** Returns a pattern that matches each spelling of each plain word, in one group. @param {string[]} words */
function patternOf(words) {
  const escape = (/** @type {string} */ letter) => letter.replace(/[\\^$.*+?()[\]{}|]/, "\\$&");
  const spellings = words.map((word) => [...word].map(escape).join("[-_]?"));
  return new RegExp(`(${spellings.join("|")})`, "i");
}

/**
 * Returns a text as nodes, with the words marked.
 * @param {string} text
 * @param {RegExp} pattern matches any word, in one group
 */
function marked(text, pattern) {
  return text.split(pattern).map((part, index) => (index % 2 === 1 ? make("mark", {}, part) : part));
}

/**
 * Returns the part of a text around its first match, in whole words.
 * @param {string} text
 * @param {RegExp} pattern
 */
function excerpt(text, pattern) {
  const match = Math.max(0, text.search(pattern));
  const start = match > EXCERPT_LEAD ? text.lastIndexOf(" ", match - EXCERPT_LEAD) + 1 : 0;
  const end = text.indexOf(" ", start + EXCERPT_LENGTH);
  return `${start > 0 ? "… " : ""}${end < 0 ? text.slice(start) : `${text.slice(start, end)} …`}`;
}

/** @param {Passage} passage @param {RegExp} pattern */
function resultItem({ href, place, term, text }, pattern) {
  const definition = term ? [make("b", {}, ...marked(term, pattern)), " — "] : [];
  return make("li", {}, make("a", { href }, ...marked(place, pattern)), make("p", {}, ...definition, ...marked(excerpt(text, pattern), pattern)));
}

/** @param {number} count @param {string} query */
function summarize(count, query) {
  if (count === 0) return `No passage has all words of “${query}”.`;
  if (count > MAX_RESULTS) return `The best ${MAX_RESULTS} of ${count} results for “${query}”`;
  return `${count} ${count === 1 ? "result" : "results"} for “${query}”`;
}

/**
 * Returns the best passages that have all words of a query, as items of a list, and a sentence that counts them.
 * @param {string} query
 */
export async function search(query) {
  loadedPassages ??= loadPassages().catch((error) => {
    // The next key tries again.
    loadedPassages = undefined;
    throw error;
  });
  const passages = await loadedPassages;

  const words = plain(query).split(/\s+/).filter((word) => word !== "");
  const matches = passages.filter((passage) => words.length > 0 && words.every((word) => passage.words.includes(word)));
  const ranked = matches.map((passage) => ({ passage, points: score(passage, query, words) })).sort((one, other) => other.points - one.points);

  const pattern = patternOf(words);
  return {
    summary: summarize(matches.length, query),
    items: ranked.slice(0, MAX_RESULTS).map(({ passage }) => resultItem(passage, pattern)),
  };
}

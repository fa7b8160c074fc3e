// Loads the index of the manual, and shows the results of a search. `manual-ranking.js` finds and orders them.

import { make } from "./elements.js";
import { passagesOf, rank } from "./manual-ranking.js";

/** @typedef {import("./manual-ranking.js").Passage} Passage */
/** @typedef {import("./manual-ranking.js").Match} Match */

const MAX_RESULTS = 40;
/** The characters of an excerpt before its first match, and in all. */
const EXCERPT_LEAD = 60;
const EXCERPT_LENGTH = 220;

/** @type {Promise<Passage[]> | undefined} */
let loadedPassages;

async function loadPassages() {
  const response = await fetch(new URL("manual/search.json", import.meta.url));
  if (!response.ok) throw new Error(`the server answered with status ${response.status}`);
  return passagesOf(await response.json());
}

/** Returns a pattern for each spelling of a match's words, in one group. The words are stems of letters and digits. @param {Match} match */
function patternOf({ words, isWhole }) {
  const spellings = words.map((word) => [...word].join("[-_]?").replace(/y$/, "(?:y|ie)"));
  const ending = isWhole ? "e?s?(?![\\p{L}\\p{N}])" : "";
  return new RegExp(`(?<![\\p{L}\\p{N}])((?:${spellings.join("|")})${ending})`, "iu");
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

/** @param {Passage} passage */
const addressOf = ({ page, anchor, isTop }) => new URL(isTop ? page.address : `${page.address}#${anchor}`, import.meta.url).href;

/** Returns the links to the other commands that have the same flag. @param {Passage[]} repeats */
function otherCommands(repeats) {
  const links = repeats.map((passage) => make("a", { href: addressOf(passage) }, passage.page.name.replace(/^raftbox /, "")));
  return make("p", { className: "also" }, "Also in ", ...links.flatMap((link) => [", ", link]).slice(1));
}

/** @param {Match} match */
function resultItem(match) {
  const { page, heading, term, text, isTop } = match.passage;
  const pattern = patternOf(match);
  const place = isTop || heading === page.name ? `${page.section} › ${page.name}` : `${page.name} › ${heading}`;
  const definition = term ? [make("b", {}, ...marked(term, pattern)), " — "] : [];

  const link = make("a", { href: addressOf(match.passage) }, ...marked(place, pattern));
  const item = make("li", {}, link, make("p", {}, ...definition, ...marked(excerpt(text, pattern), pattern)));
  if (match.repeats.length > 0) item.append(otherCommands(match.repeats));
  return item;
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

  const matches = rank(passages, query);
  return { summary: summarize(matches.length, query), items: matches.slice(0, MAX_RESULTS).map(resultItem) };
}

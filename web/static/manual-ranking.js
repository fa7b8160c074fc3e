// Finds and orders the passages of the manual that match a query. `web/build/src/manual/search.rs` writes the index.

/** @typedef {[anchor: string, heading: string, term: string, textNumber: number]} IndexedPassage */
/** @typedef {{ name: string, address: string, section: string, summary: string, kind: keyof typeof KIND_POINTS, passages: IndexedPassage[] }} Page */
/** @typedef {{ pages: Page[], texts: string[] }} Index */
/**
 * `term` is the first cell of a row, or the names of an entry. The fields of `words` are in their `searchable` form:
 * `title` is the term or else the heading, and `context` has the names and headings above the passage.
 * @typedef {{ page: Page, anchor: string, heading: string, term: string, text: string, isTop: boolean, opensSection: boolean,
 *   words: { title: string, text: string, context: string, summary: string } }} Passage
 */
/** @typedef {{ words: string[], phrase: string, weight: number }} Reading a query, or the query with a synonym in it */
/** @typedef {{ passage: Passage, words: string[], isWhole: boolean, points: number, repeats: Passage[] }} Match */

/** Each row has words for one thing. A query with one of them also finds the others. */
const SYNONYMS = [
  ["getting started", "get started", "quick start", "quickstart", "tutorial", "first service"],
  ["install", "installation", "setup", "download"],
  ["ci", "continuous integration", "pipeline"],
  ["docker", "dockerfile", "container", "compose"],
  ["kubernetes", "k8s"],
  ["clock skew", "clock drift", "time skew"],
  ["packet loss", "message loss", "lost message", "dropped packet"],
  ["partition", "netsplit", "network split", "split brain"],
  ["latency", "delay"],
  ["fsync", "sync"],
  ["power loss", "power failure", "blackout"],
  ["shrink", "minimize", "minimise"],
  ["reproduce", "replay"],
  ["member", "membership", "reconfiguration"],
  ["linearizability", "linearizable"],
  ["property", "invariant"],
  ["debugger", "debug", "debugging"],
  ["exit code", "exit status"],
  ["flag", "option"],
  ["go", "golang"],
];

/** A passage need not have these words of a query, such as "how do I keep a failure". */
const FILLERS = new Set("a an and are can do doe for how i in is it my of on the to what with".split(" "));

const KIND_POINTS = { guide: 12, reference: 0, command: 0, project: -12 };
const SYNONYM_WEIGHT = 0.7;

/** Letters and digits, with the dashes and underscores between them. */
const WORD = /[\p{L}\p{N}]+(?:[-_][\p{L}\p{N}]+)*/gu;

/** Returns one form for the singular and the plural: "retry" for "retries", and "cach" for "cache" and "caches". @param {string} word */
function stem(word) {
  if (word.length <= 3) return word;
  return word.replace(/ies$/, "y").replace(/(?<![sui])s$/, "").replace(/(?<=ch|sh|ss|x)e$/, "");
}

/** Returns the stems of a text. "pre-vote", `pre_vote` and "PreVote" are one word. @param {string} text */
const stemsOf = (text) => (text.toLowerCase().match(WORD) ?? []).map((word) => stem(word.replace(/[-_]/g, "")));

/** Returns the stems of a text between spaces, twice: the second time, `pre_vote` and "PreVote" are two words. @param {string} text */
function searchable(text) {
  const parts = text.replace(/[-_]/g, " ").replace(/(\p{Ll})(\p{Lu})/gu, "$1 $2");
  return ` ${stemsOf(text).join(" ")} | ${stemsOf(parts).join(" ")} `;
}

/** @param {Index} index @returns {Passage[]} */
export function passagesOf({ pages, texts }) {
  const searchableTexts = texts.map(searchable);
  return pages.flatMap((page, pageNumber) => {
    const summary = searchable(page.summary);
    const isFirstPage = page.section !== pages[pageNumber - 1]?.section;
    return page.passages.map(([anchor, heading, term, textNumber], number) => {
      // The top of a page has two titles: its heading, and its name in the list of pages.
      const isTop = number === 0;
      const title = searchable(term || heading) + (isTop ? `|${searchable(page.name)}` : "");
      const words = { title, text: searchableTexts[textNumber], context: searchable(`${page.name} ${heading}`), summary };
      return { page, anchor, heading, term, text: texts[textNumber], isTop, opensSection: isTop && isFirstPage, words };
    });
  });
}

/** @param {string} query @returns {Reading[]} */
function readingsOf(query) {
  const typed = ` ${stemsOf(query).join(" ")} `;
  const phrases = new Map([[typed, 1]]);
  for (const row of SYNONYMS) {
    const synonyms = row.map((synonym) => ` ${stemsOf(synonym).join(" ")} `);
    const used = synonyms.find((synonym) => typed.includes(synonym));
    for (const synonym of synonyms) {
      if (used && synonym !== used) phrases.set(typed.replace(used, synonym), SYNONYM_WEIGHT);
    }
  }

  return [...phrases].map(([phrase, weight]) => {
    const all = phrase.split(" ").filter((word) => word !== "");
    const important = all.filter((word) => !FILLERS.has(word));
    return { words: important.length > 0 ? important : all, phrase: phrase.trim(), weight };
  });
}

/**
 * Rates a passage for one reading of the query. Returns nothing if the passage lacks a word.
 * @param {Passage} passage
 * @param {Reading} reading
 * @param {boolean} isWhole whether a word must match a whole word, and not only the start of one
 */
function rate({ page, term, heading, isTop, opensSection, words: { title, text, context, summary } }, { words, phrase }, isWhole) {
  const needle = (/** @type {string} */ word) => (isWhole ? ` ${word} ` : ` ${word}`);
  const share = (/** @type {string} */ field) => words.filter((word) => field.includes(needle(word))).length / words.length;

  // The name of a section, such as "CI", leads to its first page.
  if (opensSection && stemsOf(page.section).join(" ") === phrase) return 150;

  // One word must be in the passage itself. Otherwise a word of a heading would find each row below it.
  const isInPassage = (/** @type {string} */ word) => title.includes(needle(word)) || text.includes(needle(word));
  if (!words.some(isInPassage) || !words.every((word) => isInPassage(word) || context.includes(needle(word)))) return undefined;

  // The title of a page counts most, then a heading, then a term, which can be a whole sentence.
  let points = 20 + KIND_POINTS[page.kind] + (term ? 20 : 40) * share(title) + (isTop ? 15 * share(title) : 0);
  if (title.includes(needle(phrase))) {
    const coverage = Math.min(1, words.length / stemsOf(term || heading).length);
    points += term ? 5 + 25 * coverage : 20 + 10 * coverage;
  }

  // Next come the subject of the page, and the mentions in the text, of which `searchable` has each twice.
  if (summary.includes(needle(phrase))) points += 8;
  if (term && words.length > 1) points += 10 * share(context);
  const mentions = (text.split(needle(phrase)).length - 1) / 2;
  return points + Math.min(mentions, 4) * (words.length > 1 ? 2 : 1) + (mentions > 0 && words.length > 1 ? 8 : 0);
}

/** Returns the flags in a text, such as `--seeds`. @param {string} text @returns {string[]} */
const flagsIn = (text) => text.match(/(?<![\w-])--?[a-zA-Z][\w-]*/g) ?? [];

/**
 * Puts the definition of a flag first, and then its uses. For `rate`, the flag `--seeds` and the key `seeds` are the same word.
 * @param {Match} match
 * @param {string[]} flags
 */
function rateFlags(match, flags) {
  const { page, term, heading, text } = match.passage;
  const hasFlag = (/** @type {string} */ field) => flagsIn(field).some((flag) => flags.includes(flag));
  if (term.startsWith("-") && hasFlag(term) && page.kind !== "guide") {
    // Definitions are equal, so the first command wins, unless the query names another: "hunt --seeds".
    match.points = 300 + stemsOf(page.name).filter((word) => match.words.includes(word)).length;
  } else if (hasFlag(`${term} ${heading} ${text}`)) {
    match.points += 100;
  }
}

/**
 * Returns the best match of a passage with any reading of the query.
 * @param {Passage} passage
 * @param {Reading[]} readings
 * @returns {Match | undefined}
 */
function bestMatch(passage, readings) {
  /** @type {Match | undefined} */
  let best;
  for (const reading of readings) {
    const points = rate(passage, reading, true);
    if (points !== undefined && points * reading.weight > (best?.points ?? 0)) {
      best = { passage, words: reading.words, isWhole: true, points: points * reading.weight, repeats: [] };
    }
  }
  if (best) return best;

  // The reader may be in the middle of a word.
  const points = rate(passage, readings[0], false);
  return points === undefined ? undefined : { passage, words: readings[0].words, isWhole: false, points, repeats: [] };
}

/** Keeps the best match of each flag that several commands have. The others become its `repeats`. @param {Match[]} matches */
function withoutRepeats(matches) {
  /** @type {Map<string, Match>} */
  const firstMatches = new Map();
  return matches.filter((match) => {
    const { page, term } = match.passage;
    if (page.kind !== "command" || !term) return true;

    const name = flagsIn(term).at(-1) ?? term;
    const first = firstMatches.get(name);
    if (first) first.repeats.push(match.passage);
    else firstMatches.set(name, match);
    return !first;
  });
}

/**
 * Returns the passages that have all words of a query, the best first. Equal ones keep the order of the manual.
 * @param {Passage[]} passages
 * @param {string} query
 */
export function rank(passages, query) {
  const readings = readingsOf(query);
  const matches = passages.flatMap((passage) => bestMatch(passage, readings) ?? []);

  const flags = flagsIn(query);
  if (flags.length > 0) matches.forEach((match) => rateFlags(match, flags));

  matches.sort((one, other) => Number(other.isWhole) - Number(one.isWhole) || other.points - one.points);
  return withoutRepeats(matches);
}

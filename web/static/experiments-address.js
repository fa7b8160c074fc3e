// The address of the experiments: `experiment=ID`, and optionally `quantity`, `runs` and `study`.
//
// A study has the scenarios, but no results: the same seeds give those again. It is JSON, deflated, in Base64 for URLs.

/** @import { PaperResult } from "./settings-types.js" */
/** @typedef {{ label: string, phrase?: string, text: string, isEdited?: boolean, runsMax?: number, paper?: PaperResult }} StoredCurve */
/** @typedef {{ text: string, isEdited?: boolean, curves: StoredCurve[] }} Study */
/** @typedef {{ experiment?: string, quantity?: string, runs?: string, study?: Study }} Address */

/** The plot has no more styles of lines. */
export const CURVES_MAX = 12;
const STUDY_BYTES_MAX = 4 * 1024 * 1024;

/** @param {Address} address */
export async function encodeAddress({ study, ...plain }) {
  const parts = Object.entries(plain).map(([name, value]) => `${name}=${value}`);
  if (study) {
    const packed = new Blob([JSON.stringify(study)]).stream().pipeThrough(new CompressionStream("deflate"));
    const bytes = new Uint8Array(await new Response(packed).arrayBuffer());
    const base64 = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
    parts.push(`study=${base64.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "")}`);
  }
  return parts.join("&");
}

/** Returns the valid parts of an address, and a sentence about each other one. @param {string} fragment */
export async function decodeAddress(fragment) {
  /** @type {Address} */
  const address = {};
  const problems = [];
  for (const [name, value] of new URLSearchParams(fragment)) {
    if (name === "experiment" || name === "quantity" || name === "runs") {
      address[name] = value;
    } else if (name === "study") {
      address.study = await decodeStudy(value).catch(() => undefined);
      if (!address.study) problems.push("The curves in this address are damaged or incomplete. Copy all of it again.");
    } else {
      problems.push(`The page has ignored “${name}” in the address.`);
    }
  }
  return { address, problems };
}

/** @param {string} text @returns {Promise<Study | undefined>} */
async function decodeStudy(text) {
  const packed = Uint8Array.from(atob(text.replaceAll("-", "+").replaceAll("_", "/")), (letter) => letter.charCodeAt(0));

  // A short address could unpack to gigabytes.
  let length = 0;
  const limit = new TransformStream({
    transform(chunk, controller) {
      length += chunk.length;
      if (length > STUDY_BYTES_MAX) throw new Error("too long");
      controller.enqueue(chunk);
    },
  });
  const unpacked = new Blob([packed]).stream().pipeThrough(new DecompressionStream("deflate")).pipeThrough(limit);
  const study = await new Response(unpacked).json();

  /** @param {StoredCurve} curve */
  const isCurve = ({ label, phrase = "", text, runsMax = 1 }) =>
    [label, phrase, text].every((field) => typeof field === "string") && Number.isInteger(runsMax) && runsMax > 0;
  const isValid = typeof study.text === "string" && study.curves.length <= CURVES_MAX && study.curves.every(isCurve);
  return isValid ? study : undefined;
}

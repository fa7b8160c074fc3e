// The data that the workshop gets from `web/worker`. Times are microseconds of the run, and lines count from 1.

import type { Figure } from "./figure-layout.js";
import type { Picture } from "./picture.js";
import type { WorkerClient } from "./worker-client.js";
import type { handlers } from "./workshop-worker.js";

export type { Beat, Frame as Call } from "./figure-failure.js";
export type Client = WorkerClient<typeof handlers>;

export type RuleGroup = { title: string; first_rule: number; function: string };
export type Stage = { id: string; title: string; intro: string; rules: string[]; groups: RuleGroup[]; lesson: string; hints: string[] };
export type Catalog = { stages: Stage[]; breakIt: Stage; skeleton: string; bytesMax: number };
export type Invitation = { id: string; line: number; question: string; edited_line: string; answer: string; lesson: string };

/** A script, its interpreter, and that interpreter as the gate has admitted it. */
export type Guest = { text: string; interpreter: Uint8Array; admitted: Uint8Array };

export type Finding = {
  property: string;
  sentence: string;
  rule: string;
  /** If a step is missing: the function in which it belongs. */
  function: string | null;
  event: number;
  /** The line to mark, and then its callers. */
  stack: import("./figure-failure.js").Frame[];
  /** The first step that a server should have taken, and the rule that asks for it. */
  duty: { text: string; rule: string; event: number } | null;
  /** For the constructor of `Account`. */
  account: string | null;
};
export type Run = { file: Uint8Array; about: string; seed: string; finding: Finding | null; notSetUp: string | null };

export type LinkContent = {
  script: string;
  stage: string;
  kept: string | null;
  warning: string | null;
  cursor: number | null;
  /** The first digits of the run's digest. */
  digest: string | null;
};

export type Timeline = { run: number[]; film: number[]; events: number; digest: string | null };

/** The cluster after the step that has the events from `start` to before `end`. */
export type Frame = {
  start: number;
  end: number;
  picture: Picture;
  figure: Figure;
  caption: string | null;
  step: { cause: string | null; effects: string[]; omittedEffects: number; lines: number[] };
};

export type Server = {
  id: number;
  variables: string[] | null;
  /** Whether it has failed in this step, so that its variables are those from before the step. */
  hasFailed?: boolean;
  omittedVariables: number;
  lines: { event: number; at: number; text: string }[];
  omittedLines: number;
};

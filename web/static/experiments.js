// Starts the experiments: shows the question that the address names, and connects its buttons to the results.

import { byId, make, notify } from "./elements.js";
import { CURVES_MAX, decodeAddress, encodeAddress } from "./experiments-address.js";
import { showPrediction } from "./experiments-prediction.js";
import { loadPrepared, prepareCurve } from "./experiments-prepared.js";
import { Results } from "./experiments-results.js";
import { FIRST_RUNS } from "./experiments-runner.js";
import { formatCount } from "./experiments-table.js";
import { localLinkNote } from "./local.js";
import { SettingsForm, describeControl, messageOf, startWorker, withChanges } from "./settings-form.js";

/** @import { StoredCurve, Study } from "./experiments-address.js" */
/** @import { CurveWithRuns } from "./experiments-prepared.js" */
/** @import { Catalog, Control, Experiment, Prediction } from "./settings-types.js" */

const quantityMenu = /** @type {HTMLSelectElement} */ (byId("quantity"));
const runsMenu = /** @type {HTMLSelectElement} */ (byId("runs"));
const nameField = /** @type {HTMLInputElement} */ (byId("curve-name"));
const worker = startWorker();

/** @param {unknown} error */
const fail = (error) => notify(messageOf(error));

/** @param {string} id @param {string} event @param {() => unknown} action */
function on(id, event, action) {
  byId(id).addEventListener(event, () => Promise.resolve().then(action).catch(fail));
}

/** Selects a value of a menu, if it has that one. @param {HTMLSelectElement} menu @param {string} value */
function select(menu, value) {
  const isOffered = [...menu.options].some((option) => option.value === value);
  if (isOffered) menu.value = value;
  return isOffered;
}

class Experiments {
  form = new SettingsForm(worker, () => this.#followForm());
  results = new Results(worker, {
    edit: (curve) => this.#edit(curve.stored),
    changed: () => this.#writeAddress(),
    drawn: () => this.#offerMoreRuns(),
    fail,
  });
  /** The controls of the experiment's own scenario. @type {Control[]} */
  #usualControls = [];
  /** Whether the page is following its address, and so must not write it. */
  #isOpening = true;
  /** The last change of the address. Each one waits for the one before. */
  #opening = Promise.resolve();
  /** The curves with which the experiment opens. @type {CurveWithRuns[]} */
  #prepared = [];
  /** Whether the plot has other runs than those. */
  #hasOwnRuns = false;
  /** Counts the changes of the address. A short one is ready sooner than a long one before it. */
  #addressChanges = 0;

  /** @param {Catalog} catalog */
  constructor(catalog) {
    this.catalog = catalog;
    this.experiment = catalog.experiments[0];
    byId("form").append(this.form.element);
    quantityMenu.append(...catalog.quantities.map(({ name, title }) => new Option(title, name)));

    on("run-prepared", "click", () => this.#runMore());
    on("run-own", "click", () => this.#runOwn());
    on("stop", "click", () => this.results.runner.stop());
    on("reset", "click", () => this.#reset());
    on("show-curve", "click", () => byId("results").scrollIntoView());
    on("share", "click", () => this.#share());
    on("dismiss", "click", () => notify());
    on("quantity", "change", () => this.#followMenus());
    on("runs", "change", () => this.#followMenus());
    for (const extension of ["svg", "csv", "json"]) on(`save-${extension}`, "click", () => this.results.save(extension));
    addEventListener("hashchange", () => this.followAddress().catch(fail));
  }

  followAddress() {
    this.#opening = this.#opening.catch(() => {}).then(() => this.#open());
    return this.#opening;
  }

  async #open() {
    this.#isOpening = true;
    const { address, problems } = await decodeAddress(location.hash.slice(1));
    const { experiments } = this.catalog;
    const named = experiments.find(({ id }) => id === (address.experiment ?? experiments[0].id));
    if (!named) problems.push(`There is no experiment “${address.experiment}”.`);
    await this.#enter(named ?? experiments[0], address.study);

    if (address.quantity && !select(quantityMenu, address.quantity)) problems.push(`There is no quantity “${address.quantity}”.`);
    if (address.runs && !select(runsMenu, address.runs)) problems.push(`The page offers no “${address.runs}” runs.`);
    if (address.study) problems.push(...(await this.#openStudy(address.study)));
    if (address.study || this.results.curves.some(({ runs }) => !runs.size)) this.#start();

    this.#isOpening = false;
    this.#followMenus();
    notify(...problems.map((problem) => `${problem} `));
    byId("page").inert = false;
  }

  /** @param {Experiment} experiment @param {Study | undefined} study the one in the address */
  async #enter(experiment, study) {
    const prepared = await loadPrepared(worker, this.catalog, experiment);

    // Only the fault changes between the user's own experiments, so those can be compared.
    const continues = !study && experiment.is_own && this.experiment.is_own && experiment !== this.experiment;
    const changes = continues ? this.form.changedSince(this.#usualControls) : [];
    const keptCurves = continues && this.#hasOwnRuns ? this.#curvesWithTheirFault() : [];

    this.experiment = experiment;
    this.#prepared = prepared;
    this.#showText();
    select(quantityMenu, experiment.quantity);
    this.results.replace(study?.curves.length ? [] : [...keptCurves, ...prepared]);
    this.#hasOwnRuns = keptCurves.length > 0;
    this.#followMenus();

    const text = this.catalog.scenarios[experiment.scenario];
    await this.form.load(text);
    this.#usualControls = this.form.description.controls ?? [];
    if (changes.length) await this.form.load(await withChanges(worker, text, changes.map(({ id, fields }) => [id, fields])));
  }

  /** Returns the curves for the plot of another fault, in which each name must say its own fault. @returns {CurveWithRuns[]} */
  #curvesWithTheirFault() {
    /** @param {Experiment} experiment */
    const suffixOf = ({ part }) => ` (${part.toLowerCase()})`;
    return this.results.curves.slice(1 - CURVES_MAX).map(({ stored, runs }) => {
      const hasSuffix = this.catalog.experiments.some((experiment) => stored.label.endsWith(suffixOf(experiment)));
      const suffix = hasSuffix ? "" : suffixOf(this.experiment);
      return { stored: { ...stored, label: stored.label + suffix, phrase: stored.phrase && stored.phrase + suffix }, runs: [...runs.values()] };
    });
  }

  /** Loads the settings and the curves of an address, and returns their problems. @param {Study} study */
  async #openStudy({ text, isEdited, curves }) {
    await this.form.load(text, isEdited);
    // The sandbox sends only its settings.
    if (!curves.length) await this.#addOwnCurve();

    const problems = [];
    for (const curve of curves) {
      const { error, unmeasurable } = await worker.call("describe", { file: curve.label, text: curve.text, guest: null });
      // Only the catalog can say what the paper has measured.
      const prepared = this.#prepared.find(({ stored }) => stored.text === curve.text);
      if (error || unmeasurable) problems.push(error ?? unmeasurable ?? "");
      else this.results.add({ ...curve, paper: prepared?.stored.paper }, prepared?.runs);
    }
    return problems;
  }

  #showText() {
    const { experiment } = this;
    const { experiments } = this.catalog;
    /** @type {(target: Experiment, text: string, isCurrent: boolean) => HTMLElement} */
    const link = (target, text, isCurrent) => make("a", { href: `#experiment=${target.id}`, ariaCurrent: String(isCurrent) }, text);
    const firstParts = experiments.filter(({ topic }, index) => topic !== experiments[index - 1]?.topic);
    const parts = experiments.filter(({ topic }) => topic === experiment.topic);
    byId("topics").replaceChildren(...firstParts.map((first) => link(first, first.topic, first.topic === experiment.topic)));
    byId("parts").replaceChildren(...parts.map((part) => link(part, part.part, part === experiment)));
    byId("parts").hidden = parts.length < 2;

    /** @param {string[]} texts */
    const paragraphs = (texts) => texts.map((text) => make("p", {}, text));
    document.title = `raftbox: ${experiment.title}`;
    byId("title").textContent = experiment.title;
    byId("setup").replaceChildren(...paragraphs(experiment.setup));
    byId("explanation-text").replaceChildren(...paragraphs(experiment.answer));
    byId("explanation").hidden = !experiment.answer.length;
    this.#askForPrediction();

    byId("run-own").classList.toggle("go", experiment.is_own);
    byId("settings").toggleAttribute("open", experiment.is_own);
    byId("settings-heading").textContent = experiment.is_own ? "Your settings" : "Try other settings";
  }

  #askForPrediction() {
    showPrediction(this.experiment.prediction, (prediction) => this.#runPrediction(prediction), fail);
  }

  /** @param {Prediction} prediction */
  async #runPrediction({ curve }) {
    this.results.add(await prepareCurve(worker, this.catalog, this.experiment, curve));
    // The question is about the quantity with which the experiment opens.
    select(quantityMenu, this.experiment.quantity);
    this.#followMenus();
    this.#start(this.results.runner.isRunning ? undefined : FIRST_RUNS);
  }

  #followMenus() {
    this.results.quantity = { name: quantityMenu.value, title: quantityMenu.selectedOptions[0].text };
    this.results.draw();
    this.#writeAddress();
  }

  /** Says on the button above the plot how many runs it would add, and hides it if there are none. */
  #offerMoreRuns() {
    const { curves, runner } = this.results;
    const wanted = Number(runsMenu.value);
    const missing = curves.reduce((sum, curve) => sum + Math.max(curve.limitedCount(wanted) - curve.runs.size, 0), 0);
    Object.assign(byId("run-prepared"), {
      textContent: curves.length ? `Add ${formatCount(missing)} ${missing === 1 ? "run" : "runs"}` : "Run the experiment",
      title: `Run more seeds in your browser, up to ${formatCount(wanted)} for each curve`,
      hidden: runner.isRunning || (curves.length > 0 && missing === 0),
    });
  }

  #runMore() {
    if (!this.results.curves.length) this.results.replace(this.#prepared);
    this.#startAndShow();
  }

  #reset() {
    this.#hasOwnRuns = false;
    this.#askForPrediction();
    this.results.replace(this.#prepared);
    if (this.#prepared.some(({ runs }) => !runs.length)) this.#start();
  }

  async #runOwn() {
    if (await this.#addOwnCurve()) this.#startAndShow();
  }

  /** Adds a curve with the settings of the form. Returns whether they can be measured. */
  async #addOwnCurve() {
    if (!(await this.form.isValid())) return false;
    const { text, isEdited, description } = this.form;
    if (description.unmeasurable) {
      this.form.showError(description.unmeasurable);
      return false;
    }

    const changes = [...(isEdited ? ["your scenario"] : []), ...this.form.changedSince(this.#usualControls).map(describeControl)];
    const name = nameField.value.trim();
    const label = name || changes.join(", ") || "usual settings";
    const phrase = name ? `with “${name}”` : `with ${changes.join(" and ") || "the usual settings"}`;
    this.results.add({ label, phrase, text, isEdited });
    nameField.value = "";
    return true;
  }

  #followForm() {
    byId("edited").hidden = !this.form.isEdited;
    this.#writeAddress();
  }

  /** @param {StoredCurve} curve */
  async #edit({ text, isEdited }) {
    await this.form.load(text, isEdited);
    byId("settings").toggleAttribute("open", true);
    byId("settings").scrollIntoView();
  }

  /** @param {number} count the runs that each curve should have */
  #start(count = Number(runsMenu.value)) {
    this.results.runner.start(this.results.curves, count);
    this.#hasOwnRuns = true;
    this.#writeAddress();
  }

  #startAndShow() {
    notify();
    this.#start();
    // In a narrow window, the plot can be far from the button.
    const { top, bottom } = byId("plot").getBoundingClientRect();
    if (top < 0 || bottom > innerHeight) byId("results").scrollIntoView();
  }

  async #writeAddress() {
    if (this.#isOpening) return;
    const { experiment, form } = this;
    const curves = this.results.curves.map(({ stored }) => stored);
    const hasPreparedCurves = !this.#hasOwnRuns && curves.length === this.#prepared.length;
    const isUntouched = hasPreparedCurves && form.text === this.catalog.scenarios[experiment.scenario];

    const change = ++this.#addressChanges;
    const fragment = await encodeAddress({
      experiment: experiment.id,
      ...(quantityMenu.value !== experiment.quantity && { quantity: quantityMenu.value }),
      ...(!runsMenu.selectedOptions[0].defaultSelected && { runs: runsMenu.value }),
      ...(!isUntouched && { study: { text: form.text, isEdited: form.isEdited, curves } }),
    });
    if (!this.#isOpening && change === this.#addressChanges) history.replaceState(null, "", `#${fragment}`);
  }

  async #share() {
    await this.#writeAddress();
    const isCopied = await navigator.clipboard?.writeText(location.href).then(() => true, () => false);
    const message = isCopied ? "The link is copied." : "Copy the address of this page.";
    byId("shared").textContent = `${message} It gives the same curves again. ${localLinkNote() ?? ""}`;
  }
}

try {
  const experiments = new Experiments(await worker.call("catalog", undefined));
  await experiments.followAddress();
  if (!experiments.results.runner.isRunning) experiments.results.runner.warmUp();
} catch (error) {
  notify(`The experiments cannot run here: ${messageOf(error)}. They need a current browser.`);
}

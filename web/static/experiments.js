// Starts the experiments: shows the question that the address names, and connects its buttons to the results.

import { byId, make, notify } from "./elements.js";
import { decodeAddress, encodeAddress } from "./experiments-address.js";
import { Results } from "./experiments-results.js";
import { FIRST_RUNS } from "./experiments-runner.js";
import { formatCount } from "./experiments-table.js";
import { localLinkNote } from "./local.js";
import { SettingsForm, describeControl, messageOf, startWorker, withChanges } from "./settings-form.js";

/** @import { StoredCurve } from "./experiments-address.js" */
/** @import { Catalog, Control, Experiment } from "./settings-types.js" */

/** The limits of the quantities that a reader could misread. @type {Record<string, string>} */
const CAVEATS = {
  leaderless:
    "The time without a leader adds up all outages after the first election. A run that never has a leader counts in full. " +
    "A leader that is cut off counts as a leader until it steps down; the time without a write shows such an outage.",
  "write-gap": "This includes the pauses of the clients, and the “Client timeout” that they wait for a server that is down.",
};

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
    drawn: () => this.#revealAnswer(),
    fail,
  });
  /** The controls of the experiment's own scenario. @type {Control[]} */
  #usualControls = [];
  /** Whether the page is following its address, and so must not write it. */
  #isOpening = true;
  /** Whether the answer has opened by itself. It does so only once. */
  #hasRevealed = false;

  /** @param {Catalog} catalog */
  constructor(catalog) {
    this.catalog = catalog;
    this.experiment = catalog.experiments[0];
    byId("form").append(this.form.element);
    quantityMenu.append(...catalog.quantities.map(({ name, title }) => new Option(title, name)));

    on("run-prepared", "click", () => this.#runPrepared());
    on("run-own", "click", () => this.#runOwn());
    on("stop", "click", () => this.results.runner.stop());
    on("clear", "click", () => this.results.remove(this.results.curves));
    on("share", "click", () => this.#share());
    on("dismiss", "click", () => notify());
    on("quantity", "change", () => this.#followMenus());
    on("runs", "change", () => this.#followMenus());
    for (const extension of ["svg", "csv", "json"]) on(`save-${extension}`, "click", () => this.results.save(extension));
    addEventListener("hashchange", () => this.followAddress().catch(fail));
  }

  async followAddress() {
    this.#isOpening = true;
    const { address, problems } = await decodeAddress(location.hash.slice(1));
    const { experiments } = this.catalog;
    const named = experiments.find(({ id }) => id === (address.experiment ?? experiments[0].id));
    if (!named) problems.push(`There is no experiment “${address.experiment}”.`);
    await this.#enter(named ?? experiments[0], !address.study);

    if (address.quantity && !select(quantityMenu, address.quantity)) problems.push(`There is no quantity “${address.quantity}”.`);
    if (address.runs && !select(runsMenu, address.runs)) problems.push(`The page offers no “${address.runs}” runs.`);
    if (address.study) {
      await this.form.load(address.study.text, address.study.isEdited);
      for (const curve of address.study.curves) {
        const { error, unmeasurable } = await worker.call("describe", { file: curve.label, text: curve.text, guest: null });
        if (error || unmeasurable) problems.push(error ?? unmeasurable ?? "");
        else this.results.add(curve);
      }
      if (this.results.curves.length) this.#start();
    }

    this.#isOpening = false;
    this.#followMenus();
    notify(...problems.map((problem) => `${problem} `));
    byId("page").inert = false;
  }

  /** @param {Experiment} experiment @param {boolean} mayContinue whether the user's own curves and settings can stay */
  async #enter(experiment, mayContinue) {
    // Only the fault changes between the user's own experiments, so those can be compared.
    const continues = mayContinue && !experiment.curve.length && !this.experiment.curve.length;
    const changes = continues ? this.form.changedSince(this.#usualControls) : [];
    if (!continues) this.results.remove(this.results.curves);

    this.experiment = experiment;
    this.#hasRevealed = false;
    this.#showText();
    select(quantityMenu, experiment.quantity);

    const text = this.catalog.scenarios[experiment.scenario];
    await this.form.load(text);
    this.#usualControls = this.form.description.controls ?? [];
    if (changes.length) await this.form.load(await withChanges(worker, text, changes.map(({ id, fields }) => [id, fields])));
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
    byId("answer-text").replaceChildren(...paragraphs(experiment.answer));
    Object.assign(byId("answer"), { hidden: !experiment.answer.length, open: false });

    const isPrepared = experiment.curve.length > 0;
    byId("run-prepared").hidden = !isPrepared;
    byId("run-own").classList.toggle("go", !isPrepared);
    byId("settings").toggleAttribute("open", !isPrepared);
    byId("settings-heading").textContent = isPrepared ? "Try other settings" : "Your settings";
  }

  #followMenus() {
    for (const id of ["run-prepared", "run-own"]) byId(id).textContent = `Run ${formatCount(Number(runsMenu.value))} times`;
    byId("caveat").textContent = CAVEATS[quantityMenu.value] ?? "";

    this.results.quantity = { name: quantityMenu.value, title: quantityMenu.selectedOptions[0].text };
    this.results.draw();
    this.#writeAddress();
  }

  async #runPrepared() {
    const { experiment } = this;
    for (const { label, scenario, set, runs, paper } of experiment.curve) {
      const text = await withChanges(worker, this.catalog.scenarios[scenario ?? experiment.scenario], Object.entries(set));
      this.results.add({ label, text, isEdited: Boolean(scenario), runsMax: runs ?? undefined, paper: paper ?? undefined });
    }
    this.#startAndShow();
  }

  async #runOwn() {
    if (!(await this.form.isValid())) return;
    const { unmeasurable } = this.form.description;
    if (unmeasurable) return this.form.showError(unmeasurable);

    const situation = this.form.isEdited ? "your scenario" : this.experiment.curve.length ? "" : this.experiment.part;
    const label = [situation, ...this.form.changedSince(this.#usualControls).map(describeControl)].filter(Boolean).join(", ");
    const { text, isEdited } = this.form;
    this.results.add({ label: nameField.value.trim() || label || "unchanged settings", text, isEdited });
    nameField.value = "";
    this.#startAndShow();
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

  #start() {
    this.results.runner.start(this.results.curves, Number(runsMenu.value));
  }

  #startAndShow() {
    notify();
    this.#start();
    // In a narrow window, the plot can be far from the button.
    const { top, bottom } = byId("plot").getBoundingClientRect();
    if (top < 0 || bottom > innerHeight) byId("results").scrollIntoView();
  }

  /** The answer would spoil the question, so it waits for the shape of each curve. */
  #revealAnswer() {
    const shaped = this.results.curves.filter(({ runs }) => runs.size >= FIRST_RUNS);
    const hasAll = this.experiment.curve.every(({ label }) => shaped.some(({ stored }) => stored.label === label));
    if (this.#hasRevealed || !hasAll) return;
    this.#hasRevealed = true;
    byId("answer").toggleAttribute("open", true);
  }

  async #writeAddress() {
    if (this.#isOpening) return;
    const { experiment, form } = this;
    const curves = this.results.curves.map(({ stored }) => stored);
    const isUntouched = !curves.length && form.text === this.catalog.scenarios[experiment.scenario];

    const fragment = await encodeAddress({
      experiment: experiment.id,
      ...(quantityMenu.value !== experiment.quantity && { quantity: quantityMenu.value }),
      ...(!runsMenu.selectedOptions[0].defaultSelected && { runs: runsMenu.value }),
      ...(!isUntouched && { study: { text: form.text, isEdited: form.isEdited, curves } }),
    });
    if (!this.#isOpening) history.replaceState(null, "", `#${fragment}`);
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

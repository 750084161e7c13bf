// Checks all images of a batch before it starts, and offers remedies for those that would fail.
import { axesLeft, depthOf, learn, pageAt, placeOf } from "./contents.js";
import { stretchIfDark } from "./darkness.js";
import { byId, element, fill } from "./dom.js";
import { readingFlags } from "./order.js";
import { changed, refusalOf } from "./refusal.js";
import { stretchParameters } from "./stretch.js";
import { count, namesText, reason } from "./words.js";

/**
 * A task has a stretch if its result would be nearly black. If it stretches, the user has agreed to that remedy.
 * @typedef {{image: import("./contents.js").Upload, order: string[][], refusal?: string, stretch?: string[][], stretches?: boolean}} Task
 * @typedef {[string, (task: Task) => Task]} Offer
 */

const atATime = 4; // requests
const tooDark = "the result would be nearly black, because the values use little of their 16 bits";
const dialog = /** @type {HTMLDialogElement} */ (byId("problems"));

/** @type {(most: number) => (image: Task["image"]) => string[][]} */
const firstBands = (most) => (image) => {
  const bands = (image.reading.bands ?? "1,2,3").split(",", most).join();
  return Object.entries(readingFlags({ ...image, reading: { bands } }));
};

/** @type {(image: Task["image"]) => string[][]} */
function maximumAlongZ(image) {
  if (image.reading.project || depthOf(image) < 2) return [];
  const axes = axesLeft(image);
  const others = axesLeft({ ...image, reading: { project: "max" } });
  const page = pageAt(others, placeOf(image).filter((_, i) => others.includes(axes[i]))); // pages count after the projection
  return Object.entries({ project: "max", ...page && { page } });
}

/**
 * Each remedy has a label, the refusals that it may cure, and the parameters that it sets.
 * @type {[string, RegExp, (image: Task["image"]) => string[][]][]}
 */
const remedies = [
  ["Stretch to 8 bits", /cannot hold \w+ samples|parameter scale/, ({ reading }) => stretchParameters(reading)],
  ["Use the first three bands", /parameter bands/, firstBands(3)],
  ["Use the first band", /parameter bands/, firstBands(1)],
  ["Maximum along z", /parameter page/, maximumAlongZ],
  ["Use the first plane", /parameter page/, ({ reading: { page = "1" } }) => [["page", page.split("-")[0]]]],
  ["Save as TIFF", /./, () => [["format", "tif"], ["quality", "auto"]]],
];

/** @type {Offer[]} */
const offersIfDark = [
  ["Stretch to 8 bits", ({ image, order, stretch }) => ({ image, order: changed(order, stretch), refusal: "" })],
  ["Keep it dark", ({ image, order }) => ({ image, order, refusal: "" })],
];

/**
 * examine sets the refusal of a task, and returns the task.
 * @param {Task} task
 */
async function examine(task) {
  task.refusal = await refusalOf(task.image, task.order);
  if (task.refusal.includes("parameter page")) await learn(task.image); // for maximumAlongZ
  if (task.refusal) return task;
  const stretch = await stretchIfDark(task.image, task.order);
  if (!stretch) return task;
  return Object.assign(task, task.stretches ? { order: changed(task.order, stretch) } : { refusal: tooDark, stretch });
}

/**
 * factOf returns what is wrong, without advice.
 * @param {Task} task
 */
const factOf = ({ refusal, image }) => reason(refusal, image.name).replace(/; (?![^(]*\)).*/, "");

/**
 * checked returns the tasks to start, with the remedies that the user has chosen. It returns none if the user cancels.
 * @param {Task[]} tasks
 * @param {(done: number) => void} progress
 * @returns {Promise<Task[]>}
 */
export async function checked(tasks, progress) {
  const waiting = tasks.filter((task) => task.refusal === undefined);
  let done = tasks.length - waiting.length;
  const ends = await Promise.allSettled(Array.from({ length: atATime }, async () => {
    while (waiting.length > 0) {
      await examine(waiting.shift());
      progress(++done);
    }
  }));
  const failure = ends.find((end) => end.status === "rejected");
  if (failure) throw failure.reason;
  return tasks.some((task) => task.refusal) ? checked(await askUser(tasks), progress) : tasks;
}

/**
 * askUser shows the refusals, and returns the tasks after the user's choice.
 * @param {Task[]} tasks
 * @returns {Promise<Task[]>}
 */
async function askUser(tasks) {
  /** @type {Task[]} */
  let chosen = [];
  /** @type {(label: string, choose: () => Task[]) => HTMLElement} */
  const button = (label, choose) => element("button", { type: "button", onclick: () => {
    chosen = choose();
    dialog.close();
  } }, label);
  const good = tasks.filter((task) => !task.refusal);
  const facts = tasks.map(factOf);
  const items = [];
  for (const fact of new Set(facts.filter(Boolean))) {
    const group = tasks.filter((_, i) => facts[i] === fact);
    const buttons = (await remediesFor(group[0])).map(([label, apply]) => button(label, () =>
      tasks.map((task, i) => (facts[i] === fact ? apply(task) : task))));
    items.push(element("li", {},
      element("h3", { class: "name" }, namesText(group.map((task) => task.image.name))),
      element("p", { class: "error name" }, buttons.length > 0 ? fact : reason(group[0].refusal, group[0].image.name)),
      element("div", { class: "choices" }, ...buttons)));
  }
  fill(dialog,
    element("h2", { id: "problems-title" }, `Problems with ${tasks.length - good.length} of ${count(tasks.length, "image")}`),
    element("p", { class: "hint" }, "Converting starts when no problem is left. A remedy applies only to the images named above it."),
    element("ul", {}, ...items),
    element("div", { class: "choices" }, good.length > 0 && button(`Skip these and convert ${count(good.length, "image")}`, () => good), button("Cancel", () => [])));
  dialog.showModal();
  await new Promise((resolve) => { dialog.onclose = resolve; });
  return chosen;
}

/**
 * remediesFor tries the remedies. It returns those that leave no refusal, or only one of another kind.
 * @param {Task} task
 * @returns {Promise<Offer[]>}
 */
async function remediesFor(task) {
  if (task.stretch) return offersIfDark;
  const likely = remedies.filter(([, cures]) => cures.test(task.refusal));
  const offers = await Promise.all(likely.map(async ([label, cures, changes]) => {
    const apply = (/** @type {Task} */ { image, order }) => ({ image, order: changed(order, changes(image)) });
    const { refusal, stretch } = await examine(apply(task));
    if (stretch) return [`${label}, stretched to 8 bits`, (/** @type {Task} */ one) => ({ ...apply(one), stretches: true })];
    return cures.test(refusal) ? undefined : [label, apply];
  }));
  return /** @type {Offer[]} */ (offers.filter(Boolean));
}

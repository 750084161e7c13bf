// Starts the page and connects its parts.
import { postJob } from "./api.js";
import { joinBatch } from "./batch.js";
import { cards } from "./cards.js";
import { checked } from "./check.js";
import { showCommands } from "./commands.js";
import { learn } from "./contents.js";
import { cropControls, suitCrops } from "./crop.js";
import { byId, element, later } from "./dom.js";
import { choices, takeDropped } from "./intake.js";
import { attempt } from "./notices.js";
import { known, loadOperations } from "./operations.js";
import { operationsText, output, parameters, showOutput, suitOutput } from "./order.js";
import { current, loadPictures, onPictures, pictures, readings, selected, shareReading, take } from "./pictures.js";
import { preview, refresh, showPreview } from "./preview.js";
import { showReading } from "./reading.js";
import { light } from "./refusal.js";
import { loadResults } from "./results.js";
import { showSaved } from "./saved.js";
import { logIn, session } from "./session.js";
import { keep, loadSettings, setting } from "./settings.js";
import { offerSimilar } from "./similar.js";
import { addControls, addStep, onSteps, setSteps, show as showSteps, steps } from "./steps.js";
import { bandButtons, suitTo } from "./suit.js";
import { watchSystem } from "./system.js";
import { holdsJPEG } from "./tiff.js";
import { count, reason } from "./words.js";

const sections = ["pictures", "results", "system"];

// showSection shows the part of the page that the address names.
function showSection() {
  const name = sections.find((s) => location.hash === `#${s}`) ?? "pictures";
  for (const s of sections) byId(s).hidden = s !== name || s === "pictures" && pictures.length === 0;
  byId("welcome").hidden = name !== "pictures" || pictures.length > 0;
  for (const link of document.querySelectorAll("nav a")) {
    if (link.hash === `#${name}`) link.setAttribute("aria-current", "page");
    else link.removeAttribute("aria-current");
  }
  if (name === "results") attempt(loadResults);
  if (name === "system") watchSystem();
  refresh();
}

const keepOrder = later(500, () => attempt(() => keep("order", { steps, output, readings: readings() })));

/**
 * prepare finds out what the parameters for an image depend on.
 * @param {import("./contents.js").Upload} image
 */
async function prepare(image) {
  await learn(image);
  const asked = String(parameters({ ...image, refusesJPEG: false }));
  const holds = await holdsJPEG(image, parameters);
  if (asked === String(parameters({ ...image, refusesJPEG: false }))) image.refusesJPEG = !holds;
}

let preparedShown; // what the page has shown of that

const prepared = () => JSON.stringify([current?.prepared, current?.contents, Boolean(current?.refusesJPEG)]);

const prepareCurrent = later(100, () => attempt(async () => {
  const image = current;
  if (!image) return;
  try {
    await prepare(image);
  } finally {
    image.prepared = true;
    if (prepared() !== preparedShown) picturesChanged();
  }
}));

function orderChanged() {
  prepareCurrent();
  suitOutput(current);
  preview(current?.prepared ? current : undefined);
  if (current?.prepared) suitCrops(current);
  showCommands(byId("commands").querySelector("div"), current ?? { name: "photo.jpg", reading: {} }, session.tokens);
  keepOrder();
}

let shownBefore = true;

function picturesChanged() {
  if (shownBefore !== pictures.length > 0) {
    shownBefore = pictures.length > 0;
    showSection();
  }
  preparedShown = prepared();
  showConvert();
  showReading(current, shareReading);
  if (suitTo(current)) showSteps();
  if (session.index) offerSimilar(current);
  orderChanged();
}

// The button stays the same element, because a field that loses the focus to it may change the pictures.
const convertButton = element("button", {
  type: "button", class: "main", title: "Ctrl+Enter", "aria-keyshortcuts": "Control+Enter", onclick: () => attempt(convert),
});

/** @param {KeyboardEvent} event */
function convertByKey(event) {
  if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey) || document.querySelector("#pictures[hidden], dialog[open]")) return;
  event.preventDefault();
  convertButton.focus(); // a field takes its value when it loses the focus
  convertButton.click();
}

let converting = false;

function showConvert() {
  const n = selected().length;
  convertButton.textContent = n === 0 ? "Convert" : `Convert ${count(n, "image")}`;
  convertButton.disabled = n === 0 || converting;
  byId("to-convert").hidden = n === 0;
  if (!convertButton.isConnected) byId("convert").append(convertButton);
}

// convert checks all images. Then it starts a job for each group of images that are read and stored in the same way.
async function convert() {
  const images = selected();
  converting = convertButton.disabled = true;
  try {
    if (!output.format) {
      for (const p of images.filter((one) => !/^\.(jpe?g|png|webp|heic)$/.test(one.extension))) await prepare(p); // it may be a TIFF
    }
    const tasks = await checked(images.map((image) => ({ image, order: parameters(image) })), (done) => {
      convertButton.textContent = `Checked ${done} of ${images.length}`;
    });
    if (tasks.length === 0) return;
    let first;
    for (const group of Map.groupBy(tasks, (task) => JSON.stringify(light(task.order))).values()) {
      const job = await postJob(group[0].order, group.map((task) => task.image.id));
      if (first) await attempt(() => joinBatch(job, first));
      first ??= job;
    }
  } catch (error) {
    if (error.status === 400) await loadPictures(); // one may be gone
    throw new Error(reason(error.message, ...operationsText()));
  } finally {
    converting = false;
    showConvert();
    convertButton.focus(); // it lost the focus while it was disabled
  }
  location.hash = "#results";
  byId("results-title").focus();
}

async function start() {
  await logIn();
  await Promise.all([loadOperations(), loadSettings()]);
  const last = setting("order");
  Object.assign(output, last?.output);
  if (output.quality === 95) output.quality = ""; // earlier versions stored this number for no choice
  byId("welcome-choices").replaceChildren(...choices(take, "Choose images", "Choose a folder"));
  byId("list-choices").replaceChildren(...choices(take, "Add images", "Add a folder"));
  takeDropped(take);
  showPreview();
  showOutput(orderChanged);
  byId("cards").replaceChildren(...cards(addStep));
  showSaved();
  addControls("crop", (controls, step, before) => [cropControls(step, before), ...controls]);
  addControls("sharpen", () => [element("p", { class: "hint" }, "This filter blurs first. For photographs, use “Sharpen”.")]);
  addControls("calc", (controls) => [...controls, bandButtons()]);
  setSteps(known(last?.steps));
  onSteps(orderChanged);
  onPictures(picturesChanged);
  await loadPictures();
  addEventListener("focus", () => attempt(loadPictures));
  addEventListener("keydown", convertByKey);
  byId("to-convert").onclick = () => convertButton.focus();
  addEventListener("hashchange", showSection);
  showSection();
  showSteps();
}

attempt(start);

// Starts the page and connects its parts.
import { request } from "./api.js";
import { cards } from "./cards.js";
import { showCommands } from "./commands.js";
import { cropControls } from "./crop.js";
import { byId, element, later } from "./dom.js";
import { choices, takeDropped } from "./intake.js";
import { attempt } from "./notices.js";
import { known, loadOperations } from "./operations.js";
import { operationsText, output, parameters, showOutput } from "./order.js";
import { current, loadPictures, onPictures, pictures, selected, take } from "./pictures.js";
import { loadResults } from "./results.js";
import { showSaved } from "./saved.js";
import { logIn, session } from "./session.js";
import { keep, loadSettings, setting } from "./settings.js";
import { offerSimilar } from "./similar.js";
import { addControls, addStep, onSteps, setSteps, show as showSteps, steps } from "./steps.js";
import { watchSystem } from "./system.js";
import { preview, refresh, showViewer } from "./viewer.js";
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

const keepOrder = later(500, () => attempt(() => keep("order", { steps, output })));

function orderChanged() {
  preview(current);
  showCommands(byId("commands").querySelector("div"), current?.name ?? "photo.jpg", session.tokens);
  keepOrder();
}

let shownBefore = true;

function picturesChanged() {
  if (shownBefore !== pictures.length > 0) {
    shownBefore = pictures.length > 0;
    showSection();
  }
  showConvert();
  if (session.index) offerSimilar(current);
  orderChanged();
}

function showConvert() {
  const n = selected().length;
  const text = n === 0 ? "Convert" : `Convert ${count(n, "picture")}`;
  const button = element("button", { type: "button", class: "main", disabled: n === 0, onclick: () => attempt(convert) }, text);
  byId("convert").replaceChildren(button);
}

async function convert() {
  const form = new FormData();
  for (const [name, value] of [...parameters(), ...selected().map((p) => ["upload", p.id])]) form.append(name, value);
  // If the connection is lost, the same request may arrive twice.
  const headers = { "Idempotency-Key": crypto.getRandomValues(new Uint32Array(4)).join("-") };
  try {
    await request("POST", "v1/jobs", { body: form, headers });
  } catch (error) {
    if (error.status === 400) await loadPictures(); // one may be gone
    throw new Error(reason(error.message, ...operationsText()));
  }
  location.hash = "#results";
  byId("results-title").focus();
}

async function start() {
  await logIn();
  await Promise.all([loadOperations(), loadSettings()]);
  const last = setting("order");
  Object.assign(output, last?.output);
  byId("welcome-choices").replaceChildren(...choices(take, "Choose pictures", "Choose a folder"));
  byId("list-choices").replaceChildren(...choices(take, "Add pictures", "Add a folder"));
  takeDropped(take);
  showViewer();
  showOutput(orderChanged);
  byId("cards").replaceChildren(...cards(addStep));
  showSaved();
  setSteps(known(last?.steps));
  addControls("crop", cropControls);
  onSteps(orderChanged);
  onPictures(picturesChanged);
  await loadPictures();
  addEventListener("focus", () => attempt(loadPictures));
  addEventListener("hashchange", showSection);
  showSection();
  showSteps();
}

attempt(start);

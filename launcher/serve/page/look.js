// What the user of 'halorun view' chooses: the plane, the bands and the range.
import { element, fill } from "./dom.js";

/**
 * look has the parameters of the server. Empty ones stand for the picture's defaults.
 * @type {Record<string, string>}
 */
export const look = { page: "", bands: "", scale: "" };

let changed = () => {};
/** @type {import("./tiles.js").Plane} */
let plane;

/** @type {(name: string, value: string) => void} */
function set(name, value) {
  look[name] = value;
  changed();
}

/** @type {(text: string, control: HTMLElement) => HTMLElement} */
const labelled = (text, control) => element("label", {}, element("span", {}, text), control);

const mode = element("select", { id: "mode", onchange: chooseBands });
const pickers = ["Red", "Green", "Blue"].map((text) => labelled(text, element("select", { onchange: chooseBands })));
const bands = element("div", { class: "bands", hidden: true }, labelled("Bands", mode), ...pickers);
const [black, white] = ["black", "white"].map((id) => element("input", { id, type: "number", step: "any", required: true, oninput: chooseRange }));
const auto = element("input", { id: "auto", type: "checkbox", onchange: chooseAuto });
const planeName = element("span", { class: "name" });

export const choices = element("div", { class: "look" }, bands,
  element("div", {}, labelled("Black", black), labelled("White", white), element("label", {}, auto, "Auto")));

/**
 * @param {{pages: number, places: ?number[][], page: number, bands: string, scale: string}} start has the
 *   presets of the command line
 * @param {() => void} show is called after each choice
 */
export function startLook({ pages, places, page, bands: chosen, scale }, show) {
  Object.assign(look, { page: String(page), bands: chosen, scale });
  changed = show;
  const named = places?.length === pages;
  const all = named ? places : Array.from({ length: pages }, (_, n) => [n]);
  const at = [...all[page - 1]];
  const sliders = (named ? ["Z", "Channel", "Time"] : ["Plane"]).map((name, axis) =>
    slider(name, 1 + all.reduce((most, place) => Math.max(most, place[axis]), 0), at[axis] + 1, (value) => {
      at[axis] = value - 1;
      set("page", String(1 + all.findIndex((place) => place.every((n, i) => n === at[i]))));
    })).filter(Boolean);
  (sliders.find((s) => s.dataset.axis === "Channel") ?? sliders.at(-1))?.append(planeName);
  choices.prepend(...sliders);
}

/**
 * slider returns the controls for an axis of a stack, unless it has only one plane.
 * @type {(name: string, size: number, value: number, moved: (value: number) => void) => HTMLElement | false}
 */
function slider(name, size, value, moved) {
  const inputs = ["number", "range"].map((type) => element("input", {
    type, min: 1, max: size, value, required: type === "number", "aria-label": type === "range" && `${name}, from 1 to ${size}`,
    oninput: ({ target }) => {
      if (!target.validity.valid) return;
      inputs.find((other) => other !== target).value = target.value;
      moved(target.valueAsNumber);
    },
  }));
  return size > 1 && element("div", { class: "plane", "data-axis": name }, labelled(name, inputs[0]), `of ${size}`, inputs[1]);
}

/** @param {import("./tiles.js").Plane} p the plane that is shown now */
export function showChoices(p) {
  const option = (/** @type {string | number} */ value, /** @type {string} */ text) => element("option", { value }, text);
  if (JSON.stringify([p.bands, p.colours]) !== JSON.stringify([plane?.bands, plane?.colours])) {
    fill(mode, p.colours && option("", "Colours"), option(1, "One band"), p.bands.length > 1 && option(3, "Three bands"));
    for (const [i, { control }] of pickers.entries()) {
      fill(control, ...p.bands.map((name, n) => option(n + 1, name ? `${n + 1}: ${name}` : `Band ${n + 1}`)));
      control.value = Math.min(i + 1, p.bands.length);
    }
  }
  plane = p;
  planeName.textContent = p.bands.length === 1 ? p.bands[0] : "";
  bands.hidden = p.bands.length === 1 && !p.colours;
  mode.value = p.shown.length || "";
  for (const [i, picker] of pickers.entries()) {
    picker.hidden = i >= p.shown.length;
    if (!picker.hidden) picker.control.value = p.shown[i];
  }
  pickers[0].firstChild.textContent = p.shown.length === 1 ? "Grey" : "Red";
  auto.checked = look.scale === "auto" || (!look.scale && p.sample_type !== "uint8");
}

function chooseBands() {
  set("bands", pickers.slice(0, Number(mode.value)).map(({ control }) => control.value).join());
}

function chooseRange() {
  auto.checked = false;
  const wrong = !(black.valueAsNumber < white.valueAsNumber);
  white.setCustomValidity(wrong ? "White must be greater than black." : "");
  if (!wrong) set("scale", `${black.valueAsNumber},${white.valueAsNumber}`);
}

// Without the automatic range, 8 bits are shown as they are, and other samples keep the present range.
function chooseAuto() {
  if (!auto.checked && plane.sample_type !== "uint8") {
    chooseRange();
    return;
  }
  white.setCustomValidity("");
  set("scale", auto.checked ? "auto" : "");
}

/** @param {string[]} range the samples that the server shows as black and white */
export function showRange(range) {
  if ([black, white].includes(document.activeElement) && !auto.checked) return; // the user is typing
  [black.value, white.value] = range;
  white.setCustomValidity("");
}

// What the user of 'halorun view' chooses: the plane, the bands and their ranges.
import { element, fill } from "./dom.js";

/**
 * look has the parameters of the server. Empty ones stand for the picture's defaults.
 * @type {Record<string, string>}
 */
export const look = { page: "", bands: "", scale: "" };

let changed = () => {};
/** @type {import("./tiles.js").Plane} */
let plane;
let shared = ""; // the scale of the bands that have none of their own
/** @type {Map<number, string>} the ranges that the user has given to single bands */
const own = new Map();

/** @type {(name: string, value: string) => void} */
function set(name, value) {
  look[name] = value;
  changed();
}

/** @type {(text: string, control: HTMLElement) => HTMLElement} */
const labelled = (text, control) => element("label", {}, element("span", {}, text), control);

const mode = element("select", { id: "mode", onchange: chooseBands });
/** @type {(HTMLElement & {control?: any})[]} labels of lists */
const pickers = ["Red", "Green", "Blue"].map((text) => labelled(text, element("select", { onchange: chooseBands })));
const bands = element("div", { class: "bands", hidden: true }, labelled("Bands", mode));
const ranges = pickers.map((_, i) => {
  const inputs = ["black", "white"].map((id) => element("input", { id: id + (i || ""), type: "number", step: "any", required: true, oninput: () => chooseRange(i) }));
  return { inputs, box: element("div", { class: "range", hidden: i > 0 }, labelled("Black", inputs[0]), labelled("White", inputs[1])) };
});
const groups = pickers.map((picker) => element("div", { class: "bands" }, picker));
const auto = element("input", { id: "auto", type: "checkbox", onchange: chooseAuto });
const planeName = element("span", { class: "name" });

const together = element("div", {}, ranges[0].box, element("label", {}, auto, "Auto"));

export const choices = element("div", { class: "look" }, bands, ...groups, together);

/**
 * @param {{pages: number, places: ?number[][], paged: boolean, page: number, bands: string, scale: string}} start
 *   has the presets of the command line
 * @param {() => void} show is called after each choice
 */
export function startLook({ pages, places, paged, page, bands: chosen, scale }, show) {
  Object.assign(look, { page: String(page), bands: chosen, scale });
  changed = show;
  shared = scale;
  const named = places?.length === pages;
  const all = named ? places : Array.from({ length: pages }, (_, n) => [n]);
  const at = [...all[page - 1]];
  const sliders = (named ? ["Z", !paged && "Channel", "Time"] : ["Plane"]).map((name, axis) => name &&
    slider(name, 1 + all.reduce((most, place) => Math.max(most, place[axis]), 0), at[axis] + 1, (value) => {
      at[axis] = value - 1;
      set("page", String(1 + all.findIndex((place) => place.every((n, i) => n === at[i]))));
    })).filter((s) => s instanceof HTMLElement);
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
      fill(control, ...p.bands.map((name, n) => option(n + 1, name ? `${n + 1}: ${name}` : `Band ${n + 1}`)), option(0, "None"));
      control.value = Math.min(i + 1, p.bands.length);
    }
  }
  plane = p;
  planeName.textContent = p.bands.length === 1 ? p.bands[0] : "";
  bands.hidden = p.bands.length === 1 && !p.colours;
  mode.value = p.shown.length || "";
  for (const [i, picker] of pickers.entries()) {
    groups[i].hidden = bands.hidden || i >= p.shown.length;
    if (i < p.shown.length) picker.control.value = p.shown[i];
  }
  pickers[0].firstChild.textContent = p.shown.length === 1 ? "Grey" : "Red";
  pickers[0].control.lastChild.disabled = p.shown.length === 1;
  setScale();
}

function chooseBands() {
  const chosen = pickers.slice(0, Number(mode.value)).map(({ control }) => Number(control.value));
  if (chosen.length > 0 && !chosen.some(Boolean)) chosen[0] = plane.shown.find(Boolean) ?? 1;
  set("bands", chosen.join());
}

// isApart reports whether each band has a range of its own.
const isApart = () => plane.separate && !shared.includes(",");

function setScale() {
  const edited = isApart() && plane.shown.some((band) => own.has(band));
  look.scale = edited ? plane.shown.map((band) => own.get(band) ?? shared).join(";") : shared;
  auto.checked = !edited && (shared === "auto" || (!shared && plane.auto));
  const beside = isApart() && plane.shown.length > 1;
  for (const [i, { box, inputs }] of ranges.entries()) {
    box.hidden = beside ? plane.shown[i] === 0 : i > 0;
    const parent = beside ? groups[i] : together;
    if (box.parentNode !== parent) parent.insertBefore(box, beside ? null : parent.lastChild); // a move ends typing
    for (const [end, input] of inputs.entries()) input.ariaLabel = beside ? `${["Black", "White"][end]} of ${["red", "green", "blue"][i]}` : null;
  }
}

/** @param {...number} edited places in ranges */
function chooseRange(...edited) {
  auto.checked = false;
  for (const i of edited) {
    const [black, white] = ranges[i].inputs;
    const wrong = !(black.valueAsNumber < white.valueAsNumber);
    white.setCustomValidity(wrong ? "White must be greater than black." : "");
    if (wrong) return;
    const range = `${black.valueAsNumber},${white.valueAsNumber}`;
    if (isApart()) own.set(plane.shown[i], range);
    else shared = range;
  }
  setScale();
  changed();
}

// Without the automatic range, bands get the file's range or that of 8 bits. Others keep the present one.
function chooseAuto() {
  if (!auto.checked && plane.auto) {
    chooseRange(...[0, 1, 2].filter((i) => !ranges[i].box.hidden));
    return;
  }
  own.clear();
  shared = auto.checked ? "auto" : "";
  setScale();
  changed();
}

/** @param {string[]} ends the samples that the server shows as black and white, for all bands or for each */
export function showRange(ends) {
  for (const [i, { inputs }] of ranges.slice(0, ends.length / 2).entries()) {
    if (inputs.includes(document.activeElement) && !auto.checked) continue; // the user is typing
    [inputs[0].value, inputs[1].value] = ends.slice(2 * i);
    inputs[1].setCustomValidity("");
  }
}

// What the user orders: the steps, and the format, quality and size of the results.
import { byId, element, fill, newId } from "./dom.js";
import { steps } from "./steps.js";
import { textOf } from "./operations.js";
import { offered } from "./formats.js";
import { storage, storageText } from "./tiff.js";
import { labels } from "./words.js";

const formats = Object.fromEntries([["", "As before"], ...offered.map((f) => [f.extensions[0], `${f.title}, ${f.purpose}`])]);
const lossy = offered.filter((f) => f.quality).map((f) => `${f.title}s`).join(" and ");

// chosen returns what the format of the results can do.
const chosen = () => offered.find((f) => f.extensions[0] === output.format) ?? { alpha: true, quality: true };

// An empty quality is the default of convert.
export const output = { format: "", quality: "", side: "", alpha: true, srgb: false, strip: false };

const restingQuality = 85; // where the slider stands while no quality is chosen

// operationsText returns the operations of the order as text, as textOf does. The size comes last.
export function operationsText(contentOf) {
  const all = steps.map((step) => textOf(step, contentOf));
  if (output.side) all.push(`thumbnail:fit=${output.side}x${output.side}`);
  return all;
}

/**
 * readingFlags returns the flags that choose the samples of an image.
 * @type {(image: import("./contents.js").Upload) => Record<string, string>}
 */
export function readingFlags({ reading, contents }) {
  const flat = { background: "white", ...reading };
  if (!output.alpha && chosen().alpha) return flat;
  const dropsAlpha = reading.bands && contents?.alpha !== false; // as a choice of bands does by default
  return dropsAlpha ? { "keep-alpha": "true", ...flat } : reading;
}

/**
 * flagsFor returns the flags of 'halorun convert' for an image.
 * @type {(image: import("./contents.js").Upload) => Record<string, string>}
 */
export function flagsFor(image) {
  const flags = { ...readingFlags(image), ...output.format ? { format: output.format } : storage(image) };
  if (output.srgb) flags.profile = "srgb";
  if (output.strip) flags.strip = "gps";
  if (output.quality && chosen().quality) flags.quality = String(output.quality);
  return flags;
}

// parameters returns the whole order for a picture.
export const parameters = (picture, contentOf) => [...operationsText(contentOf).map((op) => ["op", op]), ...Object.entries(flagsFor(picture))];

function control(label, make) {
  const id = newId("output");
  return element("div", { class: "control" }, element("label", { for: id }, label), ...make(id));
}

// removePosition orders results without a position from now on.
export function removePosition() {
  if (!output.strip) byId("strip").click();
}

const positionKind = element("span");

/**
 * suitOutput says in the controls what they mean for the image in view.
 * @param {import("./contents.js").Upload | undefined} image
 */
export function suitOutput(image) {
  const stored = image && storageText(image);
  byId("encoding").querySelector("option").textContent = formats[""] + (stored ? ` (${stored})` : "");
  positionKind.textContent = image?.contents?.georeferenced ? " on the map" : " (GPS)";
  const [slider, field] = byId("encoding").querySelectorAll("input");
  slider.value = output.quality || image && flagsFor(image).quality || restingQuality;
  field.value = output.quality;
}

// showOutput shows the controls for the results. changed is called after each change.
export function showOutput(changed) {
  const set = (key, value) => {
    output[key] = value;
    for (const part of [quality, alpha]) part.hidden = !part.suits();
    changed();
  };
  const toggle = (key, label) => element("label", { class: "control bool" },
    element("input", { id: key, type: "checkbox", checked: output[key], onchange: (e) => set(key, e.target.checked) }), label);
  const format = control(labels.format, (id) => [element("select", { id, onchange: (e) => set("format", e.target.value) },
    ...Object.entries(formats).map(([value, label]) => element("option", { value, selected: value === output.format }, label)))]);
  const quality = control(labels.quality, (id) => [element("input", {
    id, type: "range", min: 1, max: 100, title: `Quality of ${lossy}`, oninput: (e) => set("quality", e.target.value),
  }), element("input", {
    type: "number", min: 1, max: 100, placeholder: "auto", "aria-label": `${labels.quality}, exactly`,
    oninput: (e) => { if (e.target.validity.valid) set("quality", e.target.value); },
  })]);
  quality.suits = () => chosen().quality;
  const size = control("Longest side", (id) => [element("input", {
    id, type: "number", min: 1, max: 100000, placeholder: "as before", value: output.side,
    oninput: (e) => { if (e.target.validity.valid) set("side", e.target.value); },
  }), element("span", {}, "pixels")]);
  const alpha = toggle("alpha", labels["keep-alpha"]);
  alpha.suits = () => chosen().alpha;
  for (const part of [quality, alpha]) part.hidden = !part.suits();
  fill(byId("size"), size);
  fill(byId("output"), alpha, toggle("srgb", labels.profile), toggle("strip", element("span", {}, labels.strip, positionKind)));
  fill(byId("encoding"), format, quality);
}

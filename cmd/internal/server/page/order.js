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

const usualQuality = 95;

export const output = { format: "", quality: usualQuality, side: "", alpha: true, srgb: false, strip: false };

let qualityMoved = false; // so the user can also choose the usual quality

/**
 * qualityFor returns the quality of an image's result. JPEG tiles keep theirs unless the user has chosen one.
 * @param {import("./contents.js").Upload | undefined} image
 */
function qualityFor(image) {
  if (qualityMoved || output.quality !== usualQuality || output.format || !image) return output.quality;
  return (storage(image).compression === "jpeg" && image.contents.quality) || usualQuality;
}

// operationsText returns the operations of the order as text, as textOf does. The size comes last.
export function operationsText(contentOf) {
  const all = steps.map((step) => textOf(step, contentOf));
  if (output.side) all.push(`thumbnail:fit=${output.side}x${output.side}`);
  return all;
}

// keeping returns the parameters that keep all that a result can hold. Transparent parts that it cannot hold get white.
export function keeping() {
  const keep = output.alpha && chosen().alpha ? [["keep-alpha", "true"]] : [];
  return [["keep-all", "true"], ...keep, ["background", "white"]];
}

// parameters returns the whole order for a picture.
export function parameters(picture, contentOf) {
  const all = [...operationsText(contentOf).map((op) => ["op", op]), ...keeping(), ...Object.entries(picture.reading)];
  if (output.srgb) all.push(["profile", "srgb"]);
  if (output.strip) all.push(["strip", "gps"]);
  all.push(...Object.entries(output.format ? { format: output.format } : storage(picture)));
  const quality = qualityFor(picture);
  if (quality !== usualQuality && chosen().quality) all.push(["quality", String(quality)]);
  return all;
}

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
  for (const shown of byId("encoding").querySelectorAll("input, output")) shown.value = qualityFor(image);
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
    id, type: "range", min: 1, max: 100, value: output.quality, title: `Quality of ${lossy}`,
    oninput: (e) => {
      qualityMoved = true;
      set("quality", Number(e.target.value));
    },
  }), element("output", {}, String(output.quality))]);
  quality.suits = () => chosen().quality;
  const size = control("Longest side", (id) => [element("input", {
    id, type: "number", min: 1, max: 100000, placeholder: "as before", value: output.side,
    oninput: (e) => { if (e.target.validity.valid) set("side", e.target.value); },
  }), element("span", {}, "pixels")]);
  const alpha = toggle("alpha", labels["keep-alpha"]);
  alpha.suits = () => chosen().alpha;
  for (const part of [quality, alpha]) part.hidden = !part.suits();
  fill(byId("output"), size, alpha, toggle("srgb", labels.profile), toggle("strip", element("span", {}, labels.strip, positionKind)));
  fill(byId("encoding"), format, quality);
}

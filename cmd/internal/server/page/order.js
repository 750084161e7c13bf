// What the user orders: how pictures are read, the steps, and the format, quality and size of the results.
import { byId, element, fill, later, newId } from "./dom.js";
import { steps } from "./steps.js";
import { textOf } from "./operations.js";
import { offered } from "./formats.js";
import { labels } from "./words.js";

const formats = Object.fromEntries([["", "As before"], ...offered.map((f) => [f.extensions[0], `${f.title}, ${f.purpose}`])]);
const lossy = offered.filter((f) => f.quality).map((f) => `${f.title}s`).join(" and ");

// chosen returns what the format of the results can do.
const chosen = () => offered.find((f) => f.extensions[0] === output.format) ?? { alpha: true, quality: true };

const usualQuality = 95;

export const output = { format: "", quality: usualQuality, side: "", alpha: true, srgb: false, strip: false };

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
  if (output.format) all.push(["format", output.format]);
  if (output.quality !== usualQuality && chosen().quality) all.push(["quality", String(output.quality)]);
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
  const number = element("output", {}, String(output.quality));
  const quality = control(labels.quality, (id) => [element("input", {
    id, type: "range", min: 1, max: 100, value: output.quality, title: `Quality of ${lossy}`,
    oninput: (e) => {
      number.value = e.target.value;
      set("quality", Number(e.target.value));
    },
  }), number]);
  quality.suits = () => chosen().quality;
  const size = control("Longest side", (id) => [element("input", {
    id, type: "number", min: 1, max: 100000, placeholder: "as before", value: output.side,
    oninput: (e) => { if (e.target.validity.valid) set("side", e.target.value); },
  }), element("span", {}, "pixels")]);
  const alpha = toggle("alpha", labels["keep-alpha"]);
  alpha.suits = () => chosen().alpha;
  for (const part of [quality, alpha]) part.hidden = !part.suits();
  fill(byId("output"), size, alpha, toggle("srgb", labels.profile), toggle("strip", labels.strip));
  fill(byId("encoding"), format, quality);
}

const readingFields = {
  page: { type: "number", min: 1, placeholder: "page or frame, from 1" },
  project: { type: "text", placeholder: "such as max along z, or t:median" },
  bands: { type: "text", placeholder: "such as 4,3,2, or DAPI" },
  scale: { type: "text", placeholder: "black,white such as 0,4095, or auto" },
  depth: { type: "text", placeholder: "keep, 8, 16 or float" },
  nodata: { type: "text", placeholder: "a number, nan, file or none" },
};

let readingShown; // the picture

// showReading shows the controls for reading a picture. They open if it cannot be read without them. share
// gives their values to other pictures.
export function showReading(picture, share) {
  const box = byId("reading");
  box.hidden = !picture;
  if (!picture) return;
  const names = Object.keys(readingFields);
  if (picture !== readingShown) {
    readingShown = picture;
    box.open = box.classList.toggle("needed", names.some((name) => picture.reading[name]));
    fill(box.querySelector("div"),
      ...names.map((name) => control(labels[name], (id) => {
        const apply = () => picture.read({ ...picture.reading, [name]: input.value.trim().replaceAll(/\s*,[\s,]*|(?<=\d)\s+(?=[-\d])/g, ",") });
        const input = element("input", { id, name, ...readingFields[name], value: picture.reading[name], oninput: later(500, apply), onchange: apply });
        return [input];
      })),
      element("button", { type: "button", class: "link", onclick: share }, `Use for all ${picture.extension} pictures, not only this one`));
  }
  if (names.some((name) => picture.error?.includes(`“${labels[name]}”`))) box.open = box.classList.toggle("needed", true);
}

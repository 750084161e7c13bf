// What the user orders: the steps, and the format, quality and size of the results.
import { byId, element, newId } from "./dom.js";
import { steps } from "./steps.js";
import { textOf } from "./operations.js";
import { offered } from "./formats.js";

const formats = Object.fromEntries([["", "As before"], ...offered.map((f) => [f.extensions[0], `${f.title}, ${f.purpose}`])]);
const lossy = offered.filter((f) => f.quality).map((f) => `${f.title}s`).join(" and ");

// chosen returns what the format of the results can do.
const chosen = () => offered.find((f) => f.extensions[0] === output.format) ?? { alpha: true, quality: true };

const usualQuality = 95;

export const output = { format: "", quality: usualQuality, side: "", alpha: true };

// operationsText returns the operations of the order as text, as textOf does. The size comes last.
export function operationsText(contentOf) {
  const all = steps.map((step) => textOf(step, contentOf));
  if (output.side) all.push(`thumbnail:fit=${output.side}x${output.side}`);
  return all;
}

// pixelParameters returns the parameters on which the pixels depend.
export function pixelParameters(contentOf) {
  return [...operationsText(contentOf).map((op) => ["op", op]), ...transparency()];
}

// transparency returns the parameters for transparent parts. Formats that cannot hold them get white.
export function transparency() {
  const keep = output.alpha && chosen().alpha ? [["keep-alpha", "true"]] : [];
  return [...keep, ["background", "white"]];
}

// parameters returns the whole order.
export function parameters(contentOf) {
  const all = pixelParameters(contentOf);
  if (output.format) all.push(["format", output.format]);
  if (output.quality !== usualQuality && chosen().quality) all.push(["quality", String(output.quality)]);
  return all;
}

// showOutput shows the controls for the results. changed is called after each change.
export function showOutput(changed) {
  const set = (key, value) => {
    output[key] = value;
    for (const part of [quality, alpha]) part.hidden = !part.suits();
    changed();
  };
  const control = (label, make) => {
    const id = newId("output");
    return element("div", { class: "control" }, element("label", { for: id }, label), ...make(id));
  };
  const format = control("Format", (id) => [element("select", { id, onchange: (e) => set("format", e.target.value) },
    ...Object.entries(formats).map(([value, label]) => element("option", { value, selected: value === output.format }, label)))]);
  const number = element("output", {}, String(output.quality));
  const quality = control(`Quality of ${lossy}`, (id) => [element("input", {
    id, type: "range", min: 1, max: 100, value: output.quality,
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
  const alpha = control("Keep transparent parts", (id) => [element("input", { id, type: "checkbox", checked: output.alpha, onchange: (e) => set("alpha", e.target.checked) })]);
  alpha.suits = () => chosen().alpha;
  for (const part of [quality, alpha]) part.hidden = !part.suits();
  byId("output").replaceChildren(format, quality, size, alpha);
}

// Controls for the parameters of an operation.
import { element, newId } from "./dom.js";
import { argument, samples } from "./operations.js";

// control returns the control for a parameter of a step. changed gets the new value as text, and
// the name of the file that contained it, if there is one.
export function control(step, p, changed) {
  const value = argument(step, p);
  const id = newId("control");
  if (p.file === "a PNG or JPEG") return element("div", { class: "control", title: p.doc }, ...file(p, id, step.files?.[p.name], changed));
  const make = p.level ? level : p.of_side ? length : { int: number, float: number, bool: checkbox, choice }[p.kind] ?? text;
  return element("div", { class: `control ${p.kind}`, title: p.doc }, ...make(p, id, value, changed));
}

const label = (p, id) => element("label", { for: id }, p.label);

// number returns a slider for usual values, and a field for all allowed ones.
function number(p, id, value, changed) {
  const onlyOdd = p.odd && p.min % 2 === 1; // not if 0 is allowed
  const slider = element("input", {
    id, type: "range", min: p.usual.min, max: p.usual.max, step: p.step, value,
    oninput: () => {
      field.value = slider.value;
      changed(slider.value);
    },
  });
  const field = element("input", {
    type: "number", min: p.min, max: p.max, step: p.kind === "float" ? "any" : onlyOdd ? 2 : 1, value, "aria-label": `${p.label}, exactly`,
    oninput: () => {
      if (!field.validity.valid || field.value === "") return;
      slider.value = field.value;
      changed(field.value);
    },
  });
  return [label(p, id), slider, field];
}

/**
 * level returns a slider with the scale of 8 bits, and a field for units of the samples or a percentage.
 * @param {{label: string, usual: {min: number, max: number}, step: number}} p
 * @param {string} id
 * @param {string} value
 * @param {(value: string) => void} changed
 */
function level(p, id, value, changed) {
  const white = 255;
  const position = (/** @type {string} */ text) => (text.endsWith("%") ? parseFloat(text) * white / 100 : text);
  const slider = element("input", {
    id, type: "range", min: p.usual.min, max: p.usual.max, step: p.step, value: position(value),
    oninput: () => {
      field.value = samples.deep ? `${(100 * slider.value / white).toFixed(1)}%` : slider.value;
      changed(field.value);
    },
  });
  const field = percentField(p, value, (text) => {
    slider.value = position(text);
    changed(text);
  });
  return [label(p, id), slider, field];
}

// length returns a field for pixels or a percentage, and a slider with the field's unit.
function length(p, id, value, changed) {
  let unit = "%";
  const slider = element("input", {
    id, type: "range",
    oninput: () => {
      field.value = slider.value + unit;
      changed(field.value);
    },
  });
  const follow = (text) => {
    unit = Number(text) ? "" : "%";
    slider.max = unit ? 100 : p.usual.max;
    slider.value = parseFloat(text);
  };
  const field = percentField(p, value, (text) => {
    follow(text);
    changed(text);
  });
  follow(value);
  return [label(p, id), slider, field];
}

// percentField returns a field for a number that may end in %.
const percentField = (p, value, changed) => element("input", {
  type: "text", class: "level", inputmode: "decimal", pattern: "-?[0-9]*\\.?[0-9]+%?", value, "aria-label": `${p.label}, exactly`,
  oninput: ({ target }) => {
    if (target.validity.valid && target.value !== "") changed(target.value);
  },
});

const checkbox = (p, id, value, changed) => [
  element("input", { id, type: "checkbox", checked: value === "true", onchange: (e) => changed(String(e.target.checked)) }),
  label(p, id),
];

const choice = (p, id, value, changed) => [
  label(p, id),
  element("select", { id, onchange: (e) => changed(e.target.value) },
    ...p.choices.map((c) => element("option", { value: c, selected: c === value }, c))),
];

function text(p, id, value, changed) {
  const hint = newId("hint");
  return [
    label(p, id),
    element("input", { id, type: "text", value, "aria-describedby": hint, oninput: (e) => changed(e.target.value.trim()) }),
    element("small", { id: hint }, p.doc.replace(/^@FILE\S*,/, "")),
  ];
}

// file returns a field for a picture, whose content becomes the argument. The name is that of the present one.
function file(p, id, name, changed) {
  const present = element("small", {}, name ?? "");
  const input = element("input", { id, type: "file", accept: "image/png,image/jpeg", onchange: async ({ target: { files: [chosen] } }) => {
    if (!chosen) return;
    present.remove(); // the field itself shows the new name
    changed(await base64Of(chosen), chosen.name);
  } });
  return [label(p, id), input, present];
}

// base64Of returns the content of a file in the base64 of addresses.
async function base64Of(chosen) {
  const bytes = new Uint8Array(await chosen.arrayBuffer());
  let binary = "";
  for (let i = 0; i < bytes.length; i += 8192) binary += String.fromCharCode(...bytes.subarray(i, i + 8192));
  return btoa(binary).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

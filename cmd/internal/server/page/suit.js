// Suits the controls of steps to the image in view.
import { bandsOf, chosenBands, depthOf } from "./contents.js";
import { element } from "./dom.js";

/**
 * @typedef {import("./contents.js").Upload} Upload
 * @typedef {{name: string, label: string, doc: string, default: unknown, choices?: string[], usual?: {min: number, max: number}}} Parameter
 */

let facts = { depth: 1, map: false, toScale: false, bands: /** @type {string[][]} */ ([]) };

/**
 * suitTo sets the image in view, and reports whether the controls must change.
 * @param {Upload | undefined} image
 */
export function suitTo(image) {
  if (!image?.contents) return false;
  const before = JSON.stringify(facts);
  const bands = image.reading.bands ? chosenBands(image) : bandsOf(image);
  facts = {
    depth: depthOf(image), map: image.contents.georeferenced, toScale: image.contents.to_scale,
    bands: bands.map(({ label, word }, i) => [label, word || `b${i + 1}`]),
  };
  return JSON.stringify(facts) !== before;
}

/**
 * suited returns a parameter with the values that are of use for the image, or undefined if it is of none.
 * What the user has set stays in view.
 * @param {Parameter} p
 * @param {string | undefined} value
 * @returns {Parameter | undefined}
 */
export function suited(p, value) {
  const flat = facts.depth < 2;
  const alongZ = /^(z|.*-z|planes|voxel|over)$/.test(p.name);
  const useless = p.name === "polygons" || alongZ && flat || p.name === "bbox" && !facts.map && !facts.toScale || /^(pixel|voxel)$/.test(p.name) && !facts.toScale;
  if (useless) return value === undefined || value === String(p.default) ? undefined : p;
  if (p.name === "bbox" && !facts.map) return { ...p, label: "Box with a unit", doc: "left, top, right and bottom, such as 10 10 60 60 um" };
  if (p.name === "connectivity" && flat) return { ...p, choices: p.choices.filter((c) => ["4", "8", value].includes(c)) };
  if (p.name === "gravity") return { ...p, choices: p.choices.filter((c) => !/north|south|west|east|center/.test(c)) }; // synonyms
  if (p.name === "z") return { ...p, usual: { min: 0, max: facts.depth - 1 } };
  if (p.name === "planes") return { ...p, usual: { min: 0, max: facts.depth } };
  return p;
}

/** bandButtons returns buttons that write the image's bands into the formula of their step. */
export function bandButtons() {
  const insert = (/** @type {string} */ word) => {
    const field = list.closest("li").querySelector("input[type=text]");
    field.setRangeText(word, field.selectionStart, field.selectionEnd, "end");
    field.dispatchEvent(new Event("input"));
    field.focus();
  };
  const list = element("div", { class: "many", role: "group", "aria-label": "Insert a band into the formula" },
    ...facts.bands.map(([label, word]) => element("button", { type: "button", title: `Insert ${word}`, onclick: () => insert(word) }, label)));
  return element("div", {}, element("small", {}, "Insert a band:"), list);
}

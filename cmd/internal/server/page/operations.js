// The operations that the server knows, and the text of a call such as "blur:size=5".
import { getJSON } from "./api.js";

export let operations = [];

export async function loadOperations() {
  operations = await getJSON("v1/ops");
}

export const operation = (name) => operations.find((d) => d.name === name);

/**
 * A step is an operation with its arguments as text, by name. Missing ones have their defaults.
 * Its files are the names of the files from which arguments were read.
 * @typedef {{name: string, args: Record<string, string>, files?: Record<string, string>}} Step
 * @typedef {import("./suit.js").Parameter} Parameter
 */

// newStep returns the step that the example of an operation shows. Its files do not
// exist, its negative lengths would be hard to understand, and its filter does not suit every image.
export function newStep(name) {
  if (name === "crop") return { name, args: {} }; // its rectangle starts as the whole image
  const text = operation(name).example ?? name;
  const args = name === "components" ? { show: "colours" } : {}; // few formats hold labels
  for (const part of text.slice(text.indexOf(":") + 1).split(/,(?=[a-z-]+=)/)) {
    const [key, value] = part.split(/=(.*)/);
    const p = parameter(name, key);
    if (p && value && key !== "filter" && !value.startsWith("@") && !(Number(value) < p.usual?.min)) args[key] = value;
  }
  return { name, args: name === "brightness-contrast" ? { alpha: "1", beta: "0" } : args };
}

export const canvas = { label: "Put on a canvas", doc: "fits the image into a box of one colour", args: { canvas: "1000x1000", value: "white" } };

/**
 * definitionOf returns the operation of a step. A thumbnail on a canvas has its own name, and its canvas as its only size.
 * @param {Step} step
 */
export function definitionOf({ name, args }) {
  const d = operation(name);
  if (name !== "thumbnail" || !args.canvas) return d;
  const first = Object.keys(canvas.args).map((key) => parameter(name, key));
  const others = d.params.filter((p) => p.name !== "fit" && p.name !== "fill"); // these would replace the canvas
  return { ...d, label: canvas.label, params: [...new Set([...first, ...others])] };
}

export const parameter = (name, key) => operation(name).params.find((p) => p.name === key);

// samples says whether the picture in view has more than 8 bits.
export const samples = { deep: false };

/**
 * defaultOf returns the value of a parameter that is left out. The size of a blur follows its sigma.
 * @type {(step: Step, p: Parameter) => string}
 */
const defaultOf = ({ args }, p) => p.name === "size" && Number(args.sigma) ? "0" : String(p.default);

/**
 * argument returns the value of a parameter. It may follow another one until the user sets it.
 * @type {(step: Step, p: Parameter) => string}
 */
export function argument(step, p) {
  return step.args[p.name] ?? defaultOf(step, p);
}

// A step takes its size in only one of these ways. The same holds for its place.
const sizes = [["x", "y", "width", "height", "ratio"], ["bbox"], ["fit"], ["fill"], ["canvas"]];
const places = [["x", "y"], ["gravity"], ["bbox"]];

/**
 * setArgument sets an argument of a step. One way to give a size or a place replaces the others.
 * @type {(step: {args: Record<string, string>}, name: string, value: string) => void}
 */
export function setArgument({ args }, name, value) {
  for (const ways of [sizes, places]) {
    const own = ways.find((way) => way.includes(name));
    if (own) for (const key of ways.filter((way) => way !== own).flat()) delete args[key];
  }
  args[name] = value;
}

/**
 * needed reports whether a call must state a parameter. The numbers of brightness-contrast have their defaults only together.
 * @type {(step: Step, p: Parameter) => boolean}
 */
const needed = (step, p) => argument(step, p) !== defaultOf(step, p) || (step.name === "brightness-contrast" && p.name !== "negative");

/**
 * textOf returns a step as text. The content of files is replaced by what contentOf returns for their names.
 * @type {(step: Step, contentOf?: (file: string) => string) => string}
 */
export function textOf(step, contentOf) {
  const args = operation(step.name).params
    .filter((p) => needed(step, p))
    .map((p) => `${p.name}=${contentOf && step.files?.[p.name] ? contentOf(step.files[p.name]) : argument(step, p)}`);
  return [step.name, args.join(",")].filter(Boolean).join(":");
}

// known returns the steps that the server still knows.
export const known = (steps) => (steps ?? []).filter((s) => operation(s.name));

export const labelsOf = (steps) => steps.map((s) => definitionOf(s).label).join(", ");

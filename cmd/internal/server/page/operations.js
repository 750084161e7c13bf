// The operations that the server knows, and the text of a call such as "blur:size=5".
import { getJSON } from "./api.js";
import { defaultParams } from "./defaults.js";

export let operations = [];

export async function loadOperations() {
  operations = await getJSON("v1/ops");
}

export const operation = (name) => operations.find((d) => d.name === name);

/**
 * A step is an operation with its arguments as text, by name. Missing ones have the defaults of the HTTP API, so that saved
 * steps keep their meaning. Its files are the names of the files from which arguments were read.
 * @typedef {{name: string, args: Record<string, string>, files?: Record<string, string>}} Step
 * @typedef {import("./suit.js").Parameter} Parameter
 */

// newStep returns the step that the example of an operation shows, with the defaults of convert. Its files do not
// exist, and its negative lengths would be hard to understand.
export function newStep(name) {
  if (name === "crop") return { name, args: {} }; // its rectangle starts as the whole image
  const text = operation(name).example ?? name;
  const args = name === "components" ? { show: "colours" } : {}; // few formats hold labels
  for (const part of text.slice(text.indexOf(":") + 1).split(/,(?=[a-z-]+=)/)) {
    const [key, value] = part.split(/=(.*)/);
    const p = parameter(name, key);
    if (p && value && !value.startsWith("@") && !(Number(value) < p.usual?.min)) args[key] = value;
  }
  for (const { Op, Name, Value, Beside } of defaultParams) {
    if (Op === name && !Beside) args[Name] = Value;
  }
  return { name, args };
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
 * ruleFor returns the default of convert for a parameter, if it differs from that of the HTTP API.
 * @type {(step: Step, p: Parameter) => typeof defaultParams[number] | undefined}
 */
const ruleFor = ({ name, args }, p) => defaultParams.find((d) => d.Op === name && d.Name === p.name && (!d.Beside || Number(args[d.Beside])));

/**
 * argument returns the value of a parameter. It may follow another one until the user sets it.
 * @type {(step: Step, p: Parameter) => string}
 */
export function argument(step, p) {
  const rule = ruleFor(step, p);
  return step.args[p.name] ?? (rule?.Beside ? rule.Value : String(p.default));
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

/** @type {(step: Step, p: Parameter) => boolean} */
const neededInRequest = (step, p) => Boolean(ruleFor(step, p)) || argument(step, p) !== String(p.default);

/** @type {(step: Step, p: Parameter) => boolean} */
export const neededInCommand = (step, p) => argument(step, p) !== (ruleFor(step, p)?.Value ?? String(p.default));

/**
 * textOf returns a step as text. The content of files is replaced by what contentOf returns for their names.
 * @type {(step: Step, contentOf?: (file: string) => string, needed?: typeof neededInRequest) => string}
 */
export function textOf(step, contentOf, needed = neededInRequest) {
  const args = operation(step.name).params
    .filter((p) => needed(step, p))
    .map((p) => `${p.name}=${contentOf && step.files?.[p.name] ? contentOf(step.files[p.name]) : argument(step, p)}`);
  return [step.name, args.join(",")].filter(Boolean).join(":");
}

// known returns the steps that the server still knows.
export const known = (steps) => (steps ?? []).filter((s) => operation(s.name));

export const labelsOf = (steps) => steps.map((s) => definitionOf(s).label).join(", ");

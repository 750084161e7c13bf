// The operations that the server knows, and the text of a call such as "blur:size=5".
import { getJSON } from "./api.js";

export let operations = [];

export async function loadOperations() {
  operations = await getJSON("v1/ops");
}

export const operation = (name) => operations.find((d) => d.name === name);

// A step is an operation with its arguments as text, by name. Missing ones have their defaults. Its files
// are the names of the files from which arguments were read.

// newStep returns the step that the example of an operation shows. Its files do not
// exist, and its negative lengths would be hard to understand.
export function newStep(name) {
  const text = operation(name).example ?? name;
  const args = name === "components" ? { show: "colours" } : {}; // few formats hold labels
  if (name === "brightness-contrast") args.negative = "clip"; // so that darkening keeps black
  for (const part of text.slice(text.indexOf(":") + 1).split(/,(?=[a-z-]+=)/)) {
    const [key, value] = part.split(/=(.*)/);
    const p = parameter(name, key);
    if (p && value && !value.startsWith("@") && !(Number(value) < p.usual?.min)) args[key] = value;
  }
  return { name, args };
}

export const parameter = (name, key) => operation(name).params.find((p) => p.name === key);

// samples says whether the picture in view has more than 8 bits.
export const samples = { deep: false };

// The size of a blur follows its sigma until the user chooses one.
const followsSigma = (step, p) => p.name === "size" && ["blur", "unsharp"].includes(step.name) && Number(step.args.sigma) > 0;

/** @type {(step: {args: Record<string, string>}, p: {name: string, default: unknown}) => string} */
const defaultOf = (step, p) => (p.name === "filter" && step.args.pixel ? "area" : String(p.default));

export const argument = (step, p) => step.args[p.name] ?? (followsSigma(step, p) ? "0" : defaultOf(step, p));

/**
 * setArgument sets an argument of a step. A crop takes either a box or pixels, so one replaces the other.
 * @type {(step: {args: Record<string, string>}, name: string, value: string) => void}
 */
export function setArgument({ args }, name, value) {
  const pixels = ["x", "y", "width", "height"];
  if (name === "bbox") for (const key of pixels) delete args[key];
  if (pixels.includes(name)) delete args.bbox;
  args[name] = value;
}

// textOf returns a step as text. The content of files is replaced by what contentOf returns for their names.
export function textOf(step, contentOf) {
  const args = operation(step.name).params
    .filter((p) => argument(step, p) !== defaultOf(step, p))
    .map((p) => `${p.name}=${contentOf && step.files?.[p.name] ? contentOf(step.files[p.name]) : argument(step, p)}`);
  return [step.name, args.join(",")].filter(Boolean).join(":");
}

// known returns the steps that the server still knows.
export const known = (steps) => (steps ?? []).filter((s) => operation(s.name));

export const labelsOf = (steps) => steps.map((s) => operation(s.name).label).join(", ");

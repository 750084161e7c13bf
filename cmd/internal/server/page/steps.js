// The list of steps: their order and their controls.
import { control } from "./controls.js";
import { byId, element } from "./dom.js";
import { argument, definitionOf, newStep, setArgument } from "./operations.js";
import { suited } from "./suit.js";

export const steps = [];

let changed = () => {};

// onSteps sets what happens after each change.
export const onSteps = (f) => { changed = f; };

export function setSteps(list) {
  steps.splice(0, steps.length, ...structuredClone(list));
  show();
  changed();
}

export function addStep(name, args) {
  steps.push(args ? { name, args: { ...args } } : newStep(name));
  show();
  changed();
  byId("steps").lastElementChild.querySelector("h3").focus({ preventScroll: true });
  byId("steps").lastElementChild.scrollIntoView({ block: "nearest" });
}

const extras = {}; // by operation

// addControls sets a function that returns the controls for the steps of an operation. It gets the
// usual controls, the step and those before it.
export const addControls = (name, f) => { extras[name] = f; };

// update shows the steps after one of them has changed.
export function update() {
  show();
  changed();
}

function move(i, by) {
  const [step] = steps.splice(i, 1);
  steps.splice(i + by, 0, step);
  show();
  byId("steps").children[i + by].querySelector(by < 0 ? ".up:enabled, .down" : ".down:enabled, .up").focus();
  changed();
}

function remove(i) {
  steps.splice(i, 1);
  show();
  (byId("steps").children[Math.min(i, steps.length - 1)]?.querySelector(".remove") ?? byId("cards").querySelector("button")).focus();
  changed();
}

// controlsOf returns the controls of a step. One whose value follows another one is replaced when it changes.
function controlsOf(step, params) {
  const make = (p) => control(step, p, (value, file) => {
    const before = params.map((other) => argument(step, other));
    setArgument(step, p.name, value);
    if (file) step.files = { ...step.files, [p.name]: file };
    params.forEach((other, i) => {
      if (other === p || argument(step, other) === before[i]) return;
      const old = controls[i];
      controls[i] = make(other);
      old.replaceWith(controls[i]);
    });
    const offered = definitionOf(step).params.map((other) => other.name); // a canvas has no other size
    params.forEach((other, i) => { controls[i].hidden = !offered.includes(other.name); });
    changed();
  });
  const controls = params.map(make);
  return controls;
}

export function show() {
  if (steps.length === 0) {
    byId("steps").replaceChildren(element("li", { class: "none" }, "No steps yet. Choose one below, or only change the format or the size."));
    return;
  }
  byId("steps").replaceChildren(...steps.map((step, i) => {
    const d = definitionOf(step);
    const button = (kind, text, disabled, act) =>
      element("button", { type: "button", class: `icon ${kind}`, disabled, "aria-label": `${text}: ${d.label}`, title: text, onclick: act });
    const controls = controlsOf(step, d.params.map((p) => suited(p, step.args[p.name])).filter(Boolean));
    return element("li", {},
      element("div", { class: "title" },
        element("h3", { tabindex: -1 }, d.label),
        button("up", "Move up", i === 0, () => move(i, -1)),
        button("down", "Move down", i === steps.length - 1, () => move(i, 1)),
        button("remove", "Remove", false, () => remove(i))),
      d.global && element("p", { class: "hint" }, "Depends on the whole image, so the preview of a large one is approximate."),
      ...extras[step.name]?.(controls, step, steps.slice(0, i)) ?? controls);
  }));
}

// Crops to the part that the preview shows.
import { element } from "./dom.js";
import { operation } from "./operations.js";
import { update } from "./steps.js";
import { shownPart } from "./preview.js";
import { fit } from "./viewer.js";

// cropControls returns a button, unless an earlier step has moved the picture.
export function cropControls(step, before) {
  const group = operation(step.name).group;
  if (before.some((s) => operation(s.name).group === group)) return undefined;
  return element("p", { class: "hint" }, "Zoom in to the part that you want, and then ",
    element("button", { type: "button", class: "link", onclick: () => crop(step) }, "crop to what you see"));
}

function crop(step) {
  const [left, top, width, height] = shownPart().map(Math.round);
  Object.assign(step.args, { bbox: "", x: String(left), y: String(top), width: String(Math.max(1, width)), height: String(Math.max(1, height)) });
  update();
  fit();
}

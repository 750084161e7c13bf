// The controls of a crop besides its fields: a rectangle to drag in place of the preview, and a button for the part
// that the preview shows.
import { request } from "./api.js";
import { byId, element } from "./dom.js";
import { attempt } from "./notices.js";
import { operation, textOf } from "./operations.js";
import { current } from "./pictures.js";
import { inputOrder, shownPart } from "./preview.js";
import { Rectangle, setPart } from "./rectangle.js";
import { steps, update } from "./steps.js";
import { fit, stage } from "./viewer.js";

const proportions = ["free", "1:1", "4:5", "3:4", "2:3", "9:16", "5:4", "4:3", "3:2", "16:9"];

const rectangles = new WeakMap(); // by step
const cover = element("div", { class: "cropping" }); // lies over the preview
const choice = element("select", { name: "proportions", onchange: () => rectangles.get(edited).fix(choice.value) },
  ...proportions.map((text) => element("option", {}, text)));
let edited; // the step whose rectangle the cover has
let editedAmong; // the number of steps; after a change the user wants to see the result

// cropControls returns the button for the rectangle. The button for the shown part follows,
// unless an earlier step has moved the picture.
export function cropControls(step, before) {
  if (!rectangles.has(step)) {
    rectangles.set(step, new Rectangle(step, update));
    if (Object.keys(step.args).length === 0) edit(step);
  }
  const link = (text, onclick) => element("button", { type: "button", class: "link", onclick }, text);
  const moved = before.some((s) => operation(s.name).group === operation(step.name).group);
  return element("p", { class: "hint" }, link("Drag a rectangle", () => { edit(step); update(); }),
    !moved && element("span", {}, ", or zoom the preview and ", link("crop to what you see", () => attempt(() => crop(step)))));
}

function edit(step) {
  const done = element("button", { type: "button", class: "main", onclick: () => { cover.remove(); stage.focus(); } }, "Done");
  cover.replaceChildren(element("div", { class: "tools" }, element("label", {}, "Proportions", choice), done),
    element("div", { class: "room" }, rectangles.get(step).element));
  byId("viewer").append(cover);
  edited = step;
  editedAmong = steps.length;
}

/**
 * suitCrops shows under the rectangle what the earlier steps make of the image in the preview.
 * @param {import("./contents.js").Upload} image
 */
export function suitCrops({ id }) {
  if (steps.length !== editedAmong || !steps.includes(edited)) cover.remove();
  if (!cover.isConnected) return;
  choice.value = edited.args.ratio || "free";
  const earlier = steps.slice(0, steps.indexOf(edited)).map((s) => ["op", textOf(s)]);
  rectangles.get(edited).show(`v1/uploads/${id}/preview?${new URLSearchParams([...earlier, ...inputOrder()])}&show=usual&fit=1600x1600`);
}

async function crop(step) {
  const [left, top, width, height] = shownPart().map(Math.round);
  const whole = await request("GET", `v1/uploads/${current.id}/preview?${new URLSearchParams(inputOrder())}&show=usual&fit=64x64`);
  delete step.args.ratio;
  setPart(step, [[left, left + width], [top, top + height]], whole.headers.get("Halorun-Size").split("x").map(Number));
  cover.remove();
  update();
  fit();
}

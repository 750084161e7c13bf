// The preview: the picture before and after the steps.
import { byId, element, fill } from "./dom.js";
import { samples } from "./operations.js";
import { keeping, operationsText, parameters, removePosition } from "./order.js";
import { Pane } from "./pane.js";
import { forget, notes, setSize, showViewer, sight, stage, state } from "./viewer.js";
import { noticesText, reason, sizeText } from "./words.js";

const views = { divider: "Divider", side: "Side by side", after: "Result only" };
const preparing = "Preparing the preview …";

let picture;
let order; // the parameters of the latest request, without those of the view
let view = "divider";
let part; // of the input, from which the visible result was made: left, top, width, height
let sourceShown; // which part of the input the pane "before" shows

const before = new Pane("Before", placeAll, showError);
const after = new Pane("After", afterLoaded, showError);
const divider = element("input", { type: "range", class: "divider", min: 0, max: 100, step: 0.5, value: 50, "aria-label": "Divider between before and after", oninput: cut });

export function showPreview() {
  const choice = element("fieldset", {}, element("legend", {}, "View"), ...Object.entries(views).map(([value, label]) =>
    element("label", {}, element("input", { type: "radio", name: "view", value, checked: value === view, onchange: () => setView(value) }), label)));
  showViewer([after.element, before.element], choice, refresh);
  stage.append(divider);
  setView(view);
}

// preview shows a picture. Without one, the viewer is empty.
export function preview(p) {
  if (p?.id !== picture?.id) {
    for (const pane of [before, after]) pane.clear();
    sourceShown = order = undefined;
    describe({});
    forget();
    state.textContent = "";
  }
  picture = p;
  if (p) refresh();
}

// refresh asks for the part that is visible.
export function refresh() {
  if (!picture || stage.clientWidth === 0) return;
  const query = new URLSearchParams(parameters(picture));
  if (order !== String(query)) state.textContent = preparing;
  order = String(query);
  const { clientWidth: width, clientHeight: height } = after.element;
  const { size, fitted, x, y, zoom } = sight;
  if (size && !fitted) {
    query.set("area", [x - width / 2 / zoom, y - height / 2 / zoom, width / zoom, height / zoom].join());
    query.set("zoom", String(zoom * devicePixelRatio));
  } else {
    query.set("fit", `${Math.round(width * devicePixelRatio)}x${Math.round(height * devicePixelRatio)}`);
  }
  after.ask(`v1/uploads/${picture.id}/preview?${query}`);
  placeAll();
}

function afterLoaded(image) {
  if (stage.clientWidth === 0) { // the user has gone to another section
    after.shown = undefined; // so that the viewer asks again, and fits the image
    return;
  }
  setSize(image);
  part = image.source;
  state.textContent = accuracy(image);
  samples.deep = image.deep;
  describe(image);
  showBefore(image);
  placeAll();
}

function accuracy({ exact, outdated, stretch }) {
  if (outdated) return preparing;
  if (stretch) return `Stretched for the screen: ${stretch[0]} is black, ${stretch[1]} white.`;
  if (exact) return "Exactly as the result will be.";
  return sight.zoom * devicePixelRatio < 1 ? "Approximate. 1:1 is closer to the result." : "Approximate. The result may differ in details.";
}

// describe shows what the server knows about the whole result.
/** @param {{width?: number, height?: number, bytes?: number, notices?: string[], position?: any}} result */
function describe({ width, height, bytes, notices, position }) {
  byId("expected").textContent = [width && `${width} × ${height} pixels`, bytes && `about ${sizeText(bytes)}`].filter(Boolean).join(", ");
  fill(notes,
    position && element("li", {}, "The result holds a position (GPS). ",
      element("button", { type: "button", class: "link", onclick: removePosition }, "Remove it")),
    ...noticesText(notices, picture?.name).map((text) => element("li", {}, text)));
}

// showBefore asks for the part of the input from which the image was made.
function showBefore({ source, area }) {
  if (view === "after") return;
  const share = area[2] / source[2];
  const query = new URLSearchParams([["area", source.join()], ["zoom", sight.zoom * devicePixelRatio * share],
    ["format", "tif"], ...keeping(), ...Object.entries(picture.reading)]); // TIFF holds everything
  if (sourceShown?.query === String(query)) return;
  sourceShown = { query: String(query), source, area };
  before.ask(`v1/uploads/${picture.id}/preview?${query}`);
}

function placeAll() {
  const { x, y, zoom } = sight;
  after.place(x, y, zoom);
  if (sourceShown && before.area) before.place(x, y, zoom, onResult(before.area));
}

// onResult returns where a part of the input lies on the result. A part that is turned keeps its shape
// and lies in the middle.
/** @param {number[]} part */
function onResult([left, top, width, height]) {
  const { source: s, area: a } = sourceShown;
  const scale = Math.sqrt(a[2] * a[3] / (s[2] * s[3]));
  return [
    a[0] + a[2] / 2 + (left - s[0] - s[2] / 2) * scale, a[1] + a[3] / 2 + (top - s[1] - s[3] / 2) * scale, width * scale, height * scale,
  ];
}

function showError(error) {
  if (!(error.retry > 0)) describe({});
  state.textContent = error.retry > 0 ? preparing : reason(error.message, picture.name, ...operationsText());
}

function setView(value) {
  view = value;
  stage.dataset.view = view;
  divider.hidden = view !== "divider";
  cut();
  refresh();
}

function cut() {
  before.element.style.clipPath = view === "divider" ? `inset(0 ${100 - divider.value}% 0 0)` : "";
  stage.style.setProperty("--divider", `${divider.value}%`);
}

export const shownPart = () => part;

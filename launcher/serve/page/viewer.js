// The preview: the picture before and after the steps, with zoom.
import { byId, element, fill } from "./dom.js";
import { samples } from "./operations.js";
import { operationsText, parameters, removePosition, transparency } from "./order.js";
import { Pane } from "./pane.js";
import { noticesText, reason, sizeText } from "./words.js";

const views = { divider: "Divider", side: "Side by side", after: "Result only" };
const zoomStep = 1.25;
const closest = 16;
const preparing = "Preparing the preview …";

let picture;
let order; // the parameters of the latest request, without those of the view
let size; // of the result
let view = "divider";
let fitted = true;
let zoom = 1; // pixels of the page for each pixel of the result
let x = 0; // the point of the result in the middle of a pane
let y = 0;
let part; // of the input, from which the visible result was made: left, top, width, height
let sourceShown; // which part of the input the pane "before" shows

const before = new Pane("Before", placeAll, showError);
const after = new Pane("After", afterLoaded, showError);
const divider = element("input", { type: "range", class: "divider", min: 0, max: 100, step: 0.5, value: 50, "aria-label": "Divider between before and after", oninput: cut });
const stage = element("div", { class: "stage", tabindex: 0, role: "group", "aria-label": "Picture; arrow keys move it, plus and minus zoom" }, after.element, before.element, divider);
const state = element("p", { class: "state", role: "status" });
const notes = element("ul", { class: "notes", tabindex: 0, "aria-label": "Notices about the result" });
const percent = element("span", { class: "percent" });

export function showViewer() {
  const button = (text, label, act) => element("button", { type: "button", "aria-label": label, title: label, onclick: act }, text);
  byId("viewer").replaceChildren(
    element("div", { class: "tools" },
      element("fieldset", {}, element("legend", {}, "View"), ...Object.entries(views).map(([value, label]) =>
        element("label", {}, element("input", { type: "radio", name: "view", value, checked: value === view, onchange: () => setView(value) }), label))),
      element("div", { class: "zoom" },
        button("−", "Zoom out", () => zoomBy(1 / zoomStep)), percent, button("+", "Zoom in", () => zoomBy(zoomStep)),
        button("Fit", "Fit: show the whole picture", fit), button("1:1", "1:1, show every pixel", () => zoomTo(1 / devicePixelRatio)))),
    stage, state, notes);
  setView(view);
  listen();
  new ResizeObserver(() => { if (picture) refresh(); }).observe(stage);
}

// preview shows a picture. Without one, the viewer is empty.
export function preview(p) {
  if (p?.id !== picture?.id) {
    for (const pane of [before, after]) pane.clear();
    size = sourceShown = order = undefined;
    describe({});
    fitted = true;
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
  if (size && !fitted) {
    query.set("area", visible(width, height).join());
    query.set("zoom", zoom * devicePixelRatio);
  } else {
    query.set("fit", `${Math.round(width * devicePixelRatio)}x${Math.round(height * devicePixelRatio)}`);
  }
  after.ask(`v1/uploads/${picture.id}/preview?${query}`);
  placeAll();
}

const visible = (width, height) => [x - width / 2 / zoom, y - height / 2 / zoom, width / zoom, height / zoom];

function afterLoaded(image) {
  if (stage.clientWidth === 0) { // the user has gone to another section
    after.shown = undefined; // so that the viewer asks again, and fits the image
    return;
  }
  if (size?.width !== image.width || size?.height !== image.height) {
    const scale = size ? image.width / size.width : 1;
    size = { width: image.width, height: image.height };
    if (!fitted) {
      x *= scale;
      y *= scale;
      zoom /= scale;
    }
  }
  part = image.source;
  if (fitted) fitNow();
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
  return zoom * devicePixelRatio < 1 ? "Approximate. 1:1 is closer to the result." : "Approximate. The result may differ in details.";
}

// describe shows what the server knows about the whole result.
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
  const query = new URLSearchParams([["area", source.join()], ["zoom", zoom * devicePixelRatio * share],
    ["format", "png"], ...transparency(), ...Object.entries(picture.reading)]); // PNG loses nothing
  if (query.has("project") && !query.has("page")) query.set("page", 1); // but holds only one page
  if (sourceShown?.query === String(query)) return;
  sourceShown = { query: String(query), source, area };
  before.ask(`v1/uploads/${picture.id}/preview?${query}`);
}

function placeAll() {
  percent.textContent = `${Math.round(100 * zoom * devicePixelRatio)} %`;
  after.place(x, y, zoom);
  if (sourceShown && before.area) before.place(x, y, zoom, onResult(before.area));
}

// onResult returns where a part of the input lies on the result. A part that is turned keeps its shape
// and lies in the middle.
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

function fitNow() {
  const { clientWidth: width, clientHeight: height } = after.element;
  zoom = Math.min(width / size.width, height / size.height, closest);
  const whole = Math.floor(zoom * devicePixelRatio) / devicePixelRatio; // so that small pictures stay sharp
  if (whole > 0) zoom = whole;
  x = size.width / 2;
  y = size.height / 2;
}

export const shownPart = () => part;

export function fit() {
  if (!size) return;
  fitted = true;
  fitNow();
  refresh();
}

// zoomTo zooms so that the given point of the stage does not move.
function zoomTo(value, fromMiddleX = 0, fromMiddleY = 0) {
  if (!size) return;
  const next = Math.max(Math.min(value, closest), 16 / Math.max(size.width, size.height));
  x += fromMiddleX / zoom - fromMiddleX / next;
  y += fromMiddleY / zoom - fromMiddleY / next;
  zoom = next;
  moved();
}

const zoomBy = (factor, ...from) => zoomTo(zoom * factor, ...from);

function moveBy(right, down) {
  if (!size) return;
  x -= right / zoom;
  y -= down / zoom;
  moved();
}

function moved() {
  fitted = false;
  x = Math.min(Math.max(x, 0), size.width);
  y = Math.min(Math.max(y, 0), size.height);
  refresh();
}

const keys = {
  ArrowLeft: () => moveBy(50, 0), ArrowRight: () => moveBy(-50, 0), ArrowUp: () => moveBy(0, 50), ArrowDown: () => moveBy(0, -50),
  "+": () => zoomBy(zoomStep), "=": () => zoomBy(zoomStep), "-": () => zoomBy(1 / zoomStep), 0: fit, 1: () => zoomTo(1 / devicePixelRatio),
};

function listen() {
  stage.addEventListener("keydown", (e) => {
    if (e.target !== stage || e.ctrlKey || e.metaKey || e.altKey || !keys[e.key]) return;
    e.preventDefault();
    keys[e.key]();
  });
  stage.addEventListener("wheel", (e) => {
    e.preventDefault();
    zoomBy(Math.exp(-e.deltaY / (e.deltaMode ? 20 : 400)), ...fromMiddle(e));
  }, { passive: false });
  const fingers = new Map();
  stage.addEventListener("pointerdown", (e) => {
    if (e.target === divider || e.button !== 0) return;
    stage.setPointerCapture(e.pointerId);
    fingers.set(e.pointerId, e);
  });
  stage.addEventListener("pointermove", (e) => {
    const last = fingers.get(e.pointerId);
    if (!last) return;
    const other = [...fingers.values()].find((f) => f.pointerId !== e.pointerId);
    fingers.set(e.pointerId, e);
    if (other) zoomBy(distance(e, other) / distance(last, other), ...fromMiddle(other));
    else moveBy(e.clientX - last.clientX, e.clientY - last.clientY);
  });
  for (const end of ["pointerup", "pointercancel"]) stage.addEventListener(end, (e) => fingers.delete(e.pointerId));
}

const distance = (a, b) => Math.max(1, Math.hypot(a.clientX - b.clientX, a.clientY - b.clientY));

function fromMiddle(e) {
  const box = (e.clientX > after.element.getBoundingClientRect().left ? after : before).element.getBoundingClientRect();
  return [e.clientX - box.left - box.width / 2, e.clientY - box.top - box.height / 2];
}

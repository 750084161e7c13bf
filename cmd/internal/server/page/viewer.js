// The viewer: a stage on which keys, the mouse and fingers move and zoom a picture. Panes draw it.
import { byId, element } from "./dom.js";

const zoomStep = 1.25;
const closest = 64;
const closestFit = 16;

/**
 * sight says which part of the picture is visible. The point (x, y) is in the middle of a pane, and zoom is
 * the number of pixels of the page for each pixel of the picture. Only this module changes it.
 * @typedef {{width: number, height: number}} Size
 * @type {{size?: Size, fitted: boolean, zoom: number, x: number, y: number}}
 */
export const sight = { fitted: true, zoom: 1, x: 0, y: 0 };

/** @type {HTMLElement[]} */
let panes;
/** @type {() => void} */
let refresh;

export const stage = element("div", { class: "stage", tabindex: 0, role: "group", "aria-label": "Image; arrow keys move it, plus and minus zoom" });
export const state = element("p", { class: "state", role: "status" });
export const notes = element("ul", { class: "notes", tabindex: 0, "aria-label": "Notices about the result" });
const percent = element("span", { class: "percent" });

/**
 * @param {HTMLElement[]} shown the panes; the picture is fitted into the first, and a second may lie to its left
 * @param {?HTMLElement} choices the tools beside those for zooming
 * @param {() => void} changed is called when another part of the picture is visible
 */
export function showViewer(shown, choices, changed) {
  const button = (text, label, act) => element("button", { type: "button", "aria-label": label, title: label, onclick: act }, text);
  panes = shown;
  refresh = changed;
  stage.append(...panes);
  byId("viewer").replaceChildren(
    element("div", { class: "tools" }, choices,
      element("div", { class: "zoom" },
        button("−", "Zoom out", () => zoomBy(1 / zoomStep)), percent, button("+", "Zoom in", () => zoomBy(zoomStep)),
        button("Fit", "Fit: show the whole image", fit), button("1:1", "1:1, show every pixel", () => zoomTo(1 / devicePixelRatio)))),
    stage, state, notes);
  listen();
  new ResizeObserver(() => refresh()).observe(stage);
}

// forget prepares for another picture, which will be fitted.
export function forget() {
  sight.size = undefined;
  sight.fitted = true;
}

/**
 * setSize sets the size of the picture. The same part of it stays visible.
 * @param {Size} size
 */
export function setSize({ width, height }) {
  const scale = sight.size ? width / sight.size.width : 1;
  sight.size = { width, height };
  if (sight.fitted) fitNow();
  else look(sight.x * scale, sight.y * scale, sight.zoom / scale);
}

/** @type {(x: number, y: number, zoom: number) => void} */
function look(x, y, zoom) {
  Object.assign(sight, { x, y, zoom });
  const value = 100 * zoom * devicePixelRatio;
  percent.textContent = `${value < 10 ? Number(value.toPrecision(2)) : Math.round(value)} %`;
}

function fitNow() {
  const { width, height } = sight.size;
  const zoom = Math.min(panes[0].clientWidth / width, panes[0].clientHeight / height, closestFit);
  const whole = Math.floor(zoom * devicePixelRatio) / devicePixelRatio; // so that small pictures stay sharp
  look(width / 2, height / 2, whole || zoom);
}

export function fit() {
  if (!sight.size) return;
  sight.fitted = true;
  fitNow();
  refresh();
}

// zoomTo zooms so that the given point of the stage does not move.
function zoomTo(value, fromMiddleX = 0, fromMiddleY = 0) {
  const { size, x, y, zoom } = sight;
  if (!size) return;
  const next = allowed(value);
  moveTo(x + fromMiddleX / zoom - fromMiddleX / next, y + fromMiddleY / zoom - fromMiddleY / next, next);
}

const allowed = (zoom) => Math.max(Math.min(zoom, closest), 16 / Math.max(sight.size.width, sight.size.height));

const zoomBy = (factor, ...from) => zoomTo(sight.zoom * factor, ...from);

function moveBy(right, down) {
  const { size, x, y, zoom } = sight;
  if (size) moveTo(x - right / zoom, y - down / zoom, zoom);
}

/** @type {(x: number, y: number, zoom: number) => void} */
export function moveTo(x, y, zoom) {
  sight.fitted = false;
  look(Math.min(Math.max(x, 0), sight.size.width), Math.min(Math.max(y, 0), sight.size.height), allowed(zoom));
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
    if (e.target instanceof HTMLInputElement || e.button !== 0) return;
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
  const box = (e.clientX > panes[0].getBoundingClientRect().left ? panes[0] : panes.at(-1)).getBoundingClientRect();
  return [e.clientX - box.left - box.width / 2, e.clientY - box.top - box.height / 2];
}

/**
 * pointAt returns the point of the image under the pointer.
 * @param {PointerEvent} e
 */
export function pointAt(e) {
  const [right, down] = fromMiddle(e);
  return [sight.x + right / sight.zoom, sight.y + down / sight.zoom];
}

// The preview: the picture before and after the steps.
import { Channels, dark } from "./channels.js";
import { suitCommands } from "./commands.js";
import { byId, element, fill, later } from "./dom.js";
import { samples } from "./operations.js";
import { operationsText, parameters, readingFlags, removePosition } from "./order.js";
import { ask, Pane } from "./pane.js";
import { stretchButton } from "./stretch.js";
import { forget, notes, setSize, showViewer, sight, stage, state } from "./viewer.js";
import { chooseTIFF, noticesText, reason, sizeText } from "./words.js";

const views = { divider: "Divider", side: "Side by side", after: "Result only" };
const preparing = "Preparing the preview …";

let picture;
let order; // the parameters of the latest request, without those of the view
let view = "divider";
let part; // of the input, from which the visible result was made: left, top, width, height
let sourceShown; // which part of the input the pane "before" shows
let chosen = false; // the user has changed the channels
let likeInput = false; // the result has bands like those of the input, so the channels hold for both
let described; // the order whose bands the channels have
let refusal = ""; // why there is no result; the viewer then shows the input alone

const channels = new Channels(() => {
  chosen = true;
  refresh();
});
const display = element("details", { class: "display", ontoggle: () => describeBands() }, element("summary", {}, "Display"),
  element("div", {}, element("small", {}, "These choices change only the screen, not the result."), channels.element));
const before = new Pane("Before", beforeLoaded, (error) => refusal || showError(error));
const after = new Pane("After", afterLoaded, afterFailed);
const divider = element("input", { type: "range", class: "divider", min: 0, max: 100, step: 0.5, value: 50, "aria-label": "Divider between before and after", oninput: cut });

export function showPreview() {
  const choice = element("fieldset", {}, element("legend", {}, "View"), ...Object.entries(views).map(([value, label]) =>
    element("label", {}, element("input", { type: "radio", name: "view", value, checked: value === view, onchange: () => setView(value) }), label)));
  showViewer([after.element, before.element], element("div", { class: "views" }, choice, display), refresh);
  stage.append(divider);
  setView(view);
}

// preview shows a picture. Without one, the viewer is empty.
export function preview(p) {
  if (p?.id !== picture?.id) {
    for (const pane of [before, after]) pane.clear();
    sourceShown = order = described = channels.kind = undefined;
    chosen = false;
    fill(channels.element);
    describe({});
    forget();
    refusal = "";
    say("");
  }
  picture = p;
  if (p) refresh();
}

// refresh asks for the part that is visible.
export function refresh() {
  if (!picture || stage.clientWidth === 0) return;
  const query = new URLSearchParams(parameters(picture));
  if (order !== String(query)) say(preparing);
  order = String(query);
  describeBands();
  after.ask(visiblePart(query));
  placeAll();
}

// visiblePart returns the path of a preview for the parameters in query.
function visiblePart(query) {
  query.set("show", shown());
  const { clientWidth: width, clientHeight: height } = after.element;
  const { size, fitted, x, y, zoom } = sight;
  if (size && !fitted) {
    query.set("area", [x - width / 2 / zoom, y - height / 2 / zoom, width / zoom, height / zoom].join());
    query.set("zoom", String(zoom * devicePixelRatio));
  } else {
    query.set("fit", `${Math.round(width * devicePixelRatio)}x${Math.round(height * devicePixelRatio)}`);
  }
  return `v1/uploads/${picture.id}/preview?${query}`;
}

// inputOrder returns the parameters for the image without steps. TIFF holds everything, and without compression its size
// needs no estimate.
export const inputOrder = () => Object.entries({ format: "tif", compression: "none", ...readingFlags(picture) });

const shown = () => (chosen ? channels.text() || dark : "usual");

// describeBands gives the channels the bands of the result, or else of the input, if the user sees or uses them.
const describeBands = later(150, async () => {
  const asked = order;
  if (!picture || !asked || asked === described || !(display.open || chosen)) return;
  const { id } = picture;
  const input = new URLSearchParams(inputOrder());
  const bandsOf = (query) => ask(`v1/uploads/${id}/preview?${query}&describe=true`).then((answer) => answer.json());
  const bands = await bandsOf(asked).catch((error) => (error.retry > 0 ? undefined : bandsOf(input)))
    .catch(() => undefined); // the pane reports errors
  if (!bands || asked !== order || id !== picture?.id) return;
  described = asked;
  likeInput = bands.like_input;
  if (channels.describe(bands, bands.usual)) chosen = false;
  for (const [i, histogram] of bands.histograms.entries()) channels.count(i + 1, histogram);
  refresh();
});

function afterLoaded(image) {
  if (stage.clientWidth === 0) { // the user has gone to another section
    after.shown = undefined; // so that the viewer asks again, and fits the image
    return;
  }
  setSize(image);
  part = image.source;
  refusal = "";
  say(accuracy(image));
  samples.deep = image.deep;
  describe(image);
  describeBands(); // the server refuses while it prepares a large image
  showBefore(image);
  placeAll();
}

function afterFailed(error) {
  showError(error);
  if (error.retry > 0) return;
  refusal = error.message;
  after.image.removeAttribute("src"); // it is the result of another order
  sourceShown = before.shown = undefined;
  if (stage.clientWidth > 0) before.ask(visiblePart(new URLSearchParams(inputOrder())));
}

function beforeLoaded(image) {
  if (refusal && stage.clientWidth > 0) {
    setSize(image);
    part = image.source;
    describeBands();
  }
  placeAll();
}

function accuracy({ exact, outdated, stretch, labels }) {
  if (outdated) return preparing;
  if (labels) return "Labels: each object has a colour of its own, only on the screen.";
  if (stretch) return "Stretched for the screen. “Display” has the channels and their ranges.";
  if (exact) return "Exactly as the result will be.";
  return sight.zoom * devicePixelRatio < 1 ? "Approximate. 1:1 is closer to the result." : "Approximate. The result may differ in details.";
}

// describe shows what the server knows about the whole result.
/** @param {{width?: number, height?: number, bytes?: number, notices?: string[], position?: any, georeferenced?: boolean, format?: string}} result */
function describe({ width, height, bytes, notices, position, georeferenced, format }) {
  suitCommands(format);
  byId("expected").textContent = [width && `${width} × ${height} pixels`, bytes && `about ${sizeText(bytes)}`].filter(Boolean).join(",\n");
  fill(notes,
    georeferenced && element("li", {}, "The result keeps its position on the map."),
    position && !georeferenced && element("li", {}, "The result holds a position (GPS). ",
      element("button", { type: "button", class: "link", onclick: removePosition }, "Remove it")),
    ...noticesText(notices, picture?.name).map((text) => element("li", {}, text, " ", stretchButton(text, picture))));
}

// showBefore asks for the part of the input from which the image was made.
function showBefore({ source, covered: area }) {
  if (view === "after") return;
  if (source[2] <= 0 || source[3] <= 0) { // only the margin of a canvas is in view
    sourceShown = undefined;
    before.clear();
    return;
  }
  const share = area[2] / source[2];
  const query = new URLSearchParams([["area", source.join()], ["zoom", sight.zoom * devicePixelRatio * share],
    ["show", likeInput ? shown() : "usual"], ...inputOrder()]);
  const same = sourceShown?.query === String(query);
  sourceShown = { query: String(query), source, area }; // after a resize, the same part lies elsewhere
  if (!same) before.ask(`v1/uploads/${picture.id}/preview?${query}`);
}

function placeAll() {
  const { x, y, zoom } = sight;
  after.place(x, y, zoom);
  if (before.area) before.place(x, y, zoom, sourceShown && onResult(before.area));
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
  if (error.retry > 0) {
    say(preparing);
    return;
  }
  describe({});
  const text = reason(error.message, picture.name, ...operationsText());
  const button = stretchButton(text, picture);
  fill(state, ...(button ? [`${text.split("; ")[0]}; ${chooseTIFF}, or `, button] : [text]));
  state.classList.add("error");
}

function say(text) {
  state.textContent = text;
  state.classList.remove("error");
}

function setView(value) {
  view = value;
  stage.dataset.view = view;
  divider.hidden = view !== "divider";
  cut();
  after.shown = undefined; // "before" follows its answer, and was not loaded while it was hidden
  refresh();
}

function cut() {
  before.element.style.clipPath = view === "divider" ? `inset(0 ${100 - divider.value}% 0 0)` : "";
  stage.style.setProperty("--divider", `${divider.value}%`);
}

export const shownPart = () => part;

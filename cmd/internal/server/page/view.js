// Starts the page of 'halorun view', which shows one picture.
import { getJSON } from "./api.js";
import { byId, element, fill } from "./dom.js";
import { choices, look, showChoices, showRange, startLook } from "./look.js";
import { logIn } from "./session.js";
import { Tiles } from "./tiles.js";
import { forget, notes, setSize, showViewer, sight, stage, state } from "./viewer.js";
import { count, noticesText, reason } from "./words.js";

/** @typedef {import("./tiles.js").Plane} Plane */

const tiles = new Tiles(report);
let name = "";
let paged = false; // the channels are pages, so each plane has them all
/** @type {Plane | undefined} */
let plane; // that is shown
let asked = ""; // the query of the latest plane
let loading = new AbortController();

/** @param {...string} names of the parameters */
const query = (...names) => String(new URLSearchParams(names.filter((n) => look[n]).map((n) => [n, look[n]])));

// show shows what the user has chosen.
async function show() {
  if (query("page", "bands") !== asked) {
    asked = query("page", "bands");
    loading.abort();
    loading = new AbortController();
    plane = undefined;
    tiles.pause();
    try {
      plane = await getJSON(`v1/view/plane?${asked}`, { signal: loading.signal });
    } catch (error) {
      if (error.name !== "AbortError") refuse(error);
      return;
    }
    describe(plane);
  }
  if (!plane) return;
  tiles.show(plane, query("page", "bands", "scale"));
  refresh();
}

/** @param {import("./api.js").Problem} error */
function refuse(error) {
  asked = "";
  if (error.status === 422 && look.bands && !paged) { // this plane may have fewer bands than the one before
    look.bands = "";
    show();
    return;
  }
  tiles.clear();
  report({ error });
}

/** @param {Plane} p */
function describe(p) {
  const [{ width, height }] = p.levels;
  if (sight.size?.width !== width || sight.size?.height !== height) {
    forget();
    tiles.clear();
  }
  byId("facts").textContent = `${width.toLocaleString()} × ${height.toLocaleString()} pixels, ${count(p.bands.length, "band")}, ` +
    `${p.sample_type}, ${count(p.stored_levels, "level")}`;
  fill(notes, ...[...noticesText(p.notices, name), p.advice].filter(Boolean).map((text) => element("li", {}, text)));
  showChoices(p);
}

function refresh() {
  if (!plane || stage.clientHeight === 0) return;
  setSize(plane.levels[0]);
  tiles.place(sight);
}

/** @param {import("./tiles.js").Report} what the pane knows about the visible tiles */
function report({ error, progress, range, notice }) {
  let text = notice ? reason(notice) : "";
  if (progress !== undefined) text = `Making an overview: ${Math.floor(100 * progress)} %`;
  if (error) text = error.status === 0 ? "The server does not answer. Has 'halorun view' ended?" : reason(error.message, name);
  if (state.textContent !== text) state.textContent = text; // or screen readers would repeat it
  state.classList.toggle("error", Boolean(error));
  if (range) showRange(range);
}

try {
  await logIn();
  const start = await getJSON("v1/view");
  ({ name, paged } = start);
  document.title = `${name} – Halorun`;
  byId("name").textContent = name;
  notes.ariaLabel = "Notices about the picture";
  startLook(start, show);
  showViewer([tiles.element], choices, refresh);
  stage.focus({ focusVisible: false });
  await show();
} catch (error) {
  byId("facts").textContent = error.message;
}

// Numbers, times and messages as people write them.

const units = ["bytes", "kB", "MB", "GB", "TB"];

export function sizeText(bytes) {
  const i = Math.min(units.length - 1, Math.floor(Math.log10(Math.max(1, bytes)) / 3));
  const value = bytes / 1000 ** i;
  return `${value.toFixed(i > 0 && value < 10 ? 1 : 0)} ${units[i]}`;
}

/**
 * savingText returns the size of results, and compares it with that of their originals if that is known.
 * @type {(bytes: number, original?: number) => string}
 */
export function savingText(bytes, original) {
  if (!original) return sizeText(bytes);
  const saved = original - bytes;
  const change = saved < 0 ? `${sizeText(-saved)} larger` : `${sizeText(saved)} saved (${Math.floor(100 * saved / original)}\u00a0%)`;
  return `${sizeText(original)} → ${sizeText(bytes)}, ${change}`;
}

export const count = (n, one, many = `${one}s`) => `${n.toLocaleString()} ${n === 1 ? one : many}`;

const mostNames = 5;

/** @type {(names: string[]) => string} */
export const namesText = (names) => names.slice(0, mostNames).join(", ") + (names.length > mostNames ? ` and ${names.length - mostNames} more` : "");

// labels has the names of the page's controls, by the parameter that they set.
export const labels = {
  format: "Format", quality: "Quality", series: "Series", page: "Page", project: "Projection", bands: "Bands", scale: "Scale",
  depth: "Depth", nodata: "No data", "keep-alpha": "Keep transparent parts", profile: "Convert colours to sRGB", strip: "Remove the position",
};

/**
 * positionText names the position that a result holds.
 * @param {boolean | undefined} georeferenced
 */
export const positionText = (georeferenced) => (georeferenced ? "position on the map" : "position (GPS)");

const parameter = /(?:\b(?:option|parameter) |(?<!\S)--)([a-z][a-z-]*)(?:=(\w*(?:[-,.]+\w+)*))?/g;
const elsewhere = /\b(?:halorun|vips|gdal\w+|pnmtopnm|ffmpeg)\b|(?<!\S)'[a-z]|\/v1\/|@FILE|page=all/;
export const chooseTIFF = `choose TIFF as “${labels.format}”`;
const holders = /write (?:a lossless )?TIFF(?: \([^)]*\))?(?:, [A-Z.][^,;]*)+/; // of which the page offers only TIFF
const tooDeep = /^(?:parameter compression jpeg|(\S+)) cannot hold uint16 samples.*/;

/** @type {(text: string, format?: string) => string} */
const tooDeepText = (_, format) => `${format ?? "JPEG"} cannot hold uint16 samples; choose PNG or TIFF as “${labels.format}”, or 8 bits as “${labels.depth}”`;

const manyPages = /parameter page=(\d+)-(\d+) needs a result that holds many pages.*/;

/** @type {(text: string, first: string, last: string) => string} */
const planesText = (_, first, last) =>
  `${Number(last) - Number(first) + 1} planes are chosen, but this format holds only one; choose one plane or a “${labels.project}”, or ${chooseTIFF}`;

// possible reports whether advice can be followed on the page.
const possible = (advice) => !elsewhere.test(advice) && [...advice.matchAll(parameter)].every(([, name]) => labels[name]);

function control(text, name, value) {
  if (!labels[name]) return text;
  return ["page", "project", "bands", "scale", "depth", "nodata"].includes(name) && value && value !== "N" ? `“${labels[name]}” ${value}` : `“${labels[name]}”`;
}

// reason returns a message of the server in the words of the page. It leaves out the name of the picture or
// operation, which the user sees, and advice for other clients.
export function reason(message, ...names) {
  const name = names.find((n) => message.startsWith(`${n}: `));
  const [fact, ...advice] = (name ? message.slice(name.length + 2) : message)
    .replace(tooDeep, tooDeepText).replace(holders, chooseTIFF).replace(manyPages, planesText)
    .replaceAll(/; [^;()]*(?=\))/g, (inBrackets) => (possible(inBrackets) ? inBrackets : "")).split("; ");
  const useful = advice.map((text) => text.split(/(?=, (?:or|and) )/).filter(possible).join("").replace(/^, \w+ /, ""));
  return [fact, ...useful].filter(Boolean).join("; ").replaceAll(parameter, control);
}

// noticesText returns notices as reason does, without those that only recommend a parameter that the page lacks.
export const noticesText = (notices, name) => (notices ?? []).map((n) => reason(n, name)).filter((n) => n.search(parameter) !== 0);

// stateOf returns the state of a picture. For the server, a cancelled picture is one that has failed.
export const stateOf = ({ state, error }) => (error === "cancelled" ? "cancelled" : state);

/** @typedef {{name: string, state: string, error: string, notices?: string[], bytes?: number, original?: number}} Outcome */

/**
 * sharedNotices returns the notices that several pictures have, with the number of those.
 * @type {(pictures: Outcome[]) => Map<string, number>}
 */
export function sharedNotices(pictures) {
  const counts = new Map();
  for (const text of pictures.flatMap((p) => noticesText(p.notices, p.name))) counts.set(text, (counts.get(text) ?? 0) + 1);
  return new Map([...counts].filter(([, n]) => n > 1));
}

/** @type {(pictures: Outcome[]) => string} */
export function progressText(pictures) {
  const by = (state) => pictures.filter((p) => stateOf(p) === state).length;
  const noted = pictures.filter((p) => noticesText(p.notices, p.name).length > 0).length;
  const others = { failed: by("failed"), cancelled: by("cancelled"), "with notices": noted };
  const rest = Object.entries(others).filter(([, n]) => n > 0).map(([state, n]) => `${n} ${state}`);
  return [by("done") === pictures.length ? "done" : `${by("done")} of ${pictures.length} done`, ...rest].join(", ");
}

/** @type {(pictures: Outcome[]) => string} */
export function totalText(pictures) {
  const total = (key) => pictures.filter((p) => p.state === "done").reduce((sum, p) => sum + p[key], 0); // NaN if an upload is gone
  return savingText(total("bytes"), total("original"));
}

const time = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "short" });

export const timeText = (text) => time.format(new Date(text));

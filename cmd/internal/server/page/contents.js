// What an image has to choose from: its series, planes and bands.
import { getJSONPatiently } from "./api.js";

/**
 * Contents are the answer of v1/uploads/ID/contents.
 * @typedef {{name: string, size: number}} Axis
 * @typedef {{series: string[], axes: Axis[], planes: number, depth: number, bands: string[], rgb: boolean, alpha: boolean, format: string,
 *   kind: string, levels: number, compression: string, quality?: number, subsampling?: string,
 *   georeferenced: boolean, to_scale: boolean}} Contents
 * @typedef {{id: string, name: string, extension: string, error?: string, reading: Record<string, string>,
 *   read: (reading: Record<string, string>) => void, contents?: Contents, learning?: {query: string, done: Promise<void>},
 *   refusesJPEG?: boolean}} Upload
 */

/**
 * learn gives an image the contents of its chosen series and page. One that the server cannot read gets none.
 * @param {Upload} image
 */
export function learn(image) {
  const query = String(new URLSearchParams(Object.entries(image.reading).filter(([key]) => ["series", "project", "page", "channels"].includes(key))));
  if (image.learning?.query === query) return image.learning.done;
  const done = getJSONPatiently(`v1/uploads/${image.id}/contents?${query}`).then((contents) => {
    if (image.learning?.done === done) image.contents = contents;
  }, (error) => {
    if (error.status >= 400 && !error.retry) return; // the list and the preview say why
    delete image.learning; // so that the next call asks again
    throw error;
  });
  image.learning = { query, done };
  return done;
}

/**
 * projected returns the axis that the reading of an image reduces, or undefined.
 * @param {Upload} image
 */
export const projected = ({ reading: { project } }) => project && (project.match(/^(\w):/)?.[1] ?? "z");

/**
 * axesLeft returns the axes along which parameter page counts after the projection. Pages without axes lie along z.
 * @param {Upload} image
 */
export const axesLeft = (image) =>
  (image.contents?.axes ?? []).filter(({ name }) => (name === "page" ? "z" : name) !== projected(image));

/**
 * placeOf returns the chosen position along each of axesLeft, from 1. It is 0 along an axis that is taken whole.
 * @param {Upload} image
 */
export function placeOf(image) {
  const axes = axesLeft(image);
  if (!image.reading.page) return axes.map(() => 0);
  const [first, last = first] = image.reading.page.split("-").map(Number);
  let stride = axes.reduce((n, axis) => n * axis.size, 1);
  return axes.map(({ size }) => {
    stride /= size;
    return last - first < stride ? Math.floor((first - 1) / stride) % size + 1 : 0;
  });
}

/**
 * pageAt is the inverse of placeOf. No axis that is taken whole may precede one that is not.
 * @param {Axis[]} axes
 * @param {number[]} place
 */
export function pageAt(axes, place) {
  if (!place[0]) return "";
  const page = (/** @type {(axis: Axis) => number} */ end) => axes.reduce((n, axis, i) => n * axis.size + (place[i] || end(axis)) - 1, 0) + 1;
  return [...new Set([page(() => 1), page((axis) => axis.size)])].join("-");
}

/**
 * depthOf returns how many planes along z the steps get.
 * @param {Upload} image
 */
export function depthOf(image) {
  const z = axesLeft(image).findIndex(({ name }) => name === "z" || name === "page");
  return z >= 0 && !placeOf(image)[z] ? image.contents.depth : 1;
}

/**
 * bandsOf returns the bands of an image. A band's word means it in parameter bands and in formulas. That is its name
 * if possible, so that the choice also holds for images whose channels have another order.
 * @param {Upload} image
 * @returns {{label: string, number: number, word: string}[]}
 */
export function bandsOf({ contents }) {
  const names = contents?.bands ?? [];
  return names.map((name, i) => {
    const unique = /^[^\p{C}]+$/u.test(name) && names.indexOf(name) === names.lastIndexOf(name);
    const plain = /^[A-Z]\w*$/.test(name) && !/^(B\d+|NaN)$/i.test(name);
    const label = name || (contents.rgb ? ["Red", "Green", "Blue"][i] : `Band ${i + 1}`);
    if (!unique) return { label: name ? `${name} (${i + 1})` : label, number: i + 1, word: "" };
    // Escaped commas and semicolons cannot be taken for the end of a parameter or of a formula.
    const quoted = JSON.stringify(name).replaceAll(",", "\\x2c").replaceAll(";", "\\x3b");
    return { label, number: i + 1, word: plain ? name : `band(${quoted})` };
  });
}

/**
 * chosenBands returns those of bandsOf that the reading of an image names, in its order.
 * @param {Upload} image
 */
export function chosenBands(image) {
  const all = bandsOf(image);
  return (image.reading.bands?.split(",") ?? [])
    .map((word) => all.find((band) => band.word === word || String(band.number) === word)).filter(Boolean);
}

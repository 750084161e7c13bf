// The controls of the display, on both pages: which bands are on, each with a colour and a range on its histogram.
import { element, fill } from "./dom.js";

/**
 * @typedef {{band: number, colour: string, range: ?number[]}} Channel a range of null is automatic
 * @typedef {{type: string, names: string[], all: Channel[], usual: Channel[], rgb: boolean, labels: boolean,
 *   maps: Record<string, string[]>}} Bands
 * @typedef {{span: number[], counts: number[], auto: number[], peak?: number}} Histogram
 */

const isColour = (/** @type {string} */ text) => /^[0-9a-f]{6}$/.test(text);
const steps = 1000; // of a slider

/** Row has the controls of one band. */
class Row {
  /** @type {Histogram | undefined} */
  histogram;

  /**
   * @param {Bands} bands
   * @param {number} index
   * @param {() => void} changed
   */
  constructor(bands, index, changed) {
    this.bands = bands;
    this.changed = changed;
    this.channel = { ...bands.all[index] };
    const single = bands.all.length === 1;
    const name = bands.names[index] || (bands.rgb ? ["Red", "Green", "Blue"][index] : "") || `Band ${index + 1}`;
    this.name = name;
    this.on = element("input", { type: "checkbox", onchange: () => this.set({}) });
    this.colour = element("input", { type: "color", "aria-label": `Colour of ${name}`, oninput: () => this.set({ colour: this.colour.value.slice(1) }) });
    this.map = element("select", { "aria-label": `Colour map of ${name}`, onchange: () => this.set({ colour: this.map.value || this.colour.value.slice(1) }) },
      element("option", { value: "" }, single ? "grey or colour" : "colour"),
      ...[...bands.labels ? ["labels"] : [], ...Object.keys(bands.maps)].map((map) => element("option", {}, map)));
    const ends = ["Minimum", "Maximum"];
    this.numbers = ends.map((end) => element("input", { type: "number", step: "any", "aria-label": `${end} of ${name}`, oninput: () => this.type() }));
    this.sliders = ends.map((end, i) => element("input", { type: "range", min: 0, max: steps, "aria-label": `${end} of ${name} on its histogram`, oninput: () => this.slide(i) }));
    this.auto = element("button", { type: "button", "aria-label": `Auto range of ${name}`, onclick: () => this.toggleAuto() }, "Auto");
    this.canvas = element("canvas", { width: 512, height: 80 });
    this.ranges = element("div", { class: "ranges" },
      element("div", { class: "histogram" }, this.canvas, ...this.sliders), this.numbers[0], this.auto, this.numbers[1]);
    this.element = element("li", {}, element("label", { title: name }, this.on, element("span", {}, name)), this.map, this.colour, this.ranges);
  }

  get range() { return this.channel.range ?? this.histogram?.auto; }

  /** @param {Partial<Channel>} change by the user */
  set(change) {
    Object.assign(this.channel, change);
    this.show();
    this.changed();
  }

  toggleAuto() {
    this.set({ range: this.channel.range ? null : this.bands.all[this.channel.band - 1].range ?? this.range ?? null });
  }

  type() {
    const range = this.numbers.map((input) => input.valueAsNumber);
    this.numbers[1].setCustomValidity(range[0] < range[1] ? "" : "The maximum must be greater than the minimum.");
    if (range[0] < range[1]) this.set({ range });
  }

  /** @param {number} end 0 or 1 */
  slide(end) {
    if (!this.span) return;
    const range = [...this.range];
    const width = this.span[1] - this.span[0];
    const digits = this.bands.type.startsWith("float") ? Math.max(0, 3 - Math.floor(Math.log10(width))) : 0;
    const value = Number((this.span[0] + width * this.sliders[end].valueAsNumber / this.sliders[end].max).toFixed(Math.min(100, digits)));
    range[end] = value;
    if (range[0] < range[1]) this.set({ range });
    else this.show();
  }

  // show makes the controls agree with the channel.
  show() {
    const { channel: { colour }, range, histogram } = this;
    if (isColour(colour)) this.colour.value = `#${colour}`;
    else if (this.colour.value === "#000000") this.colour.value = "#ffffff";
    this.map.value = isColour(colour) ? "" : colour;
    this.colour.hidden = !isColour(colour);
    this.map.hidden = !this.on.checked;
    this.ranges.hidden = !this.on.checked || colour === "labels";
    this.auto.ariaPressed = String(!this.channel.range);
    if (this.ranges.hidden || !range) return;
    for (const [i, input] of this.numbers.entries()) {
      if (input !== document.activeElement) input.value = Number(range[i].toPrecision(10)); // else the user is typing
    }
    this.numbers[1].setCustomValidity("");
    if (!histogram) return;
    if (!this.span || !this.sliders.includes(document.activeElement)) { // it must not move under a slider
      this.span = [Math.min(histogram.span[0], range[0]), Math.max(histogram.span[1], range[1], histogram.peak ?? -Infinity)];
    }
    const width = this.span[1] - this.span[0];
    for (const [i, slider] of this.sliders.entries()) {
      slider.max = this.bands.type.startsWith("float") ? steps : Math.max(1, Math.min(steps, Math.round(width)));
      slider.value = slider.max * (range[i] - this.span[0]) / width;
      slider.ariaValueText = String(range[i]);
    }
    this.draw();
  }

  // draw shows the counts on a logarithmic scale, above the colours that the samples get.
  draw() {
    const { canvas: { width, height }, span, range, histogram: { counts, span: counted }, channel: { colour } } = this;
    const context = this.canvas.getContext("2d");
    const at = (/** @type {number} */ value) => width * (value - span[0]) / (span[1] - span[0]);
    const floor = height - 14;
    context.clearRect(0, 0, width, height);
    context.fillStyle = "#8a93a3";
    const [left, bin, most] = [at(counted[0]), (at(counted[1]) - at(counted[0])) / counts.length, Math.log1p(Math.max(1, ...counts))];
    for (const [i, n] of counts.entries()) context.fillRect(left + i * bin, floor, bin + 1, -floor * Math.log1p(n) / most);
    const gradient = context.createLinearGradient(at(range[0]), 0, Math.max(at(range[1]), at(range[0]) + 1), 0);
    const stops = isColour(colour) ? ["000000", colour] : this.bands.maps[colour];
    for (const [i, stop] of stops.entries()) gradient.addColorStop(i / (stops.length - 1), `#${stop}`);
    context.fillStyle = gradient;
    context.fillRect(0, floor, width, height - floor);
  }
}

export class Channels {
  /** @type {Row[]} */
  rows = [];
  element = element("ul", { class: "channels" });

  /** @param {() => void} changed is called after each choice of the user */
  constructor(changed) {
    this.changed = changed;
  }

  /**
   * describe sets the bands. It reports whether they differ from the former ones, whose choices are then gone.
   * @param {Bands} bands
   * @param {Channel[]} on
   */
  describe(bands, on) {
    const kind = JSON.stringify([bands.type, bands.names, bands.labels]);
    if (kind === this.kind) return false;
    this.kind = kind;
    this.rows = bands.all.map((_, i) => new Row(bands, i, this.changed));
    fill(this.element, ...this.rows.map((row) => row.element));
    this.choose(on);
    return true;
  }

  /** @param {Channel[]} on */
  choose(on) {
    for (const row of this.rows) {
      const own = on.filter((c) => c.band === row.channel.band);
      row.on.checked = own.length > 0;
      if (own.length > 0) row.channel = { ...own[0] };
      if (own.length > 1 && own.every((c) => isColour(c.colour))) { // such as red and blue
        row.channel.colour = own.reduce((sum, c) => sum | parseInt(c.colour, 16), 0).toString(16).padStart(6, "0");
      }
      row.show();
    }
  }

  get shown() { return this.rows.filter((row) => row.on.checked); }

  /** text returns the parameter show of the server. It is empty if all channels are off. */
  text() {
    return this.shown.map(({ channel: { band, colour, range } }) => [band, colour, ...range ?? []].join(":")).join();
  }

  /**
   * parse returns the channels of such a text, as far as they are valid.
   * @param {string} text
   * @returns {Channel[]}
   */
  parse(text) {
    return text.split(",").flatMap((item) => {
      const [band, colour, ...ends] = item.split(":");
      const row = this.rows.find((r) => String(r.channel.band) === band);
      if (!row) return [];
      const range = ends.map(Number);
      const known = isColour(colour) || Object.hasOwn(row.bands.maps, colour) || (colour === "labels" && row.bands.labels);
      const valid = range.length === 2 && range.every(Number.isFinite) && range[0] < range[1];
      return [{ band: Number(band), colour: known ? colour : row.bands.all[row.channel.band - 1].colour, range: valid ? range : null }];
    });
  }

  /** @type {(band: number, histogram: Histogram) => void} */
  count(band, histogram) {
    const row = this.rows[band - 1];
    if (!row) return;
    row.histogram = histogram;
    row.show();
  }
}

/** dark is the parameter show for no channel at all. */
export const dark = "1:000000:0:1";

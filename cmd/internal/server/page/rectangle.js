// The rectangle of a crop, which the user drags on the image that the step gets. The keyboard has the step's fields.
import { element } from "./dom.js";
import { setArgument } from "./operations.js";
import { Pane } from "./pane.js";

const handles = ["left", "top", "right", "bottom", "left top", "right top", "left bottom", "right bottom"];
const edges = [["left", "right"], ["top", "bottom"]];
const parameters = [["x", "width"], ["y", "height"]];
const leastDrag = 3; // pixels of the page; less is a click

/** @type {(value: number, least: number, most: number) => number} */
const clamp = (value, least, most) => Math.max(least, Math.min(value, most));

/**
 * setPart gives a crop its part in percent, so that it suits images of any size. There are enough digits for exact pixels.
 * @param {import("./operations.js").Step} step
 * @param {number[][]} spans the start and the end along x and y
 * @param {number[]} size of the image
 */
export function setPart(step, spans, size) {
  for (const [axis, span] of spans.entries()) {
    const steps = 10 ** Math.max(0, String(size[axis]).length - 2); // in one percent
    const [start, end] = span.map((at) => Math.round(100 * steps * clamp(at / size[axis], 0, 1)));
    setArgument(step, parameters[axis][0], `${start / steps}%`);
    setArgument(step, parameters[axis][1], `${Math.max(1, end - start) / steps}%`);
  }
}

export class Rectangle {
  size = [1, 1]; // of the image

  /**
   * @param {import("./operations.js").Step} step
   * @param {() => void} changed is called after each drag
   */
  constructor(step, changed) {
    this.step = step;
    this.changed = changed;
    this.pane = new Pane("Drag a rectangle on this image to crop it", ({ width, height }) => {
      this.size = [width, height];
      this.element.style.setProperty("--shape", String(width / height));
      this.element.hidden = false;
      this.draw();
    }, () => { this.element.hidden = true; }); // the preview says why
    this.shade = element("div", { class: "shade" });
    this.pane.element.append(this.shade);
    this.frame = element("div", { class: "kept" }, ...handles.map((name) => element("span", { class: name })));
    this.element = element("div", { class: "rectangle", hidden: true, onpointerdown: this.drag.bind(this) }, this.pane.element, this.frame);
  }

  /** @param {string} path of the image's preview */
  show(path) {
    if (this.pane.shown && this.pane.shown !== path) this.pane.clear(); // a drag would use the old size
    this.pane.ask(path);
    this.draw();
  }

  // shape has the two numbers of the step's ratio, if it has a valid one.
  get shape() {
    const shape = (this.step.args.ratio ?? "").split(/[:/]/).map(Number);
    return shape.length === 2 && shape.every((n) => n > 0) ? shape : undefined;
  }

  // spans returns the start and the end of the step's part along x and y, by the rules of cropArea in kernels/crop.go.
  spans() {
    const { size, shape, step: { args } } = this;
    const box = size.map((side, axis) => {
      const [at, length] = parameters[axis].map((name) => parseFloat(args[name] ?? "0") * (args[name]?.endsWith("%") ? side / 100 : 1));
      const from = at < 0 ? side + at : at;
      const start = clamp(Math.round(from), 0, side - 1);
      return [start, clamp(Math.round(length > 0 ? from + length : side + length), start + 1, side)];
    });
    const sides = box.map(([start, end]) => end - start);
    const { gravity = "auto", x = "0", y = "0" } = args;
    const gravitates = gravity !== "auto" || (shape && x === "0" && y === "0");

    return sides.map((side, axis) => {
      const length = shape ? clamp(Math.round(sides[1 - axis] * shape[axis] / shape[1 - axis]), 1, side) : side;
      const [from, to] = gravitates ? [0, size[axis]] : box[axis];
      const edge = edges[axis].findIndex((name) => gravity.includes(name));
      const start = from + Math.floor((to - from - length) * (edge < 0 ? 0.5 : edge));
      return [start, start + length];
    });
  }

  /** @param {number[][]} [dragged] replaces the spans of the step */
  draw(dragged) {
    const [[left, right], [top, bottom]] = (dragged ?? this.spans()).map((span, axis) => span.map((at) => 100 * at / this.size[axis]));
    this.frame.classList.toggle("fixed", Boolean(this.shape));
    for (const part of [this.frame, this.shade]) {
      part.hidden = !dragged && Boolean(this.step.args.bbox);
      part.style.inset = `${top}% ${100 - right}% ${100 - bottom}% ${left}%`;
    }
  }

  /**
   * fix sets the proportions, and makes the rectangle the largest one that has them. "free" leaves it where it is.
   * @param {string} proportions
   */
  fix(proportions) {
    const { step } = this;
    if (proportions !== "free") {
      for (const name of parameters.flat()) delete step.args[name];
    } else if (this.pane.area) {
      setPart(step, this.spans(), this.size);
    }
    setArgument(step, "ratio", proportions === "free" ? "" : proportions);
    this.changed();
  }

  /**
   * inProportion moves the second ends so that the rectangle has its proportions, and stays within the image.
   * @param {number[][]} ends along x and y; the first ones stay
   */
  inProportion(ends) {
    const { shape } = this;
    if (!shape) return ends;
    const wanted = ends.map(([from, to], axis) => Math.abs(to - from) / shape[axis]);
    const room = ends.map(([from, to], axis) => (to < from ? from : this.size[axis] - from) / shape[axis]);
    const scale = Math.min(Math.max(...wanted), ...room);
    return ends.map(([from, to], axis) => [from, from + (to < from ? -1 : 1) * Math.round(scale * shape[axis])]);
  }

  /** @param {number[][]} spans become those of the step */
  keep(spans) {
    setPart(this.step, spans, this.size);
    this.changed();
  }

  /**
   * drag moves a handle or the rectangle. Beside the rectangle, or if that is the whole image, it draws a new one.
   * @param {PointerEvent} down
   */
  drag(down) {
    if (down.button !== 0 || !down.isPrimary || !this.pane.area) return;
    const { element: area, size } = this;
    const target = /** @type {HTMLElement} */ (down.target);
    const box = area.getBoundingClientRect();
    const pixelAt = (/** @type {PointerEvent} */ e) =>
      [(e.clientX - box.left) / box.width, (e.clientY - box.top) / box.height].map((share, axis) => Math.round(share * size[axis]));
    const moves = target === this.frame && this.spans().some(([start, end], axis) => end - start < size[axis]);
    const from = pixelAt(down);
    /** @type {number[][] | undefined} */
    let dragged;
    area.setPointerCapture(down.pointerId);
    area.onpointermove = (/** @type {PointerEvent} */ e) => {
      if (!e.isPrimary || !dragged && Math.hypot(e.clientX - down.clientX, e.clientY - down.clientY) < leastDrag) return;
      const pulled = this.spans().map((span, axis) => {
        const by = pixelAt(e)[axis] - from[axis];
        if (moves) return span.map((at) => at + clamp(by, -span[0], size[axis] - span[1]));
        if (target.parentNode !== this.frame) return [from[axis], from[axis] + by];
        const end = edges[axis].findIndex((edge) => target.classList.contains(edge));
        return end < 0 ? span : [span[1 - end], span[end] + by];
      });
      dragged = (moves ? pulled : this.inProportion(pulled)).map((ends, axis) => {
        const start = clamp(Math.min(...ends), 0, size[axis] - 1);
        return [start, clamp(Math.max(...ends), start + 1, size[axis])];
      });
      this.draw(dragged);
    };
    area.onlostpointercapture = () => {
      area.onpointermove = area.onlostpointercapture = null;
      if (dragged) this.keep(dragged);
    };
  }
}

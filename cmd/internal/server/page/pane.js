// A pane shows a part of a picture. It asks the server for a new image while the old one is still shown.
import { Problem, request } from "./api.js";
import { element } from "./dom.js";

export class Pane {
  // loaded gets the description of each new image; failed gets errors.
  constructor(alt, loaded, failed) {
    this.image = element("img", { alt, draggable: "false" });
    this.element = element("div", { class: "pane" }, this.image);
    this.loaded = loaded;
    this.failed = failed;
  }

  // ask requests an image. If one is on its way, only the latest request follows it, so that the pane
  // changes continuously while a slider moves.
  ask(path) {
    this.next = path;
    if (!this.busy) this.load();
  }

  async load() {
    this.busy = true;
    this.element.ariaBusy = "true";
    while (this.next) {
      const path = this.next;
      this.next = undefined;
      if (path === this.shown) continue;
      this.stop = new AbortController();
      try {
        await this.fetch(path);
      } catch (error) {
        if (this.stop.signal.aborted) continue; // any error concerns the former image
        if (error instanceof Problem && error.retry > 0) {
          this.shown = undefined;
          this.failed(error);
          if (!this.next) await new Promise((resolve) => { setTimeout(resolve, error.retry * 1000); });
          this.next ??= path;
        } else {
          this.shown = path; // the same request would fail again
          this.failed(error);
        }
      }
    }
    this.busy = false;
    this.element.ariaBusy = "false";
  }

  async fetch(path) {
    const { signal } = this.stop;
    const answer = await ask(path, signal);
    const numbers = (name) => (answer.headers.get(name) ?? "").split(/[x,]/).map(Number);
    const [width, height] = numbers("Halorun-Size");
    const image = element("img", { alt: this.image.alt, draggable: "false" });
    const url = URL.createObjectURL(await answer.blob());
    image.src = url;
    await image.decode().finally(() => URL.revokeObjectURL(url));
    signal.throwIfAborted();
    this.image.replaceWith(image);
    this.image = image;
    this.area = numbers("Halorun-Area");
    this.shown = path;
    this.loaded({
      width, height, area: this.area, source: numbers("Halorun-Source"), covered: numbers("Halorun-Covered"),
      exact: answer.headers.get("Halorun-Preview") === "exact",
      deep: answer.headers.get("Halorun-Samples") !== "uint8", stretch: answer.headers.get("Halorun-Stretch")?.split(","),
      labels: answer.headers.has("Halorun-Labels"), format: answer.headers.get("Halorun-Format"),
      outdated: (this.next ?? path) !== path, bytes: numbers("Halorun-Expected-Bytes")[0],
      notices: JSON.parse(answer.headers.get("Halorun-Notices")), position: answer.headers.get("Halorun-Position") === "true",
      georeferenced: answer.headers.has("Halorun-Georeferenced"),
    });
  }

  // clear drops the image and all requests, because another picture follows.
  clear() {
    this.next = undefined;
    this.stop?.abort();
    this.image.removeAttribute("src");
    this.area = this.shown = undefined;
  }

  // place moves the image so that the point (x, y) of the picture is in the middle of the pane.
  place(x, y, zoom, area = this.area) {
    if (!area) return;
    const [left, top, width, height] = area;
    const style = this.image.style;
    style.left = `${(left - x) * zoom + this.element.clientWidth / 2}px`;
    style.top = `${(top - y) * zoom + this.element.clientHeight / 2}px`;
    style.width = `${width * zoom}px`;
    style.height = `${height * zoom}px`;
    style.imageRendering = zoom * devicePixelRatio >= 2 ? "pixelated" : "auto";
  }
}

const longest = 4000; // characters of an address

// ask sends long parameters, such as a logo, in a form.
export function ask(path, signal) {
  if (path.length <= longest) return request("GET", path, { signal });
  const [address, query] = path.split("?");
  const body = new FormData();
  for (const [name, value] of new URLSearchParams(query)) body.append(name, value);
  return request("POST", address, { signal, body });
}

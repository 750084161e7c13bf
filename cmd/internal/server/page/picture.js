// One of the user's pictures: its upload, and its line in the list.
import { request } from "./api.js";
import { element } from "./dom.js";
import { pathOf } from "./intake.js";
import { send } from "./upload.js";
import { reason, sizeText } from "./words.js";

export class Picture {
  // upload has the id, the name, the size in bytes, and how many of these the server has received. Its
  // reading has the parameters series, page, project, bands, scale, depth and nodata, if they are set.
  // show and select are called when the user chooses the picture, or changes whether it is selected.
  constructor(upload, { show, select }) {
    Object.assign(this, upload, { select });
    this.box = element("input", { type: "checkbox", checked: true, "aria-label": `Select ${this.name}`, onchange: select });
    this.label = element("span", { class: "name" });
    this.text = element("small");
    this.button = element("button", { type: "button", class: "picture", onclick: () => show(this) }, this.label, this.text);
    this.element = element("li", {}, this.box, this.button);
    this.update();
  }

  // complete reports whether the server has the picture. All bytes may be on their way before that.
  get complete() { return !this.file && this.received === this.bytes; }
  get selected() { return this.box.checked; }
  set selected(on) { this.box.checked = on; }
  get extension() { return this.name.match(/\.\w+$/)?.[0].toLowerCase() ?? "such"; }
  get readingQuery() { return String(new URLSearchParams(this.reading)); }

  // setReading tries the picture with other such parameters.
  setReading(reading) {
    const before = this.readingQuery;
    this.reading = Object.fromEntries(Object.entries(reading).filter(([, value]) => value).sort());
    if (!this.complete || this.readingQuery === before) return;
    if (this.error) this.selected = true; // explain has left it out
    delete this.error;
    this.button.querySelector("img").remove();
    this.update();
  }

  // read is like setReading, and tells the list.
  read(reading) {
    this.setReading(reading);
    this.select();
  }

  // continues reports whether the file may be the one whose upload was interrupted. send compares the bytes.
  continues(file) {
    const named = this.name === file.name || `/${this.name}`.endsWith(`/${pathOf(file)}`);
    return !this.complete && !this.file && named && this.bytes === file.size;
  }

  // send uploads the file. It returns when the server has all of it, or the upload has failed.
  async send() {
    this.stop = new AbortController();
    delete this.error;
    try {
      await send(this, this.file, (received, paused) => {
        this.paused = paused;
        this.receive(received ?? this.received);
      }, this.stop.signal);
    } catch (error) {
      if (error.name !== "AbortError") this.error = reason(error.message);
    }
    delete this.file;
    delete this.paused;
    this.update();
  }

  async delete() {
    this.stop?.abort();
    if (!this.id) return;
    try {
      await request("DELETE", `v1/uploads/${this.id}`, { headers: { "Tus-Resumable": "1.0.0" } });
    } catch (error) {
      if (error.status !== 404) throw error;
    }
  }

  receive(bytes) {
    this.received = bytes;
    this.update();
  }

  mark(current) {
    this.element.classList.toggle("current", current);
    this.button.setAttribute("aria-pressed", String(current));
  }

  update() {
    this.label.textContent = this.name.split("/").pop();
    this.button.title = this.name;
    this.button.disabled = !this.complete;
    this.text.classList.toggle("error", Boolean(this.error));
    this.text.textContent = this.stateText();
    if (this.complete && !this.button.querySelector("img")) {
      const src = `v1/uploads/${this.id}/thumbnail?${this.readingQuery}`;
      this.button.prepend(element("img", { src, alt: "", loading: "lazy", width: 48, height: 48, onerror: (e) => this.explain(e.target) }));
    }
  }

  // explain says why the server cannot read the picture, and leaves it out.
  async explain(image) {
    try {
      await request("GET", image.src);
    } catch (error) {
      if (!image.isConnected) return; // the reading has changed
      if (error.retry > 0) {
        setTimeout(() => { image.src = image.src; }, error.retry * 1000); // loads it again
        return;
      }
      image.removeAttribute("src");
      this.error = reason(error.message, this.name);
      this.selected = false;
      this.update();
      this.select();
    }
  }

  stateText() {
    if (this.error) return this.error;
    if (this.complete) return [sizeText(this.bytes), ...this.name.split("/").slice(-2, -1)].join(", in ");
    const share = `${Math.floor(100 * this.received / this.bytes)} %`;
    if (this.paused) return `${share}, waiting for the connection`;
    return this.file ? share : `${share}; choose the file again to continue`;
  }
}

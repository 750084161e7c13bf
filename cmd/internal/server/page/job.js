// One job: its progress, and the results of its pictures.
import { getJSON, postJob, request } from "./api.js";
import { joinBatch } from "./batch.js";
import { element, fill } from "./dom.js";
import { attempt } from "./notices.js";
import { known, labelsOf } from "./operations.js";
import { removePosition } from "./order.js";
import { pictures as uploads } from "./pictures.js";
import { Result } from "./result.js";
import { count, progressText, sharedNotices, stateOf, timeText, totalText } from "./words.js";

const atFirst = 50; // results; a button shows the others
const pause = 2000; // milliseconds before a new connection

export class Job {
  constructor({ id, created, order, done, failed, waiting }, deleted, updated = () => {}) {
    this.id = id;
    this.path = `v1/jobs/${id}`;
    this.deleted = deleted;
    this.updated = updated;
    this.results = new Map(); // by number
    this.parts = new Map(); // how much of each picture at work is done
    const title = `${count(done + failed + waiting, "image")}: ${labelsOfOrder(order)}`;
    const button = (text, act) => element("button", { type: "button", "aria-label": `${text}: ${title}`, onclick: () => attempt(act) }, text);
    this.text = element("span");
    this.part = element("span");
    this.saving = element("p", { class: "saving" });
    this.bar = element("progress", { value: 0, "aria-label": `Progress: ${title}` });
    this.archive = element("a", { class: "button main", href: `${this.path}/results.zip`, download: "results.zip" }, "Download all (ZIP)");
    this.cancelButton = button("Cancel", () => this.cancel());
    this.deleteButton = button("Delete all", () => this.delete());
    this.moreButton = button("Show all", () => this.showAll());
    this.positions = element("span");
    this.offer = element("p", { class: "notes", hidden: true }, this.positions, button("Remove the position", () => this.removePosition()));
    this.shared = element("ul", { class: "notes", "aria-label": "Notices about several images" });
    this.list = element("ul", { class: "items" });
    this.element = element("article", { class: "job" },
      element("h2", {}, this.part, title), element("p", { class: "hint" }, timeText(created), ", ", this.text), this.saving, this.bar,
      element("div", { class: "choices" }, this.archive, this.cancelButton, this.deleteButton), this.offer, this.shared, this.list, this.moreButton);
  }

  async load() {
    this.take(await getJSON(this.path));
    if (!this.state.finished && this.element.isConnected) this.follow();
  }

  // take shows the job's state.
  take(state) {
    this.state = state;
    state.pictures = state.pictures.filter((p) => p.state !== "deleted");
    const sizes = new Map(uploads.filter((u) => u.id).map((u) => [u.id, u.bytes]));
    for (const p of state.pictures) p.original = sizes.get(p.upload);
    this.byNumber = new Map(state.pictures.map((p) => [p.number, p]));
    this.show(state.pictures.slice(0, Math.max(atFirst, this.results.size)));
    this.update();
  }

  show(pictures) {
    for (const p of pictures) {
      if (!this.results.has(p.number)) {
        const r = new Result(this.path, () => this.remove(p.number));
        this.results.set(p.number, r);
        this.list.append(r.element);
      }
      this.results.get(p.number).update(p);
    }
  }

  showAll() {
    this.show(this.state.pictures);
    this.update();
  }

  update() {
    const { pictures, finished } = this.state;
    const by = (state) => pictures.filter((p) => stateOf(p) === state).length;
    const done = by("done");
    this.text.textContent = progressText(pictures);
    this.saving.textContent = totalText(pictures);
    this.saving.hidden = done < 2;
    const placed = pictures.filter((p) => p.has_position && !p.georeferenced).length;
    const maps = pictures.some((p) => p.georeferenced) ? " Maps in this list lose their position, too." : "";
    this.positions.textContent = placed === 0 ? ""
      : `${count(placed, "result holds", "results hold")} a position (GPS). Removing it replaces these results and ends their links.${maps} `;
    this.offer.hidden = placed === 0 || !finished;
    const shared = sharedNotices(pictures);
    fill(this.shared, ...[...shared].map(([text, n]) => element("li", {}, `${count(n, "image")}: ${text}`)));
    for (const r of this.results.values()) r.hideNotices(shared);
    this.bar.max = pictures.length;
    this.bar.value = [...this.parts.values()].reduce((sum, part) => sum + part, pictures.length - by("waiting"));
    this.bar.hidden = this.cancelButton.hidden = finished;
    this.deleteButton.hidden = !finished;
    this.archive.hidden = done < 2 || !finished;
    this.moreButton.hidden = this.results.size >= pictures.length;
    this.updated();
  }

  /**
   * showPart says which part of its batch the job is.
   * @type {(number: number, parts: number) => void}
   */
  showPart(number, parts) {
    const what = parts > 1 ? "this part" : "all";
    this.part.textContent = parts > 1 ? `Part ${number} of ${parts}, ` : "";
    this.archive.textContent = `Download ${what} (ZIP)`;
    this.archive.classList.toggle("main", parts < 2);
    this.deleteButton.textContent = `Delete ${what}`;
    this.deleteButton.ariaLabel = this.deleteButton.ariaLabel.replace(/^[^:]*/, `Delete ${what}`);
  }

  // follow keeps the job up to date until it is finished.
  follow() {
    if (this.socket) return;
    this.socket = new WebSocket(new URL(`${this.path}/events`, document.baseURI).href.replace(/^http/, "ws"));
    this.socket.onmessage = ({ data }) => this.hear(JSON.parse(data));
    this.socket.onclose = () => {
      this.socket = undefined;
      if (!this.state.finished && this.element.isConnected) setTimeout(() => attempt(() => this.load()), pause);
    };
  }

  hear({ pictures, progress, finished }) {
    for (const p of pictures) {
      Object.assign(this.byNumber.get(p.number) ?? {}, p);
      this.parts.delete(p.number);
      this.results.get(p.number)?.update(this.byNumber.get(p.number) ?? p);
    }
    for (const { number, part } of progress ?? []) {
      this.parts.set(number, part);
      this.results.get(number)?.progress(part);
    }
    this.state.finished = finished;
    this.update();
  }

  remove(number) {
    this.results.delete(number);
    this.state.pictures = this.state.pictures.filter((p) => p.number !== number);
    if (this.state.pictures.length === 0) this.deleted();
    else this.update();
  }

  async cancel() {
    this.take(await (await request("POST", `${this.path}/cancel`)).json());
  }

  async delete() {
    if (this.results.size > 1 && !confirm("Delete all results of this list?")) return;
    await request("DELETE", this.path);
    this.deleted();
  }

  // removePosition replaces the job. It starts from the uploads, so that nothing is compressed twice.
  async removePosition() {
    removePosition();
    const order = new URLSearchParams(this.state.order);
    order.set("strip", "gps");
    const ids = this.state.pictures.filter((p) => p.state === "done").map((p) => p.upload);
    const kept = new Set((await getJSON("v1/uploads")).uploads.map((u) => u.id));
    if (!ids.every((id) => kept.has(id))) throw new Error("The server no longer has all originals. Add and convert them again: new results will hold no position.");
    await joinBatch(await postJob(order, ids), this.id);
    await request("DELETE", this.path);
    this.deleted();
  }

  close() {
    this.element.remove();
    this.socket?.close();
  }
}

// labelsOfOrder names the operations in the parameters of a job.
function labelsOfOrder(order) {
  const names = new URLSearchParams(order).getAll("op").map((op) => ({ name: op.split(":")[0], args: { canvas: op.match(/canvas=(\w+)/)?.[1] } }));
  return labelsOf(known(names)) || "no steps";
}

// The line of a job for one picture: its state, and its result.
import { request } from "./api.js";
import { copy } from "./commands.js";
import { element, fill } from "./dom.js";
import { attempt, notice } from "./notices.js";
import { noticesText, positionText, reason, savingText, stateOf } from "./words.js";

export class Result {
  // job is the path of the job. deleted is called after the picture was deleted.
  constructor(job, deleted) {
    this.job = job;
    this.deleted = deleted;
    this.element = element("li");
  }

  // update shows a new state.
  update(picture) {
    this.picture = picture;
    const { name, state, result, link } = picture;
    const notes = [...picture.has_position ? [`holds a ${positionText(picture.georeferenced)}`] : [], ...noticesText(picture.notices, name)];
    this.text = element("small", {}, this.stateText());
    const title = element("span", { class: "name" }, name);
    const showName = () => this.showName(title); // with the lazy thumbnail, so that only results in view need a request
    const done = state === "done";
    const button = (text, label, act) => element("button", { type: "button", "aria-label": `${label}: ${name}`, onclick: () => attempt(act) }, text);
    this.element.className = stateOf(picture);
    fill(this.element,
      done && element("img", { src: `${this.path}/thumbnail`, alt: "", loading: "lazy", width: 64, height: 48, onload: showName, onerror: showName }),
      title, this.text,
      done && element("a", { class: "button", href: result, download: "", "aria-label": `Download ${name}` }, "Download"),
      done && button(link ? "End the link" : "Copy a link", link ? "End the link" : "Copy a link for others", () => this.toggleLink()),
      state !== "waiting" && button("Delete", "Delete", () => this.delete()),
      ...notes.map((text) => element("p", { class: "notes" }, text)));
  }

  /**
   * hideNotices hides those that the job shows for several pictures.
   * @param {Map<string, number>} shared
   */
  hideNotices(shared) {
    for (const note of this.element.querySelectorAll("p.notes")) note.toggleAttribute("hidden", shared.has(note.textContent ?? ""));
  }

  /**
   * showName adds the name under which the result downloads, if that is another.
   * @param {HTMLElement} title
   */
  async showName(title) {
    const answer = await request("HEAD", this.picture.result).catch(() => undefined); // the download reports errors
    const [, encoded, quoted, plain] = answer?.headers.get("Content-Disposition")?.match(/filename(?:\*=utf-8''(.*)|="(.*)"|=(.*))/) ?? [];
    const name = encoded ? decodeURIComponent(encoded) : plain ?? quoted?.replaceAll(/\\(.)/g, "$1");
    if (name && name !== this.picture.name.split("/").pop()) title.append(` → ${name}`);
  }

  // progress shows which part of the picture is done, from 0 to 1.
  progress(part) {
    this.text.textContent = `${Math.floor(100 * part)} %`;
  }

  stateText() {
    const { name, bytes, original, error } = this.picture;
    const state = stateOf(this.picture);
    if (state === "failed") return reason(error, name);
    return state === "done" ? savingText(bytes, original) : state;
  }

  get path() { return `${this.job}/pictures/${this.picture.number}`; }

  async toggleLink() {
    let { link } = this.picture;
    if (link) {
      await request("DELETE", `${this.path}/link`);
      link = undefined;
      notice("The link is closed.");
    } else {
      ({ link } = await (await request("POST", `${this.path}/link`)).json());
      const position = this.picture.has_position ? ` and read its ${positionText(this.picture.georeferenced)}` : "";
      notice(`Everybody who has this link can open the image${position}. ${await copy(new URL(link, document.baseURI).href)}`);
    }
    this.update({ ...this.picture, link });
    this.element.querySelector("button").focus();
  }

  async delete() {
    await request("DELETE", this.path);
    const next = this.element.nextElementSibling ?? this.element.previousElementSibling;
    this.element.remove();
    next?.querySelector("a, button")?.focus();
    this.deleted();
  }
}

// The dialog with the pictures of the server's index that are like the shown one.
import { request } from "./api.js";
import { byId, element, fill } from "./dom.js";
import { count, reason } from "./words.js";

const dialog = byId("similar");
let searching;

byId("similar-close").onclick = () => dialog.close();

// offerSimilar shows the button that searches for a picture, which may be missing.
export function offerSimilar(picture) {
  const button = byId("find");
  button.hidden = false;
  button.disabled = !picture;
  button.onclick = () => {
    byId("similar-query").src = `v1/uploads/${picture.id}/thumbnail`;
    byId("similar-query").hidden = Boolean(picture.error);
    byId("similar-title").textContent = `Similar to ${picture.name}`;
    dialog.showModal();
    search(picture);
  };
}

async function search(picture, parameters = {}) {
  searching?.abort();
  searching = new AbortController();
  const again = (text, next) => element("button", { type: "button", onclick: () => {
    byId("similar-close").focus(); // this button disappears
    search(picture, next);
  } }, text);
  fill(byId("matches"));
  say("Searching…");
  try {
    const query = new URLSearchParams({ upload: picture.id, ...parameters });
    const matches = await (await request("POST", `v1/find?${query}`, { signal: searching.signal })).json();
    fill(byId("matches"), ...matches.map(card));
    if (matches.length > 0) say(summary(matches));
    else say("Nothing similar.", !query.has("min-score") && again("Show the nearest anyway", { "min-score": 0 }));
  } catch (error) {
    if (error.name === "AbortError") return;
    say(element("span", { class: "error" }, reason(error.message, picture.name)), error.retry > 0 && again("Try again", parameters));
  }
}

const say = (...parts) => fill(byId("similar-state"), ...parts);

function summary(matches) {
  const copies = matches.filter((m) => m.copy).length;
  const among = copies > 0 ? `, with ${count(copies, "copy", "copies")}` : "";
  return `${count(matches.length, "image")}${among}. The best come first. Choose one to download it.`;
}

function card(match) {
  const onerror = (e) => e.target.replaceWith(element("small", { class: "missing" }, "Unavailable"));
  return element("li", {}, element("a", { class: "button card", href: match.original, download: true },
    element("img", { src: match.thumbnail, alt: "", loading: "lazy", onerror }),
    element("span", { class: "name" }, ...match.picture.match(/[^/]+\/?/g).flatMap((part) => [part, element("wbr")])),
    match.copy && element("strong", { class: "copy" }, "Same image"),
    element("small", {}, `Score ${match.score.toFixed(2)}`)));
}

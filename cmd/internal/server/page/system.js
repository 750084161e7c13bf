// What the server does at present.
import { getJSON } from "./api.js";
import { byId, element } from "./dom.js";
import { count, reason, stateOf, timeText } from "./words.js";

const pause = 2000; // milliseconds between updates
let timer;

export async function watchSystem() {
  clearTimeout(timer);
  try {
    show(await getJSON("v1/system"));
  } catch (error) {
    byId("status").replaceChildren(element("p", { class: "error" }, error.message));
  }
  if (location.hash === "#system") timer = setTimeout(watchSystem, pause);
}

const table = (caption, head, rows) => element("div", { class: "table", tabindex: 0, role: "region", "aria-label": caption },
  element("table", {}, element("caption", {}, caption),
    element("thead", {}, element("tr", {}, ...head.map((text) => element("th", { scope: "col" }, text)))),
    element("tbody", {}, ...rows.map((cells) => element("tr", {}, ...cells.map((text) => element("td", {}, text)))))));

const nameOf = (p) => p.name || "another user's image";
const endOf = (p) => (stateOf(p) === "failed" && p.error ? `failed: ${reason(p.error, p.name)}` : stateOf(p));

const states = { arriving: "arriving: getting ready", draining: "draining: handing over its work", idle: "idle: connected, but not in use" };
const mostGone = 10; // a server that grows and shrinks collects many

function shownHosts(hosts) {
  const gone = (h) => h.state === "left" || h.state === "lost";
  const latest = hosts.filter(gone).sort((a, b) => Date.parse(b.since) - Date.parse(a.since));
  return [...hosts.filter((h) => !gone(h)), ...latest.slice(0, mostGone)];
}

function show({ hosts, ranks, waiting, servers, recent }) {
  const machines = hosts.filter((h) => h.ranks > 0).length;
  const focused = [...byId("status").children].indexOf(document.activeElement);
  byId("status").replaceChildren(
    element("p", {}, `${count(ranks.length, "process", "processes")} on ${count(machines, "machine")}. ${count(waiting, "image")} in the queue.`),
    table("Machines", ["Machine", "State", "Processes", "Since"], shownHosts(hosts).map((h) => [
      h.host, states[h.state] ?? h.state, String(h.ranks), timeText(h.since),
    ])),
    table("Processes that compute", ["Number", "Machine", "State", "Now"], ranks.map((r) => [
      String(r.rank), r.host, r.state,
      r.pictures.map((p) => `${nameOf(p)}, ${p.part ? `${Math.floor(100 * p.part)} %` : `${p.seconds.toFixed(0)} s`}`).join("; ") || "—",
    ])),
    table("Servers", ["Machine", "Role", "Since"], servers.map((s) => [
      `${s.host} (${s.pid})`, { active: "answers requests", standby: "takes over if the other one ends" }[s.role], timeText(s.since),
    ])),
    table("Latest images", ["Image", "State", "Time"], recent.map((p) => [nameOf(p), endOf(p), timeText(p.time)])));
  byId("status").children[focused]?.focus();
}

// Cards with an example picture for each operation.
import { element } from "./dom.js";
import { canvas, operation, operations } from "./operations.js";

// Most people come for these, so they and their group stand first.
const first = ["resize", "crop", "rotate", "unsharp"];

// cards returns all operations in their groups. The first group is open.
export function cards(choose) {
  const shown = operations.filter((d) => d.name !== "project"); // a preview has only one plane
  const all = new Set([...first.map(operation), { ...operation("thumbnail"), ...canvas }, ...shown]);
  const groups = Map.groupBy(all, (d) => d.group);
  return [...groups].map(([name, definitions], i) => element("details", { class: "group", open: i === 0 },
    element("summary", {}, name),
    element("ul", { class: "cards" }, ...definitions.map((d) => element("li", {}, card(d, choose))))));
}

const card = (d, choose) => element("button", { type: "button", class: "card", title: d.doc, onclick: () => choose(d.name, d.args) },
  element("img", { src: `v1/ops/${d.name}/example`, alt: "", loading: "lazy", width: 120, height: 80 }),
  element("span", {}, d.label));

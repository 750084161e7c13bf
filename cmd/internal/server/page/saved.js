// Steps that the user has saved under a name.
import { byId, element, newId } from "./dom.js";
import { known, labelsOf } from "./operations.js";
import { attempt } from "./notices.js";
import { forget, keep, settingsWith } from "./settings.js";
import { setSteps, steps } from "./steps.js";

const prefix = "steps: ";

const change = (act) => attempt(async () => {
  await act();
  showSaved();
  byId("saved").querySelector("summary").focus();
});

export function showSaved() {
  const id = newId("name");
  const list = settingsWith(prefix).sort(([a], [b]) => a.localeCompare(b));
  const name = element("input", { id, type: "text", maxlength: 60, required: true, pattern: ".*\\S.*" });
  const form = element("form", {
    class: "control", onsubmit: (e) => {
      e.preventDefault();
      change(() => keep(prefix + name.value.trim(), steps));
    },
  }, element("label", { for: id }, "Name"), name, element("button", {}, "Save"));
  const open = byId("saved").querySelector("details")?.open;
  byId("saved").replaceChildren(element("details", { open },
    element("summary", {}, list.length > 0 ? `Saved steps (${list.length})` : "Save these steps"),
    element("ul", {}, ...list.map(([saved, value]) => element("li", {},
      element("button", { type: "button", class: "link", title: labelsOf(known(value)), onclick: () => setSteps(known(value)) }, saved),
      element("button", {
        type: "button", class: "icon remove", "aria-label": `Delete ${saved}`, onclick: () => change(() => forget(prefix + saved)),
      })))),
    form));
}

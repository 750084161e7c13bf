// Ways in which files reach the page: buttons, dropping, and pasting.
import { element } from "./dom.js";
import { kinds } from "./formats.js";

const droppedPaths = new WeakMap(); // by file

// pathOf returns the name of a file with its folders, from the one that the user has chosen.
export const pathOf = (file) => droppedPaths.get(file) || file.webkitRelativePath || file.name;

// choices returns buttons that let the user choose files. pictures and folder are the texts of two of
// them.
export function choices(take, pictures, folder) {
  const chooser = (label, attributes, style) => {
    const input = element("input", {
      type: "file", hidden: true, multiple: true, ...attributes,
      onchange: () => {
        take([...input.files]);
        input.value = ""; // so that the same file can be chosen again
      },
    });
    return [element("button", { type: "button", class: style, onclick: () => input.click() }, label), input];
  };
  const all = [
    ...chooser(pictures, { accept: kinds }, "main"),
    ...chooser(folder, { webkitdirectory: true }, ""),
  ];
  if (matchMedia("(pointer: coarse)").matches) {
    all.push(...chooser("Take a photo", { accept: "image/*", capture: "environment", multiple: false }, ""));
  }
  return all;
}

// takeDropped takes files that are dropped or pasted anywhere on the page.
export function takeDropped(take) {
  const hasFiles = (e) => e.dataTransfer?.types.includes("Files");
  const show = (on) => document.body.classList.toggle("dropping", on);
  addEventListener("dragover", (e) => {
    if (!hasFiles(e)) return;
    e.preventDefault();
    show(true);
  });
  addEventListener("dragleave", (e) => { if (!e.relatedTarget) show(false); });
  addEventListener("drop", async (e) => {
    if (!hasFiles(e)) return;
    e.preventDefault();
    show(false);
    take(await dropped(e.dataTransfer));
  });
  addEventListener("paste", (e) => {
    if (e.clipboardData.files.length > 0) take([...e.clipboardData.files]);
  });
}

// dropped returns the files of a drop, including those in folders.
async function dropped(transfer) {
  const entries = [...transfer.items].map((item) => item.webkitGetAsEntry?.()).filter(Boolean);
  if (entries.length === 0) return [...transfer.files];
  return (await Promise.all(entries.map(filesIn))).flat();
}

async function filesIn(entry) {
  if (entry.isFile) {
    const file = await new Promise((resolve, reject) => { entry.file(resolve, reject); });
    droppedPaths.set(file, entry.fullPath.slice(1));
    return [file];
  }
  const reader = entry.createReader();
  const files = [];
  for (;;) { // a reader returns at most 100 entries at a time
    const some = await new Promise((resolve, reject) => { reader.readEntries(resolve, reject); });
    if (some.length === 0) return files;
    for (const one of some) files.push(...await filesIn(one));
  }
}

// The commands that do the same as the page.
import { element } from "./dom.js";
import { notice } from "./notices.js";
import { flagsFor, operationsText, output, parameters } from "./order.js";
import { steps } from "./steps.js";
import { storage } from "./tiff.js";

// quoted returns text as a shell reads it.
const quoted = (text) => (/^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`);

let isPNG = false; // the server gives the result as PNG, as it does a mask of a JPEG
let showAgain = () => {};

// suitCommands gives the commands the format of the previewed result.
export function suitCommands(format) {
  if (isPNG === (format === "png")) return;
  isPNG = !isPNG;
  showAgain();
}

// commands returns the command line and the curl call for a picture.
function commands(picture, tokens) {
  const { name, contents } = picture;
  const own = contents?.format === "tiff" && !/\.tiff?$/i.test(name) ? "tif" : name.match(/\.(\w+)$/)?.[1]; // as for a slide
  const format = output.format || (isPNG && "png") || (storage(picture).format === "ome-tiff" ? "ome.tif" : own ?? "png");
  return {
    "Command line": commandLine({ ...picture, name: name.startsWith("-") ? `./${name}` : name }, format),
    "From a program, over HTTP": curl(picture, format, tokens),
  };
}

function commandLine(picture, format) {
  const flags = Object.entries(flagsFor(picture)).filter(([key, value]) => !(key === "format" && value === format))
    .map(([key, value]) => (value === "true" ? `--${key}` : `--${key}=${quoted(value)}`));
  const ops = operationsText((file) => `@${file}`).map(quoted);
  return ["halorun convert", ...flags, quoted(picture.name), `result.${format}`, ...ops].join(" ");
}

// curl sends a form, because a file in an operation may be too long for an argument.
function curl(picture, format, tokens) {
  const token = tokens ? ["-H 'Authorization: Bearer TOKEN'"] : [];
  const files = steps.flatMap((step) => Object.values(step.files ?? {}));
  const form = parameters(picture, () => "\0").map(([key, value]) => {
    const parts = value.split("\0");
    if (parts.length === 1) return `--form-string ${quoted(`${key}=${value}`)}`;
    const texts = parts.map((text) => `printf %s ${quoted(text)}`);
    const content = texts.reduce((before, text) => `${before}; base64 < ${quoted(files.shift())}; ${text}`);
    return `-F ${key}='<'<((${content}) | tr -d '\\n')`;
  });
  const file = `-F ${quoted(`picture=@"${picture.name.replaceAll(/["\\]/g, "\\$&")}"`)}`;
  return ["curl -f", ...token, ...form, file, quoted(new URL("v1/convert", document.baseURI).href), `> result.${format}`].join(" ");
}

export function showCommands(parent, picture, tokens) {
  showAgain = () => showCommands(parent, picture, tokens);
  parent.replaceChildren(...Object.entries(commands(picture, tokens)).flatMap(([title, text]) => [
    element("h3", {}, title),
    element("pre", { tabindex: 0 }, element("code", {}, text)),
    element("button", {
      type: "button", "aria-label": `Copy: ${title}`, onclick: async () => notice(await copy(text)),
    }, "Copy"),
  ]));
}

// copy copies text, and says whether that worked.
export async function copy(text) {
  try {
    await navigator.clipboard.writeText(text);
    return "Copied.";
  } catch {
    return copySelection(text) ? "Copied." : text;
  }
}

// copySelection is the way to copy text without HTTPS, where browsers have no clipboard.
function copySelection(text) {
  const [field, before] = [element("textarea", {}, text), document.activeElement];
  document.body.append(field);
  field.select();
  const copied = document.execCommand("copy");
  field.remove();
  before.focus();
  return copied;
}

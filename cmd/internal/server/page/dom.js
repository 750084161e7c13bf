// Helpers for HTML elements.

// element returns a new element. Attributes whose names begin with "on" are event handlers. Children
// that are strings become text, so names of files can contain anything.
export function element(name, attributes = {}, ...children) {
  const e = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) {
    if (key.startsWith("on")) e.addEventListener(key.slice(2), value);
    else if (value === true) e.setAttribute(key, "");
    else if (value !== false && value != null) e.setAttribute(key, value);
  }
  fill(e, ...children);
  return e;
}

// fill replaces the children of an element. It leaves out false and missing ones.
export const fill = (parent, ...children) => parent.replaceChildren(...children.filter((c) => c != null && c !== false));

export const byId = (id) => document.getElementById(id);

let last = 0;

// newId returns an ID for an element that a label or a description names.
export const newId = (prefix) => `${prefix}-${++last}`;

// later returns a function that calls f once after calls have stopped for some milliseconds.
export function later(milliseconds, f) {
  let timer;
  return () => {
    clearTimeout(timer);
    timer = setTimeout(f, milliseconds);
  };
}

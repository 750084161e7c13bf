// Short messages, which screen readers read aloud.
import { byId, element } from "./dom.js";
import { reason } from "./words.js";

const seconds = 8;

// notice shows a message for some seconds.
export function notice(text) {
  const note = element("p", {}, text);
  byId("notices").append(note);
  setTimeout(() => note.remove(), seconds * 1000);
}

// attempt runs an action of the user, and says what is wrong if it fails.
export async function attempt(action) {
  try {
    return await action();
  } catch (error) {
    if (error.name !== "AbortError") notice(reason(error.message));
    return undefined;
  }
}

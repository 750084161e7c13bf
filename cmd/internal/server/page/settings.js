// Values that the server keeps for this user.
import { getJSON, request, sendJSON } from "./api.js";

let values = {};

export async function loadSettings() {
  values = (await getJSON("v1/settings")).settings;
}

export const setting = (key) => values[key];

// settingsWith returns the settings whose keys begin with a prefix, by the rest of the key.
export const settingsWith = (prefix) =>
  Object.entries(values).filter(([key]) => key.startsWith(prefix)).map(([key, value]) => [key.slice(prefix.length), value]);

export async function keep(key, value) {
  values[key] = structuredClone(value); // the page may change its own
  await sendJSON("PUT", `v1/settings/${encodeURIComponent(key)}`, value);
}

export async function forget(key) {
  delete values[key];
  await request("DELETE", `v1/settings/${encodeURIComponent(key)}`);
}

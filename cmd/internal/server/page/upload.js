// Uploads of files in parts (tus 1.0). A lost connection only pauses an upload.
import { getJSON, isOutage, request } from "./api.js";
import { pathOf } from "./intake.js";

const version = { "Tus-Resumable": "1.0.0" };
const pauses = [1, 2, 4, 8, 15]; // seconds before new attempts

const base64 = (text) => btoa(String.fromCharCode(...new TextEncoder().encode(text)));

// create announces a file, and returns the ID of its upload.
async function create(file) {
  const folder = pathOf(file).slice(0, -file.name.length);
  const answer = await request("POST", "v1/uploads", {
    headers: { ...version, "Upload-Length": file.size, "Upload-Metadata": `filename ${base64(file.name)},folder ${base64(folder)}` },
  });
  return answer.headers.get("Location").split("/").pop();
}

// send sends the part of a file that the server does not have. It sets upload.id to a new upload if there is
// none, or if the server has bytes of another file. progress gets the bytes that have arrived, and whether
// the upload is paused.
export async function send(upload, file, progress, signal) {
  let same = 0; // bytes of the upload that are known to be those of the file
  for (let attempt = 0; ;) {
    try {
      upload.id ??= await create(file);
      const path = `v1/uploads/${upload.id}`;
      const head = await request("HEAD", path, { headers: version, signal });
      const from = Number(head.headers.get("Upload-Offset"));
      if (!await matches(path, file, same, from, signal)) {
        delete upload.id; // that upload stays for its own file
        upload.name = pathOf(file);
        same = 0;
        progress(0, false);
        continue;
      }
      same = from;
      progress(from, false);
      if (from === file.size) return;
      same = await sendFrom(path, file, from, (sent) => {
        attempt = 0;
        progress(sent, false);
      }, signal);
    } catch (error) {
      const passes = isOutage(error.status) || upload.id && (error.status >= 500 || [409, 423, 429].includes(error.status));
      if (signal.aborted || !passes) throw error;
      await read(file, 0, 1); // to XMLHttpRequest, a changed file looks like a lost connection
      progress(undefined, true);
      await pause(pauses[Math.min(attempt++, pauses.length - 1)], signal);
    }
  }
}

const stretch = 16 << 20; // bytes that are compared at a time

// matches reports whether the upload and the file have the same bytes between two offsets. Names, sizes and
// times do not tell scans apart.
async function matches(path, file, from, end, signal) {
  for (; from < end; from += stretch) {
    const to = Math.min(from + stretch, end);
    const [theirs, ours] = await Promise.all([getJSON(`${path}/checksum?from=${from}&to=${to}`, { signal }), read(file, from, to).then(crc32)]);
    if (theirs.crc32 !== ours) return false;
  }
  return true;
}

async function read(file, from, to) {
  try {
    return new Uint8Array(await file.slice(from, to).arrayBuffer());
  } catch {
    throw new Error("The file has changed or cannot be read; choose it again.");
  }
}

const crcTable = Int32Array.from({ length: 256 }, (_, crc) => {
  for (let bit = 0; bit < 8; bit++) crc = crc >>> 1 ^ (crc & 1) * 0xedb88320;
  return crc;
});

// Browsers offer their own digests only with HTTPS.
function crc32(bytes) {
  let crc = -1;
  for (let i = 0; i < bytes.length; i++) crc = crc >>> 8 ^ crcTable[(crc ^ bytes[i]) & 255];
  return ~crc >>> 0;
}

// sendFrom returns the new offset. It uses XMLHttpRequest, because fetch does not say how much it has sent.
function sendFrom(path, file, from, sent, signal) {
  return new Promise((resolve, reject) => {
    const r = new XMLHttpRequest();
    r.open("PATCH", path);
    const headers = { ...version, "Upload-Offset": from, "Content-Type": "application/offset+octet-stream" };
    for (const [name, value] of Object.entries(headers)) r.setRequestHeader(name, value);
    const failed = () => reject(Object.assign(new Error(detailOf(r)), { status: r.status }));
    r.upload.onprogress = (e) => sent(from + e.loaded);
    r.onload = () => (r.status < 300 ? resolve(Number(r.getResponseHeader("Upload-Offset"))) : failed());
    r.onerror = failed;
    r.onabort = () => reject(new DOMException("cancelled", "AbortError"));
    signal.addEventListener("abort", () => r.abort(), { once: true });
    r.send(file.slice(from));
  });
}

function detailOf(r) {
  try {
    return JSON.parse(r.responseText).detail;
  } catch {
    return "The connection was lost.";
  }
}

// pause ends early when the browser is online again.
function pause(seconds, signal) {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(resolve, seconds * 1000);
    addEventListener("online", resolve, { once: true });
    signal.addEventListener("abort", () => {
      clearTimeout(timer);
      reject(new DOMException("cancelled", "AbortError"));
    }, { once: true });
  });
}

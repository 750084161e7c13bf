// Logging in and out.
import { getJSON, onLogout, request, sendJSON } from "./api.js";
import { byId } from "./dom.js";

export let session;

// logIn returns when the server knows the user. It asks for a token if necessary.
export async function logIn() {
  onLogout(() => { if (session) location.reload(); });
  try {
    session = await getJSON("v1/session");
  } catch (error) {
    if (error.status !== 401) throw error;
    await askToken();
    session = await getJSON("v1/session");
  }
  byId("logout").hidden = !session.tokens;
  byId("logout").onclick = async () => {
    await request("DELETE", "v1/session");
    location.reload();
  };
}

function askToken() {
  const form = byId("login");
  form.hidden = false;
  byId("token").focus();
  return new Promise((resolve) => {
    form.onsubmit = async (e) => {
      e.preventDefault();
      try {
        await sendJSON("POST", "v1/session", { token: byId("token").value.trim() });
        form.hidden = true;
        resolve();
      } catch (error) {
        byId("login-error").textContent = error.status === 401 ? "The server does not know this token." : error.message;
      }
    };
  });
}

// The session's token. It is no cookie: a browser sends those to every port of an address, and so
// to pods.

/** What the board says of itself without a session. */
export const info = /** @type {Info} */ ({});
/** `tripod dashboard` serves the pages, and nothing can be changed. */
export const isReadOnly = () => info.mode === "readOnly";
/** Has the events "begin" and "expire". */
export const sessionEvents = new EventTarget();

export const token = () => localStorage.getItem("token");
export const forgetSession = () => localStorage.removeItem("token");

/** @param {{token: string}} session */
export function beginSession(session) {
  localStorage.setItem("token", session.token);
  sessionEvents.dispatchEvent(new Event("begin"));
}

/** @type {Promise<unknown> | undefined} */
let renewal;

/**
 * Resolves once there is another token than the one that was refused.
 * @param {string | null} refused
 */
export async function renewSession(refused) {
  if (token() !== null && token() !== refused) return;
  renewal ??= new Promise((resolve) => {
    forgetSession();
    sessionEvents.addEventListener("begin", resolve, {once: true});
    sessionEvents.dispatchEvent(new Event("expire"));
  });
  await renewal;
  renewal = undefined;
}

// The owner may log in in another tab.
addEventListener("storage", ({key, newValue}) => {
  if (key === "token" && newValue) sessionEvents.dispatchEvent(new Event("begin"));
});

// Requests to the board. One whose session has expired waits for the next login, and is repeated.

import {isReadOnly, renewSession, token} from "./session.js";

const NO_ANSWER = "The board does not answer.";
const GET_TIMEOUT_MS = 45000;

/** What a form shows at one of its fields, or above its buttons. */
export class FormError extends Error {
  /**
   * @param {string} message
   * @param {string} [field]
   */
  constructor(message, field) {
    super(message);
    this.field = field;
  }
}

/** @type {(path: string, body?: object) => Promise<Response>} */
async function request(path, body) {
  const used = token();
  const response = await fetch(`/api/${path}`, {
    headers: {authorization: `Bearer ${used}`},
    ...body
      ? {method: "POST", body: JSON.stringify(body)}
      : {signal: AbortSignal.timeout(GET_TIMEOUT_MS)},
  }).catch(() => Promise.reject(new Error(NO_ANSWER)));
  if (response.ok) return response;
  if (response.status === 401 && !isReadOnly()) {
    await renewSession(used);
    return request(path, body);
  }
  const isJSON = response.headers.get("content-type")?.startsWith("application/json");
  const error = isJSON ? await response.json() : {message: await response.text()};
  throw Object.assign(new FormError(error.message, error.field),
    {status: response.status, remedies: error.remedies});
}

/**
 * With a body it is a POST.
 * @type {(path: string, body?: object) => Promise<any>}
 */
export const call = async (path, body) => (await request(path, body)).json();
/** @type {(path: string, board?: string) => string} */
export const onBoard = (path, board) => board ? `${path}?board=${encodeURIComponent(board)}` : path;

/** @type {(name: string, content: Blob | string) => void} */
export function save(name, content) {
  const href = URL.createObjectURL(new Blob([content], {type: "application/octet-stream"}));
  Object.assign(document.createElement("a"), {href, download: name}).click();
  setTimeout(URL.revokeObjectURL, 600000, href);
}

/** @type {(name: string, path: string, body?: object) => Promise<void>} */
export const download = async (name, path, body = {}) =>
  save(name, await (await request(path, body)).blob());

/**
 * Returns the upload's id. fetch() would not report the progress.
 * @type {(content: Blob | string, onProgress: (sentBytes: number) => void) => Promise<string>}
 */
export async function upload(content, onProgress) {
  const [transfer, used] = [new XMLHttpRequest(), token()];
  transfer.responseType = "json";
  transfer.upload.onprogress = ({loaded}) => onProgress(loaded);
  transfer.open("PUT", "/api/upload");
  transfer.setRequestHeader("authorization", `Bearer ${used}`);
  await new Promise((resolve) => {
    transfer.onloadend = resolve;
    transfer.send(content);
  });
  if (transfer.status === 200) return transfer.response.id;
  if (transfer.status !== 401) throw new Error(transfer.response?.message ?? NO_ANSWER);
  await renewSession(used);
  return upload(content, onProgress);
}

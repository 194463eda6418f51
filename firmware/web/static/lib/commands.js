// Turns what a form has collected into the request for an operation of the catalogue.

import {call, upload} from "./api.js";

/**
 * A board keeps the large files of an operation that has failed.
 * @type {WeakMap<Blob, string>}
 */
const uploadIds = new WeakMap();

/** @type {(content: Blob | string) => string | undefined} */
const earlierId = (content) => content instanceof Blob ? uploadIds.get(content) : undefined;

/**
 * @param {[string, Blob | string][]} files
 * @param {(done: number, total: number) => void} onProgress
 */
async function uploadAll(files, onProgress) {
  const contents = files.map(([, content]) => content);
  const total = new Blob(contents).size;
  const {kept = []} = await call("uploads", {
    bytes: total,
    keep: contents.map(earlierId).filter(Boolean),
  });
  const ids = /** @type {Record<string, string>} */ ({});
  let done = 0;
  for (const [name, content] of files) {
    ids[name] = kept.includes(earlierId(content))
      ? earlierId(content)
      : await upload(content, (sent) => onProgress(done + sent, total));
    if (content instanceof Blob) uploadIds.set(content, ids[name]);
    done += new Blob([content]).size;
  }
  return ids;
}

/**
 * Empty values are left out. The value of a flag NAME-file is the content of its file.
 * @param {Command} command
 * @param {(done: number, total: number) => void} [onProgress]
 */
export async function encodeCommand({command, args = [], flags = {}, files = {}}, onProgress) {
  const given = Object.entries(flags).filter(([, value]) => value);
  const uploads = [...Object.entries(files), ...given.filter(([name]) => name.endsWith("-file"))]
    .filter(([, content]) => content);
  return {
    command,
    arguments: args.filter(Boolean),
    flags: Object.fromEntries(
      given.map(([name, value]) => [name, name.endsWith("-file") ? name : String(value)])),
    files: uploads.length ? await uploadAll(uploads, onProgress) : {},
  };
}

/** @type {(command: Command) => Promise<{text: string, json: any}>} */
export const query = async (command) => call("query", await encodeCommand(command));

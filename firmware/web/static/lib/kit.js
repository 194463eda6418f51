// Reads a recovery kit in the browser, so that a board unpacks nothing for a caller without a
// session.

import {FormError} from "./api.js";

const BLOCK_BYTES = 512;
const KIT_BYTES_MAX = 16 << 20;

/** @type {(bytes: Uint8Array, start: number, length: number) => string} */
const textAt = (bytes, start, length) =>
  new TextDecoder().decode(bytes.subarray(start, start + length)).split("\0")[0];

/** @type {(tar: Uint8Array, name: string) => string | undefined} */
function fileInTar(tar, name) {
  for (let at = 0; at + BLOCK_BYTES <= tar.length;) {
    const length = Math.abs(parseInt(textAt(tar, at + 124, 12), 8));
    if (textAt(tar, at, 100) === name) return textAt(tar, at + BLOCK_BYTES, length);
    at += BLOCK_BYTES * (1 + Math.ceil(length / BLOCK_BYTES));
  }
  return undefined;
}

/**
 * The key of the cluster's CA. Safari saves the kit without its compression, and an owner may have
 * only the unpacked folder.
 * @param {File} file
 */
export async function readKit(file) {
  const start = file.slice(0, KIT_BYTES_MAX);
  const unpacked = new Response(start.stream().pipeThrough(new DecompressionStream("gzip")));
  const bytes = new Uint8Array(await unpacked.arrayBuffer().catch(() => start.arrayBuffer()));
  const key = fileInTar(bytes, "home/pki/ca.key") ?? textAt(bytes, 0, 16384);
  if (/^-----BEGIN [A-Z ]*PRIVATE KEY-----/.test(key)) {
    return {key, clusterID: fileInTar(bytes, "home/cluster-id")?.trim()};
  }
  throw new FormError("This file is no recovery kit, or it is damaged.", "key");
}

// Addresses of web servers, as people type them.

import {FormError} from "./api.js";

/**
 * Only a public name is taken for HTTPS. A server at home often has no certificate, and nothing
 * may be sent unencrypted by a guess.
 * @type {(text: string, field: string) => string}
 */
export function webURL(text, field) {
  if (text.includes("://")) return text;
  if (/^[\w.-]+\.(?!lan\b|local\b|arpa\b)[a-z]+(\/|$)/i.test(text)) return `https://${text}`;
  throw new FormError("Begin with https://, or with http:// if the server does not encrypt.",
    field);
}

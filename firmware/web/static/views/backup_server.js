// The fields that describe a server for backups, and the settings that they stand for.

import {alternatives, checkbox, input, secret} from "../components/fields.js";
import {more} from "../components/layout.js";
import {FormError} from "../lib/api.js";
import {webURL} from "../lib/urls.js";

/**
 * @typedef {object} Target
 * @property {string} kind
 * @property {string} [server] With its scheme for S3 and REST.
 * @property {string} [path] Without a slash at either end.
 * @property {string} [region]
 * @property {boolean} [wholeFiles] No repository of restic.
 */

/** @type {Record<string, string>} */
export const TARGET_KINDS = {
  smb: "Shared folder of a NAS, a router or Windows (SMB)",
  nfs: "NFS export",
  s3: "Cloud storage (S3)",
  rest: "REST server of restic",
  folder: "Folder that all Debian machines share",
};

/** @type {(path: string) => string} */
const trimmed = (path) => path.replaceAll("\\", "/").replace(/^\/+|\/+$/g, "");

/** @type {(url: string, s3Endpoint?: string) => Target} */
export function parseTarget(url, s3Endpoint) {
  const [, restic, backend, scheme, host, rest] =
    /^(restic:)?(?:(s3|rest):(?!\/))?(?:(\w+):\/\/([^/]*))?(.*)$/.exec(url);
  const [path, wholeFiles] = [trimmed(rest), !restic];
  if (backend) return {kind: backend, server: `${scheme}://${host}`, path};
  if (scheme === "s3") {
    return {kind: scheme, server: s3Endpoint, path: trimmed(`${host}/${path}`), wholeFiles};
  }
  const plain = scheme === "smb" ? decodeURIComponent(path) : path;
  return {kind: scheme ?? "folder", server: host, path: plain, wholeFiles};
}

/** @type {(key: string) => string} */
const errorNames = (key) => `${key} backup.${key}`;

/** @type {(kind: string, present: Target | undefined) => Child} */
function fieldsOfKind(kind, present) {
  const errors = `backup.target FILE|TARGET ${errorNames("s3-endpoint")}`;
  /** @type {(hint: string) => Child} */
  const server = (hint) =>
    input("server", "Server", {value: present?.server, required: true, hint, errors});
  /** @type {(label: string, hint: string) => Child} */
  const path = (label, hint) => input("path", label, {value: present?.path, hint, errors});
  /** @type {(user: string, password: string) => Child} */
  const login = (user, password) => [
    input("user", user, {hint: present && "Leave this and the next empty to keep the login."}),
    secret("secret", password, {errors: errorNames(`${kind}-credentials-file`)})];
  const authority = input("ca", "CA certificate of the server", {
    type: "file", errors: errorNames(`${kind}-ca-file`),
    hint: "It is needed only if browsers do not trust the server.",
  });
  const wholeFiles = checkbox("wholeFiles", "Whole backup files, and no repository of restic", {
    checked: present?.wholeFiles,
    hint: "They take more room, and lack the volumes that lie on a single board.",
  });
  switch (kind) {
    case "smb": return [server("Its address or name, for example 192.168.1.5."),
      path("Shared folder", "For example backups, or backups/tripod. The folder must exist."),
      login("User", "Password"), more("More options", wholeFiles)];
    case "nfs": return [server("Its address or name, for example 192.168.1.5."),
      path("Exported folder", "For example /volume1/backups. The boards must be allowed to write."),
      more("More options", wholeFiles)];
    case "s3": return [server("The provider's endpoint, for example https://s3.example.com."),
      path("Bucket", "For example backups, or with a folder backups/tripod."),
      login("Access key", "Secret key"),
      input("region", "Region", {
        value: present?.region, errors: errorNames("s3-region"),
        hint: "Fill it in if your provider names one.",
      }),
      more("More options", authority, wholeFiles)];
    case "rest": return [server("For example https://nas.lan:8000, or http://192.168.1.5:8000."),
      path("Repository", "For example tripod. It is made if it does not exist."),
      login("User", "Password"), more("More options", authority)];
    default: return [path("Folder", "For example /mnt/nas/tripod, mounted on every machine."),
      more("More options", wholeFiles)];
  }
}

/** @type {(offersFolder: boolean, present?: Target) => Child} */
export const targetFields = (offersFolder, present) => alternatives("kind", "Kind of server",
  Object.entries(TARGET_KINDS).filter(([kind]) => offersFolder || kind !== "folder")
    .map(([value, text]) =>
      ({value, text, fields: fieldsOfKind(value, present?.kind === value ? present : undefined)})),
  present?.kind);

/**
 * The server's field also takes a pasted address such as \\nas\backups or nas:/export.
 * @type {(values: Values) => {target: string, endpoint?: string}}
 */
function urlOf({kind, server = "", path: folder, wholeFiles}) {
  const isWeb = kind === "s3" || kind === "rest";
  const address = trimmed(isWeb ? webURL(server, "server") : server);
  const [, scheme, host, start] = /^(?:(\w+):\/\/)?([^/]*?):?(\/.*|)$/.exec(address);
  if (scheme && !(isWeb ? ["http", "https"] : [kind]).includes(scheme)) {
    throw new FormError("This address belongs to another kind of server.", "server");
  }
  const path = trimmed(`${start}/${trimmed(folder)}`);
  if (!path && kind !== "rest") throw new FormError("Fill this in.", "path");
  const [prefix, origin] = [wholeFiles ? "" : "restic:", `${scheme}://${host}`];
  if (kind === "s3" && wholeFiles) return {target: `s3://${path}`, endpoint: origin};
  if (isWeb) return {target: `${prefix}${kind}:${origin}/${path}`};
  if (kind === "folder") return {target: `${prefix}/${path}`};
  const escaped = kind === "smb" ? path.split("/").map(encodeURIComponent).join("/") : path;
  return {target: `${prefix}${kind}://${host}/${escaped}`};
}

/**
 * The values of targetFields(), by their keys in [backup], which are also the flags of a restore.
 * @type {(values: Values) => Record<string, any>}
 */
export function targetOptions(values) {
  const {kind, user, secret: password, ca, region} = values;
  if (!user !== !password) throw new FormError("Fill this in, too.", user ? "secret" : "user");
  /** @type {Record<string, string>} */
  const logins = {
    s3: `[default]\naws_access_key_id = ${user}\naws_secret_access_key = ${password}\n`,
    smb: `username=${user}\npassword=${password}\n`,
    rest: `${user}:${password}\n`,
  };
  const {target, endpoint} = urlOf(values);
  return {
    target, "s3-endpoint": endpoint, "s3-region": region,
    [`${kind}-credentials-file`]: user && logins[kind], [`${kind}-ca-file`]: ca,
  };
}

// The server for scheduled backups. A board tests it before anything is saved.

import {newSecret, select} from "../../components/fields.js";
import {box, buttons, link, more, pageHeader, paragraph, whenLoaded}
  from "../../components/layout.js";
import {boards, isSet, settings, valueOf} from "../../lib/store.js";
import {operationForm} from "../../operations/operation_form.js";
import {commandForChange} from "../../operations/settings.js";
import {parseTarget, targetFields, targetOptions} from "../../views/backup_server.js";

const INTERVALS =
  [["1h", "Every hour"], ["6h", "Every 6 hours"], ["24h", "Every day"], ["168h", "Every week"]];

function passphraseFields() {
  const [name, errors] = ["passphrase", "backup.passphrase-file"];
  if (isSet(errors)) {
    return more("Use another passphrase", newSecret(name, "Passphrase", {
      errors, hint: "Existing backups still need the old one, so choose another folder, too.",
    }));
  }
  return newSecret(name, "Passphrase", {
    errors, required: true,
    hint: "Choose one to encrypt the backups, and write it down. Nothing can be restored " +
      "without it.",
  });
}

/** @param {Values} values */
function changeOf(values) {
  const given = Object.entries(
    {...targetOptions(values), "interval": values.interval, "passphrase-file": values.passphrase})
    .filter(([, value]) => value).map(([key, value]) => [`backup.${key}`, value]);
  const set = Object.fromEntries(given.filter(([name]) => !name.endsWith("-file")));
  /** @param {string} name */
  const isKept = (name) =>
    name in set || (name.startsWith(`backup.${values.kind}-`) && name.endsWith("-file"));
  return {
    set,
    files: Object.fromEntries(given.filter(([name]) => name.endsWith("-file"))),
    remove: settings.value.settings.map(({name}) => name)
      .filter((name) => /^backup\.(s3|rest|smb)-/.test(name) && !isKept(name)),
  };
}

function serverForm() {
  const [url, interval] = [valueOf("backup.target"), valueOf("backup.interval")];
  const present = url
    ? {...parseTarget(url, valueOf("backup.s3-endpoint")), region: valueOf("backup.s3-region")}
    : undefined;
  const intervals = new Map(INTERVALS.map(([value, text]) => [value, text]));
  if (!intervals.has(interval)) intervals.set(interval, `Every ${interval}`);
  return operationForm({
    fields: [targetFields(!boards().some(({model}) => model), present), passphraseFields(),
      select("interval", "How often", [...intervals],
        {value: interval, errors: "backup.interval"})],
    verb: "Test and save",
    command: (values) => commandForChange(changeOf(values), "test"),
    next: [paragraph("A new server gets its first backup right away."),
      buttons(link("/backups", "See the backups", "button primary"))],
  });
}

/** @type {Page} */
export const backupServerPage = () => [
  pageHeader("Server for backups", "Nothing is saved unless a board can write to it, and read."),
  box("card narrow", whenLoaded(settings, serverForm)),
];

// Where the boards send their problems, and the heartbeat.

import {action} from "../components/dialog.js";
import {alternatives, checkbox, input, secret} from "../components/fields.js";
import {badge, buttons, card, facts, more, pageHeader, paragraph, view}
  from "../components/layout.js";
import {live} from "../lib/dom.js";
import {isSet, settings, status, valueOf} from "../lib/store.js";
import {webURL} from "../lib/urls.js";
import {operationDialog, runOperation} from "../operations/operation_form.js";
import {commandForChange, removeSettings} from "../operations/settings.js";
import {problemCard} from "../views/problems.js";

const CA_FILE = "alerts.webhook-ca-file";

/** @type {(label: string, hint: string, value?: string) => HTMLElement} */
const urlField = (label, hint, value) =>
  input("url", label, {required: true, errors: "alerts.webhook", hint, value});
/** @type {(url: string) => string} */
const baseOf = (url) => webURL(url, "url").replace(/\/+$/, "");
/** @type {(values: Values) => string} */
const wholeURL = ({url}) => webURL(url, "url");
const escaped = encodeURIComponent;

/** @type {Record<string, {text: string, fields: () => Child, url: (values: Values) => string}>} */
const SERVICES = {
  ntfy: {
    text: "ntfy",
    fields: () => [
      urlField("Server", "The public server ntfy.sh needs no account.", "https://ntfy.sh"),
      input("topic", "Topic", {
        required: true, value: `tripod-${crypto.randomUUID().slice(-12)}`,
        hint: "Install the app ntfy on your phone, and subscribe to this topic first. " +
          "Whoever knows it can read your alerts.",
      }),
      secret("token", "Access token", {hint: "Fill it in only if your server needs one."})],
    url: ({url, topic, token}) =>
      `${baseOf(url).replace("://", token ? `://:${escaped(token)}@` : "://")}/${escaped(topic)}`,
  },
  gotify: {
    text: "Gotify",
    fields: () => [urlField("Server", "For example https://gotify.example.org."),
      secret("token", "Token", {required: true, hint: "Create an application in Gotify."})],
    url: ({url, token}) => `${baseOf(url)}/message?token=${escaped(token.trim())}`,
  },
  telegram: {
    text: "Telegram",
    fields: () => [
      secret("token", "Token of your bot",
        {required: true, errors: "alerts.webhook", hint: "@BotFather makes a bot for you."}),
      input("chat", "Chat ID", {required: true, hint: "Send your bot a message first."})],
    url: ({token, chat}) =>
      `https://api.telegram.org/bot${token.trim()}/sendMessage?chat_id=${escaped(chat)}`,
  },
  discord: {
    text: "Discord",
    fields: () => urlField("Webhook URL", "It is in a channel's settings, under Integrations."),
    url: wholeURL,
  },
  slack: {
    text: "Slack",
    fields: () => urlField("Webhook URL", "Add an incoming webhook to a Slack app."),
    url: wholeURL,
  },
  alertmanager: {
    text: "Another webhook",
    fields: () => urlField("Webhook URL", "It gets messages in the format of Alertmanager."),
    url: wholeURL,
  },
};

const chooseService = () => operationDialog("Where alerts go", {
  fields: [
    alternatives("format", "Service",
      Object.entries(SERVICES).map(([value, {text, fields}]) => ({value, text, fields: fields()})),
      isSet("alerts.webhook") ? valueOf("alerts.format") : "ntfy"),
    isSet(CA_FILE) && checkbox("keepsCA", "Keep trusting the CA certificate that I gave before",
      {checked: true, errors: CA_FILE, hint: "A public service works only without it."}),
    more("More options", input("ca", "CA certificate of the server", {
      type: "file", errors: CA_FILE,
      hint: "It is needed only if browsers do not trust the server.",
    }))],
  verb: "Send a test and save",
  command: (values) => commandForChange({
    set: {"alerts.format": values.format, "alerts.webhook": SERVICES[values.format].url(values)},
    files: {[CA_FILE]: values.ca},
    remove: values.ca || values.keepsCA ? [] : [CA_FILE],
  }, "test"),
  next: paragraph("The service has accepted a test. Check that it has reached your phone."),
});

const chooseHeartbeat = () => operationDialog("Heartbeat", {
  fields: input("url", "URL of the check", {
    required: true, errors: "alerts.heartbeat-url",
    hint: "Create a check in Healthchecks, or a push monitor in Uptime Kuma, that expects a " +
      "request every ten minutes.",
  }),
  verb: "Test and save",
  command: (values) => commandForChange({set: {"alerts.heartbeat-url": wholeURL(values)}}, "test"),
});

const sendTest = () => runOperation("Send a test", {command: "alerts test"});

const messages = () => isSet("alerts.webhook")
  ? [facts({"Service": SERVICES[valueOf("alerts.format")]?.text}),
    buttons(action("Send a test", sendTest, "primary"), action("Change…", chooseService),
      action("Turn off…", () => removeSettings("Turn alerts off",
        "You then learn of a problem only by opening the console.", ["alerts.webhook"]), "danger"))]
  : [facts({"Service": badge("warning", "None, so nobody is told")}),
    buttons(action("Choose a service…", chooseService, "primary"))];

const heartbeat = () => isSet("alerts.heartbeat-url")
  ? [facts({"Heartbeat": `Every ${valueOf("alerts.heartbeat-interval")}`}),
    buttons(action("Change the heartbeat…", chooseHeartbeat),
      action("Turn the heartbeat off…", () => removeSettings("Turn the heartbeat off",
        "The service will report the cluster as dead.", ["alerts.heartbeat-url"]), "danger"))]
  : [facts({"Heartbeat": badge("neutral", "Off")}),
    buttons(action("Set up a heartbeat…", chooseHeartbeat))];

/** @type {Page} */
export const alertsPage = () => [
  pageHeader("Alerts",
    "The boards tell you of a problem that has lasted some minutes, and again when it is over."),
  live(() => problemCard((status.read()?.problems ?? [])
    .filter(({id}) => id === "AlertsUndelivered" || id === "HeartbeatUndelivered"))),
  card("Messages to your phone", view(settings, messages)),
  card("If all boards are dead",
    paragraph("After a power cut, no board is left to send an alert. A service outside the house " +
      "can notice that the cluster's heartbeat has stopped."),
    view(settings, heartbeat)),
];

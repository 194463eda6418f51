#include "firmware/alerts/formats.h"

#include <format>

#include "platform/base/text.h"

namespace tripod::alerts {
namespace {

constexpr std::size_t secret_bytes_min = 6;

std::string escape_html(std::string_view text) {
  std::string escaped;
  for (const char c : text)
    escaped += c == '&' ? "&amp;" : c == '<' ? "&lt;" : c == '>' ? "&gt;" : std::string(1, c);
  return escaped;
}

json::Object query_of(const https::Url& url) {
  json::Object values;
  if (const auto pairs = http::parse_query(url.query)) {
    for (const auto& [name, value] : *pairs) values[name] = value;
  }
  return values;
}

void for_alertmanager(Alerts alerts, WebRequest& request) {
  request.body = alertmanager_message(alerts);
}

/// docs.ntfy.sh/publish: the body is plain text unless a header asks for Markdown.
void for_ntfy(Alerts alerts, WebRequest& request) {
  constexpr std::array priorities = {"2", "3", "4"};
  constexpr std::array tags = {"white_check_mark", "warning", "rotating_light"};
  const PlainMessage message = plain_message(alerts);
  request.headers.set("content-type", "text/plain; charset=utf-8");
  request.headers.add("x-title", message.title);
  request.headers.add("x-priority", priorities.at(std::to_underlying(message.urgency)));
  request.headers.add("x-tags", tags.at(std::to_underlying(message.urgency)));
  request.body = message.text;
}

/// gotify.net/docs/pushmsg: the message is plain text unless an extra asks for Markdown.
void for_gotify(Alerts alerts, WebRequest& request) {
  constexpr std::array priorities = {2, 5, 8};
  const PlainMessage message = plain_message(alerts);
  request.body = json::serialize(
      json::Object{{"title", message.title},
                   {"message", message.text},
                   {"priority", priorities.at(std::to_underlying(message.urgency))}});
}

/// Discord's "Execute Webhook". Only a code block turns Markdown off. Without `wait`, Discord
/// reports no error for a message that it has not stored.
void for_discord(Alerts alerts, WebRequest& request) {
  const PlainMessage message = plain_message(alerts);
  std::string text = message.title + "\n\n" + message.text;
  std::ranges::replace(text, '`', '\'');
  json::Value body = json::Object{{"content", "```\n" + text + "\n```"}};
  json::ensure_array(body, {"allowed_mentions", "parse"});
  request.body = json::serialize(body);
  if (!query_of(request.url).contains("wait"))
    request.url.query += request.url.query.empty() ? "wait=true" : "&wait=true";
}

/// Slack's incoming webhooks. Mentions and links begin with '<', also without mrkdwn.
void for_slack(Alerts alerts, WebRequest& request) {
  const PlainMessage message = plain_message(alerts);
  request.body =
      json::serialize(json::Object{{"text", escape_html(message.title + "\n\n" + message.text)},
                                   {"mrkdwn", false},
                                   {"unfurl_links", false},
                                   {"unfurl_media", false}});
}

/// The Bot API's sendMessage. Telegram finds mentions and links in all text that is not code.
void for_telegram(Alerts alerts, WebRequest& request) {
  const PlainMessage message = plain_message(alerts);
  json::Object body = query_of(request.url);
  body["text"] = "<pre>" + escape_html(message.title + "\n\n" + message.text) + "</pre>";
  body["parse_mode"] = "HTML";
  request.body = json::serialize(body);
  request.url.query.clear();
}

struct Format {
  std::string_view name;
  void (*write)(Alerts alerts, WebRequest& request);
  std::string_view example;
  std::string_view parameter = {};  // that the URL must have
  bool needs_path = true;
};

constexpr Format formats[] = {
    {"alertmanager", for_alertmanager, "http://192.168.1.5:8080/hook", "", false},
    {"ntfy", for_ntfy, "https://ntfy.sh/TOPIC"},
    {"gotify", for_gotify, "https://gotify.example.org/message?token=TOKEN", "token"},
    {"discord", for_discord, "https://discord.com/api/webhooks/ID/TOKEN"},
    {"slack", for_slack, "https://hooks.slack.com/services/TEAM/ID/TOKEN"},
    {"telegram", for_telegram, "https://api.telegram.org/botTOKEN/sendMessage?chat_id=CHAT",
     "chat_id"},
};

Result<const Format*> checked_format(const Options& options) {
  const Format* format = std::ranges::find(formats, lower(options.format), &Format::name);
  if (format == std::end(formats))
    return fail(ErrorCode::invalid, "unknown format " + options.format);
  const auto request = request_for(options.webhook);
  if (!request || (format->needs_path && request->url.path == "/") ||
      (!format->parameter.empty() && !query_of(request->url).contains(format->parameter))) {
    return fail(ErrorCode::invalid,
                std::format("expected a URL, for example {}, since alerts.format is {}",
                            format->example, format->name));
  }
  return format;
}

}  // namespace

Result<WebRequest> request_for(std::string_view url) {
  const auto invalid = [] {
    return fail(ErrorCode::invalid, "expected a URL that begins with https:// or http://");
  };
  if (!url.contains("://")) return invalid();
  const std::size_t host = url.find("://") + 3;
  const std::size_t at = url.substr(0, url.find_first_of("/?", host)).rfind('@');
  const bool has_user = at != std::string_view::npos && at >= host;
  const auto parsed = https::parse_web_url(
      std::format("{}{}", url.substr(0, host), url.substr(has_user ? at + 1 : host)));
  const auto user = http::percent_decode(url.substr(host, has_user ? at - host : 0), false);
  if (!parsed || !user) return invalid();
  WebRequest request{.url = *parsed};
  if (has_user)
    request.headers.add("authorization",
                        "Basic " + to_base64(user->contains(':') ? *user : *user + ":"));
  std::string parts = std::format("{}/{}/{}", *user, parsed->path, parsed->query);
  std::ranges::replace_if(parts, [](char c) { return c == ':' || c == '=' || c == '&'; }, '/');
  for (const std::string_view part : split(parts, '/')) {
    if (part.size() >= secret_bytes_min) request.secrets.emplace_back(part);
  }
  return request;
}

Result<> check_webhook(const Options& options) {
  TRY(checked_format(options));
  return {};
}

bool has_labels(const Options& options) {
  const Format* format = std::ranges::find(formats, lower(options.format), &Format::name);
  return format != std::end(formats) && format->write == for_alertmanager;
}

std::string_view example_webhook(const Options& options) {
  const Format* format = std::ranges::find(formats, lower(options.format), &Format::name);
  CHECK(format != std::end(formats), options.format);
  return format->example;
}

Result<WebRequest> webhook_request(const Options& options, Alerts alerts) {
  const Format* format = TRY(checked_format(options));
  WebRequest request = TRY(request_for(options.webhook));
  // The words that every URL of this format has are no secrets.
  std::erase_if(request.secrets,
                [&](const std::string& part) { return format->example.contains(part); });
  request.method = "POST";
  request.headers.add("content-type", "application/json");
  format->write(alerts, request);
  return request;
}

}  // namespace tripod::alerts

#pragma once
// The request that each kind of receiver takes. Pure.

#include "firmware/alerts/message.h"
#include "firmware/alerts/options.h"
#include "platform/http/message.h"
#include "platform/https/url.h"

namespace tripod::alerts {

struct WebRequest {
  https::Url url;
  std::string method = "GET";
  http::Headers headers = {};
  Bytes body = {};
  std::vector<std::string> secrets = {};  // the parts of the URL that no error may repeat
};

/// A GET of that URL. Its "user:password@" becomes basic authentication. Errors do not repeat it.
Result<WebRequest> request_for(std::string_view url);
/// Fails if the webhook cannot be one of its format.
Result<> check_webhook(const Options& options);
/// Whether programs read that format, and not people.
bool has_labels(const Options& options);
/// A URL of that format.
std::string_view example_webhook(const Options& options);
Result<WebRequest> webhook_request(const Options& options, Alerts alerts);

}  // namespace tripod::alerts

#include "firmware/node/local_http.h"

namespace tripod::node {

Task<void> LocalHttp::handle(std::unique_ptr<http::Exchange> exchange) {
  const http::RequestHead& request = exchange->request();
  http::ResponseHead head{.status = 200,
                          .headers = {{"content-type", "text/plain; charset=utf-8"}}};
  Bytes body;
  if (request.method != "GET" && request.method != "HEAD") {
    head.status = 405;
    head.headers.add("allow", "GET, HEAD");
    body = "expected GET\n";
  } else if (request.path == "/metrics") {
    head.headers.set("content-type", "text/plain; version=0.0.4; charset=utf-8");
    body = registry_.expose();
  } else if (request.path == "/healthz" || request.path == "/livez") {
    body = "ok";
  } else if (request.path == "/member" && member_) {
    head.headers.set("content-type", "application/json");
    body = json::serialize(co_await member_());
  } else if (request.path == "/readyz") {
    Result<> ready = ready_();
    head.status = ready ? 200 : 503;
    body = ready ? "ok" : ready.error().message + "\n";
  } else {
    head.status = 404;
    body = "expected /metrics, /healthz, /livez or /readyz\n";
  }
  co_await http::send(*exchange, std::move(head), share(std::move(body)));
}

}  // namespace tripod::node

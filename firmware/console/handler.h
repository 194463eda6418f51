#pragma once
// The console's HTTP handler. handler.cpp has the table of routes and the checks that every request
// passes; routes/ has what the routes do. Loop thread only.

#include "firmware/admin/boards/connection_pool.h"
#include "firmware/console/access/authenticator.h"
#include "firmware/console/jobs/job_runner.h"
#include "firmware/operations/status/dashboard/dashboard_data.h"

namespace tripod::console {

class Handler final : public http::Handler {
 public:
  /// Both outlive it. `is_plain`: it serves plain HTTP, and no route.
  Handler(const LocalBoard& board, JobRunner& jobs, bool is_plain);

  Task<void> handle(std::unique_ptr<http::Exchange> exchange) override;
  /// Whether the process may end.
  bool is_idle();
  /// To be awaited once no request is open any more.
  Task<void> close();

 private:
  struct Request {
    http::Exchange* exchange = nullptr;
    std::string client = {};  // its IP address
    std::string session = {};
    json::Value body = nullptr;
  };
  /// Null: the route has answered by itself.
  using Answer = Task<Result<json::Value>>;
  struct Route;
  static constexpr const char* binary_type = "application/octet-stream";
  /// A login to the cluster, which requests share.
  struct ClusterView {
    Context context;
    std::string password_id;
    std::string login_id;
    MonotonicTime expires;
    std::optional<operations::DashboardData> data = {};
  };

  static const Route* find_route(const http::RequestHead& head);
  Answer route(http::Exchange* exchange);
  Answer forward(Request* request, std::string name);
  /// The same request, for the console of `board`.
  static http::RequestHead head_for(const Request& request, const operations::Board& board);
  Task<Result<std::shared_ptr<ClusterView>>> cluster_view();
  /// Closes the connections of the views that nobody uses any more.
  Task<void> close_unused_transports();
  static Answer send(http::Exchange* exchange, http::Response response);
  void audit(const Request& request, const std::string& text) const;

  Task<std::string> authenticate(const http::RequestHead* head);
  Task<std::string> local_name();
  Answer set_password(Request* request, operations::Overrides overrides);

  Answer get_info(Request* request);
  Answer post_claim(Request* request);
  Answer post_login(Request* request);
  Answer post_reset(Request* request);
  Answer post_kit_saved(Request* request);
  Answer post_logout(Request* request);
  Answer post_password(Request* request);
  Answer get_dashboard(Request* request);
  Answer get_blank(Request* request);
  Answer get_settings(Request* request);
  Answer post_settings_preview(Request* request);
  Answer post_query(Request* request);
  Answer post_plan(Request* request);
  Answer post_kubeconfig(Request* request);
  Answer post_kit(Request* request);
  Answer post_upload_plan(Request* request);
  Answer put_upload(Request* request);
  Answer post_job(Request* request);
  Answer get_job(Request* request);
  Answer post_answer(Request* request);
  Answer post_retry(Request* request);
  Answer post_cancel(Request* request);
  Answer post_download(Request* request);
  Answer post_received(Request* request);
  Answer post_discard(Request* request);

  const LocalBoard& board_;
  JobRunner& jobs_;
  bool is_plain_;
  Authenticator authenticator_;
  bool has_asked_for_logouts_ = false;
  std::string local_name_;
  MonotonicTime local_name_expires_;
  operations::ConnectionPool pool_;
  operations::ClusterPoller poller_{board_.world};
  std::shared_ptr<ClusterView> view_;
  std::vector<std::shared_ptr<operations::ApiTransports>> transports_;  // one for each view
  int open_requests_ = 0;
  MonotonicTime last_request_;
};

}  // namespace tripod::console

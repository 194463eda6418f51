#pragma once
// Goes with one request, in place of its exchange, and tells the audit log of its stages: what
// came, who asked, what was decided, what was answered. Requests that the policy does not want go
// without.
//
// Loop thread only. The log outlives it.

#include <map>
#include <memory>
#include <optional>

#include "firmware/apiserver/answer/reply.h"
#include "firmware/apiserver/audit/log.h"
#include "firmware/apiserver/audit/policy.h"

namespace tripod::apiserver::audit {

/// As the client names its request (Audit-Id), or a new name.
std::string id_of(const http::Headers& headers, os::Entropy& entropy);

class Witness final : public http::Exchange {
 public:
  /// The request has come. `caller` has proven who it is; `lasting`: its answer takes as long as
  /// both sides want.
  Witness(std::unique_ptr<http::Exchange> exchange, const RequestInfo& info, const Caller& caller,
          bool lasting, Ruling ruling, Log& log, os::Clock& clock);
  /// The request is over.
  ~Witness() override;

  /// `constraint`: the verb of a constrained impersonation, or empty.
  void acts_as(const Caller& caller, std::string_view constraint);
  /// `reason`: what allowed it.
  void judged(bool allowed, std::string_view reason);
  /// What admission says of it.
  void note(const std::map<std::string, std::string>& annotations);
  /// Before it is sent.
  void answers(const Reply& reply);

  const http::RequestHead& request() const override { return exchange_->request(); }
  const http::Peer& peer() const override { return exchange_->peer(); }
  Task<Result<std::optional<Bytes>>> read() override;
  void set_body_limit(std::size_t bytes_max) override { exchange_->set_body_limit(bytes_max); }
  void forget_body() override { exchange_->forget_body(); }
  void respond(http::ResponseHead head) override;
  Task<Result<>> write(SharedBytes data) override { return exchange_->write(std::move(data)); }
  void finish(http::Headers trailers = {}) override { exchange_->finish(std::move(trailers)); }

 private:
  struct Target {
    std::string name_space;
    std::string name;
    std::string uid;
  };

  bool wants_objects() const { return info_.is_resource && ruling_.level >= Level::request; }
  void tell(Stage stage);
  void append_head(std::string& out, Level level, Stage stage) const;
  void append_target(std::string& out) const;
  void append_objects(std::string& out, Level level) const;
  std::string object_text(Bytes text) const;

  std::unique_ptr<http::Exchange> exchange_;
  RequestInfo info_;  // a copy: the witness outlives the frame that read the request
  bool lasting_;
  Ruling ruling_;
  Log& log_;
  os::Clock& clock_;
  WallTime received_at_;
  std::string audit_id_;
  std::string user_;  // all these as JSON
  std::string impersonated_;
  Bytes authentication_metadata_;
  std::string annotations_;
  std::string response_status_;
  Bytes request_object_;  // as it came, and as JSON once it is answered
  std::string response_object_;
  Target target_;
  bool truncated_ = false;
  bool started_ = false;
};

}  // namespace tripod::apiserver::audit

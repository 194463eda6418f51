#pragma once
// Signed requests to one bucket of an S3 server. The client retries, and follows what the server
// says about its region, its clock and the bucket's host. Loop thread only.

#include "firmware/admin/api/connection.h"
#include "firmware/admin/console.h"
#include "platform/https/outgoing.h"
#include "platform/https/s3_signature.h"
#include "platform/https/url.h"

namespace tripod::operations {

/// The settings of [backup] that are about S3, with the content of their files.
struct S3Access {
  std::string endpoint;
  std::string region;
  std::string credentials;    // as the AWS CLI writes them
  std::string authority_pem;  // empty: those of `outgoing`
  https::Outgoing outgoing = {};
};

struct S3Request {
  std::string method;
  std::string key = {};    // empty for the bucket itself
  std::string query = {};  // signed as it is, so its names are sorted and each has its "="
  Bytes body = {};
  std::string range = {};  // the value of the header Range
};

inline constexpr std::size_t s3_response_bytes_max = 8 << 20;

/// The text of the first element of that name; empty without one.
std::string xml_text(std::string_view xml, const std::string& element);
/// The XML inside each element of that name.
std::vector<std::string_view> xml_elements(std::string_view xml, const std::string& element);

class S3Client {
 public:
  static Result<std::unique_ptr<S3Client>> open(os::World world, Console& console,
                                                const S3Access& access, std::string bucket);
  S3Client(os::World world, Console& console, std::string bucket)
      : world_(world), console_(console), bucket_(std::move(bucket)) {}

  /// Fails unless the server reports success: with `denied` for 403, and `not_found` for 404.
  Task<Result<http::Response>> send(S3Request request);
  /// To be awaited before it dies.
  Task<void> close() { return connection_->close(); }

 private:
  Result<> connect(std::string_view endpoint);
  Task<Result<http::Response>> send_once(const S3Request* request);
  /// True if the refusal has told how to ask instead.
  Task<bool> adapt(const S3Request* request, const http::Response* refusal);
  Task<bool> follow_redirect(std::string location);

  os::World world_;
  Console& console_;
  std::string bucket_;
  std::string authority_pem_;
  https::Outgoing outgoing_;
  https::S3Credentials credentials_;
  std::unique_ptr<Connection> connection_;
  std::string authority_;  // "nas.lan:9000"
  bool uses_tls_ = false;
  bool is_virtual_hosted_ = false;     // the host names the bucket, and the path does not
  WallTime::duration clock_offset_{};  // of the server
  bool has_answered_ = false;
};

}  // namespace tripod::operations

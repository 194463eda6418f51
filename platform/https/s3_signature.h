#pragma once
// AWS Signature Version 4 for requests to S3. Pure.

#include "platform/http/message.h"

namespace tripod::https {

struct S3Credentials {
  std::string access_key_id;
  std::string secret_access_key;
  std::string region;
  std::string session_token = {};  // of temporary credentials
};

/// Adds the headers that authenticate the request. Its authority is set, its path and query are
/// percent-encoded, and the query is sorted by name. A Content-MD5 header is signed, too.
void sign_s3_request(http::RequestHead& head, BytesView body, const S3Credentials& credentials,
                     WallTime now);

/// "20261228T053000Z".
std::string compact_time(WallTime time);

}  // namespace tripod::https

#pragma once
// The API server, every controller and the scheduler of one board, over an etcd in memory and in
// virtual time. Each callback of their event loop is one turn of a Budget.

#include <memory>

#include "platform/base/time.h"
#include "tests/property/budget.h"

namespace tripod::property {

class Cluster {
 public:
  enum class Caller : std::uint8_t { admin, editor };
  struct Request {
    std::string method = "GET";
    std::string path;
    std::string query = {};
    std::string_view body = {};
    std::string content_type = "application/json";
    std::string accept = "application/json";
  };
  struct Response {
    int status = 0;
    std::string body;
  };

  /// Creates the objects of `setup` (that member of objects.json), and waits for both leaders.
  Cluster(Budget& budget, const json::Value& setup);
  ~Cluster();

  Response send(Caller caller, const Request& request);
  /// The items of a collection.
  json::Array list(std::string path);
  void run_for(Duration duration);
  bool has_leaders() const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace tripod::property

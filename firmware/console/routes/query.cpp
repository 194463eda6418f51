#include "firmware/console/routes/query.h"

#include "firmware/admin/error_report.h"
#include "firmware/admin/execute.h"

namespace tripod::console {
namespace {

/// Collects the warnings of an operation that runs inside a request. Nobody can answer it.
class QueryConsole final : public operations::Console {
 public:
  void progress(std::string_view line) override { text.append(line).push_back('\n'); }
  void warn(std::string_view phrase, const ErrorDetails& details) override {
    reports.push_back(operations::report_of(phrase, details));
    Console::warn(phrase, details);
  }
  void write(std::string_view bytes) override { text += bytes; }
  bool is_open() const override { return true; }
  bool is_interactive() const override { return false; }
  Task<bool> ask() override { co_return false; }

  std::string text;
  std::vector<operations::ErrorReport> reports;
};

}  // namespace

Task<Result<json::Value>> run_in_request(const Context* login, const LocalBoard* board,
                                         const operations::CatalogEntry* entry,
                                         protocol::AnyRequest request) {
  QueryConsole warnings;
  Context context{.services = login->services,
                  .world = login->world,
                  .console = warnings,
                  .name = std::string(entry->type.command),
                  .admin = login->admin,
                  .tls = login->tls,
                  .expected_ids = login->expected_ids,
                  .board_addresses = login->board_addresses,
                  .checkpoint = operations::Checkpoint(board->world, "", board->run),
                  .connect_timeout = login->connect_timeout,
                  .refuses_doubtful_input = true};
  const operations::Output output =
      CO_TRY(co_await operations::execute(&context, entry->operation(&context, request)));
  co_return json::Object{{"text", operations::printable(warnings.text + output.text)},
                         {"json", output.json},
                         {"warnings", json::write_fields(warnings.reports)}};
}

}  // namespace tripod::console

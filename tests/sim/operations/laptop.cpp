#include "tests/sim/operations/laptop.h"

#include <format>

#include "firmware/admin/boards/cluster_facts.h"
#include "firmware/admin/execute.h"
#include "firmware/operations/catalog.h"
#include "platform/async/sync.h"

namespace tripod::operations::sim {
namespace {

constexpr std::chrono::seconds command_timeout{60};  // --timeout
constexpr Duration command_duration_max = std::chrono::minutes(30);

class Terminal final : public Console, public os::HostServices {
 public:
  Terminal(Invocation& invocation, Reader reader)
      : invocation_(invocation),
        lan_(invocation.process.machine.lan()),
        reader_(std::move(reader)) {}

  void progress(std::string_view line) override {
    lan_.trace(std::format("> {}", line));
    reader_.on_line(line);
  }
  void show_plan(const Plan& plan) override {
    open_plan_ = plan;
    had_begun_ = std::exchange(invocation_.has_begun, true);
    invocation_.has_shown_plan = true;
    progress(plan.text());
  }
  void write(std::string_view) override {}
  bool is_open() const override { return true; }
  bool is_interactive() const override { return true; }
  /// Any other question than that of a plan gets a no.
  Task<bool> ask() override {
    const std::optional<Plan> plan = std::exchange(open_plan_, std::nullopt);
    const bool is_accepted = plan && invocation_.process.is_alive && reader_.accepts(*plan);
    if (plan && !is_accepted) invocation_.has_begun = had_begun_;
    lan_.trace(is_accepted ? "> yes" : "> no");
    co_return is_accepted;
  }

  Task<std::vector<std::string>> browse(std::string) override {
    std::ignore = co_await async::sleep_for(invocation_.process.clock, Milliseconds(1500));
    std::vector<std::string> addresses;
    for (const Machine* machine : lan_.machines) {
      if (machine->is_on() && machine->answers_discovery()) addresses.push_back(machine->ip());
    }
    co_return addresses;
  }
  Result<std::unique_ptr<os::Program>> start_program(os::ProgramOptions,
                                                     os::ProgramObserver&) override {
    return fail(ErrorCode::not_found, "this laptop has no other programs");
  }

 private:
  Invocation& invocation_;
  Lan& lan_;
  Reader reader_;
  std::optional<Plan> open_plan_;
  bool had_begun_ = false;
};

Task<void> store_result(Command command, Invocation* invocation) {
  Result<Output> result = co_await std::move(command);
  if (invocation->process.is_alive) invocation->result = std::move(result);
}

Command store_diagnosis(Context* context, Diagnosis* diagnosis) {
  const Cluster cluster = CO_TRY(co_await observe_cluster(context));
  diagnosis->facts = facts_of(*context, cluster, co_await probe_server(context, &cluster));
  diagnosis->problems = health::diagnose(diagnosis->facts, context->world.clock.wall_now());
  std::string text;
  for (const health::Problem& problem : diagnosis->problems)
    text += std::format("\n  {} {}: {} ({}) -> {}", health::check_of(problem.id).name,
                        problem.subject.text(), problem.message, problem.cause, problem.fix());
  co_return Output{text};
}

}  // namespace

std::string Invocation::failure() const {
  if (!result) return "the laptop has lost its power";
  return *result ? (*result)->text : result->error().message;
}

const Invocation& Laptop::run(const protocol::CommandLine& line, Reader reader) {
  lan().trace("$ " + line.text());
  const CatalogEntry* entry = find_operation(line.command);
  CHECK(entry != nullptr, line.text());
  const auto request = std::make_shared<protocol::AnyRequest>(entry->type.make());
  test::leak(request);
  CHECK(protocol::read_command_line(line, request->fields()).has_value(), line.text());
  return run(line.command, request->common(), std::move(reader),
             [&](Context* context) { return entry->operation(context, *request); });
}

Result<Diagnosis> Laptop::diagnose() {
  lan().trace("$ tripod status");
  Diagnosis diagnosis;
  const Invocation& status =
      run("status", {}, {}, [&](Context* context) { return store_diagnosis(context, &diagnosis); });
  TRY(status.result.value());
  return diagnosis;
}

void Laptop::interrupt() {
  lan().trace("== Ctrl-C");
  Process& process = invocations_.back().process;
  process.queue.post([&process] { process.scope.cancel(); });
}

const Invocation& Laptop::run(std::string name, protocol::CommonOptions options, Reader reader,
                              const std::function<Command(Context*)>& start) {
  Invocation& invocation = invocations_.emplace_back(start_process("command"));
  if (!options.dir) options.kubeconfig = kubeconfig_file;
  const auto terminal = std::make_shared<Terminal>(invocation, std::move(reader));
  const auto context = std::make_shared<Context>(*terminal, invocation.process.world(), *terminal,
                                                 std::move(name), options, command_timeout);
  test::leak(terminal);
  test::leak(context);
  CHECK(context->use_credentials({}).has_value());
  invocation.process.queue.post([&, context] {
    invocation.process.scope.spawn(
        store_result(execute(context.get(), start(context.get())), &invocation));
  });
  CHECK(lan().run_until([&] { return invocation.has_ended(); }, command_duration_max),
        "a command does not end");
  lan().trace(std::format("$ {}: {}", invocation.has_succeeded() ? "done" : "failed",
                          invocation.failure()));
  invocation.process.kill();
  return invocation;
}

}  // namespace tripod::operations::sim

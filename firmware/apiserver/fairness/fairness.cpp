#include "firmware/apiserver/fairness/fairness.h"

#include <algorithm>
#include <format>

#include "firmware/apiserver/fairness/defaults.h"
#include "firmware/kube/object.h"
#include "platform/base/text.h"

namespace tripod::apiserver::fairness {

namespace {

constexpr Duration wait_max =
    std::chrono::seconds(15);                          // as upstream: a quarter of a request's time
constexpr std::string_view last_resort = "catch-all";  // of schemas and of levels

/// What the cluster has; of the mandatory ones at least what they are by default.
std::vector<json::Value> documents_of(const Cache& cache, std::vector<json::Value> defaults) {
  std::vector<json::Value> documents;
  for (const auto& [key, object] : cache.objects()) {
    if (auto document = json::parse(*object->json.read()))
      documents.push_back(std::move(*document));
  }
  for (json::Value& each : defaults) {
    const std::string name(kube::name_of(each));
    if (is_mandatory(name) && cache.find({}, name) == nullptr) documents.push_back(std::move(each));
  }
  return documents;
}

Task<Result<>> wait_for(async::Oneshot<void> called) {
  co_return co_await called;
}

}  // namespace

int width_of(const RequestInfo& info, const Cache* cache) {
  constexpr std::size_t bytes_per_seat = 100'000;
  constexpr std::size_t bytes_max = 1'000'000;
  if (info.verb != "list" || !info.name.empty() || cache == nullptr) return 1;
  std::size_t bytes = cache->bytes();
  const std::size_t count = cache->objects().size();
  const std::size_t limit = to_number<std::size_t>(info.query.get("limit")).value_or(0);
  if (limit > 0 && limit < count) bytes = bytes / count * limit;
  return std::max(1, static_cast<int>(std::min(bytes, bytes_max) / bytes_per_seat));
}

Fairness::Fairness(int seats, os::Clock& clock, metrics::Registry& metrics, CacheRef schemas,
                   CacheRef levels)
    : clock_(clock),
      metrics_(metrics),
      schema_objects_(std::move(schemas)),
      level_objects_(std::move(levels)),
      levels_(seats) {
  configure(default_schemas(), default_levels());
}

/// Looks whether the cluster has changed its mind.
void Fairness::follow() {
  const Cache& schemas = *schema_objects_;
  const Cache& levels = *level_objects_;
  if (!schemas.ready() || !levels.ready()) return;
  if (schemas.unchanged_since(schemas_known_) && levels.unchanged_since(levels_known_)) return;
  schemas_known_ = schemas.revision();
  levels_known_ = levels.revision();
  configure(documents_of(schemas, default_schemas()), documents_of(levels, default_levels()));
}

void Fairness::configure(std::vector<json::Value> schemas, std::vector<json::Value> levels) {
  std::vector<LevelSettings> settings;
  for (const json::Value& each : levels) settings.push_back(LevelSettings::read(each));
  flows_.clear();
  levels_.configure(std::move(settings));
  std::vector<FlowSchema> sorted;
  for (const json::Value& each : schemas) sorted.emplace_back(each);
  std::ranges::sort(sorted, [](const auto& left, const auto& right) { return left < right; });
  for (FlowSchema& schema : sorted) {
    // A schema whose level does not exist is left out; its condition Dangling says so.
    Level* level = levels_.find(schema.level());
    if (level == nullptr) continue;
    Series& series = series_of(schema);
    flows_.push_back({std::move(schema), level, &series});
  }
  CHECK(!flows_.empty());
  show_levels();
}

const Fairness::Flow& Fairness::classify(const Caller& caller, const RequestInfo& info) const {
  const auto found = std::ranges::find_if(
      flows_, [&](const Flow& flow) { return flow.schema.matches(caller, info); });
  if (found != flows_.end()) return *found;
  const auto rest = std::ranges::find_if(
      flows_, [](const Flow& flow) { return flow.schema.name() == last_resort; });
  return rest == flows_.end() ? flows_.back() : *rest;
}

Series& Fairness::series_of(const FlowSchema& schema) {
  auto& series = series_[std::format("{}/{}", schema.name(), schema.level())];
  if (series) return *series;
  const metrics::Labels labels{{"flow_schema", schema.name()}, {"priority_level", schema.level()}};
  metrics::Labels executed = labels;
  executed.insert(executed.begin(), {"execute", "true"});
  series = std::make_unique<Series>(Series{
      metrics_.counter("apiserver_flowcontrol_dispatched_requests_total",
                       "Number of requests executed by API Priority and Fairness subsystem",
                       labels),
      metrics_.gauge("apiserver_flowcontrol_current_inqueue_requests",
                     "Number of requests currently pending in queues of the API Priority and "
                     "Fairness subsystem",
                     labels),
      metrics_.gauge("apiserver_flowcontrol_current_executing_requests",
                     "Number of requests in initial (for a WATCH) or any (for a non-WATCH) "
                     "execution stage in the API Priority and Fairness subsystem",
                     labels),
      metrics_.gauge("apiserver_flowcontrol_current_executing_seats",
                     "Concurrency (number of seats) occupied by the currently executing requests "
                     "in the API Priority and Fairness subsystem",
                     labels),
      metrics_.histogram("apiserver_flowcontrol_request_wait_duration_seconds",
                         "Length of time a request spent waiting in its queue",
                         {0.005, 0.02, 0.1, 0.5, 2, 10}, executed)});
  return *series;
}

void Fairness::show_levels() {
  levels_.each([&](const Level& level) {
    const metrics::Labels labels{{"priority_level", level.settings.name}};
    metrics_
        .gauge("apiserver_flowcontrol_nominal_limit_seats",
               "Nominal number of execution seats configured for each priority level", labels)
        .set(level.nominal);
    metrics_
        .gauge("apiserver_flowcontrol_lower_limit_seats",
               "Configured lower bound on number of execution seats available to each priority "
               "level",
               labels)
        .set(level.lower);
    metrics_
        .gauge("apiserver_flowcontrol_upper_limit_seats",
               "Configured upper bound on number of execution seats available to each priority "
               "level",
               labels)
        .set(level.upper);
  });
}

void Fairness::call_next() {
  while (Ticket* ticket = levels_.next(clock_.now())) static_cast<Seat*>(ticket)->called_->set();
}

kube::StatusError Seat::refuse(const Fairness::Flow& place, std::string_view reason) const {
  fairness_.metrics_
      .counter("apiserver_flowcontrol_rejected_requests_total",
               "Number of requests rejected by API Priority and Fairness subsystem",
               {{"flow_schema", place.schema.name()},
                {"priority_level", place.schema.level()},
                {"reason", std::string(reason)}})
      .add();
  return kube::errors::too_many_requests("Too many requests, please try again later.", 1);
}

/// Leaves `turn` meanwhile. A seat that comes before the next turn does goes to somebody else, for
/// nobody would work on it.
Task<Result<>> Seat::wait(MonotonicTime until, Turns::Turn* turn) {
  const bool worked = turn->works();
  turn->leave();
  called_.emplace();
  series_->waiting.add(1);
  auto called = co_await async::with_timeout(fairness_.clock_, until - fairness_.clock_.now(),
                                             wait_for(*called_));
  series_->waiting.add(-1);
  if (!called || !worked || turn->come_at_once()) co_return called;
  give_back();
  co_return co_await turn->again();
}

Task<std::optional<kube::StatusError>> Seat::take(const Caller* caller, const RequestInfo* info,
                                                  int width, Turns::Turn* turn) {
  const MonotonicTime came = fairness_.clock_.now();
  while (!runs) {
    fairness_.follow();
    const Fairness::Flow& found = fairness_.classify(*caller, *info);
    headers_ = {{"x-kubernetes-pf-flowschema-uid", found.schema.uid()},
                {"x-kubernetes-pf-prioritylevel-uid", found.level->settings.uid}};
    flow = found.schema.flow_of(*caller, *info);
    seats = width;
    series_ = found.series;
    const Levels::Answer answer =
        fairness_.levels_.enter(*found.level, *this, fairness_.clock_.now());
    if (answer == Levels::Answer::full) {
      co_return refuse(found,
                       found.level->settings.queues > 0 ? "queue-full" : "concurrency-limit");
    }
    if (answer == Levels::Answer::run) break;
    if (const auto called = co_await wait(came + wait_max, turn); !called) {
      give_back();
      // The schemas may be others by now.
      co_return refuse(fairness_.classify(*caller, *info),
                       called.error() == ErrorCode::timeout ? "time-out" : "cancelled");
    }
  }
  const Duration waited = fairness_.clock_.now() - came;
  turn->add_wait(waited);
  series_->waited.observe(std::chrono::duration<double>(waited).count());
  series_->dispatched.add();
  counted_ = true;
  series_->running.add(1);
  series_->running_seats.add(seats);
  co_return std::nullopt;
}

void Seat::give_back() {
  if (level == nullptr) return;
  if (std::exchange(counted_, false)) {
    series_->running.add(-1);
    series_->running_seats.add(-seats);
  }
  fairness_.levels_.leave(*this, fairness_.clock_.now());
  fairness_.call_next();
}

}  // namespace tripod::apiserver::fairness

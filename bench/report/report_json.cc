// SPDX-License-Identifier: Apache-2.0
// The machine-readable reports. Fields are only ever added; "format" counts incompatible changes.
// Latencies are in microseconds unless the name says otherwise.
#include <cstdio>

#include "bench/report/report.h"
#include "protocol/json_writer.h"

namespace dyno::bench {

namespace {

constexpr std::pair<const char*, double> kPoints[] = {
    {"p50", 50}, {"p75", 75},     {"p90", 90},       {"p95", 95},
    {"p99", 99}, {"p99.9", 99.9}, {"p99.99", 99.99}, {"p99.999", 99.999},
};

void add_histogram(JsonWriter& json, std::string_view name, const Histogram& histogram,
                   bool buckets) {
  json.name(name).open('{');
  json.add("count", histogram.count());
  json.add("mean", histogram.mean() / 1e3);
  json.add("min", static_cast<double>(histogram.min()) / 1e3);
  for (const auto& [label, percent] : kPoints) {
    json.add(label, static_cast<double>(histogram.percentile(percent)) / 1e3);
  }
  json.add("max", static_cast<double>(histogram.max()) / 1e3);
  if (buckets) {
    json.name("buckets_ns").open('[');
    histogram.for_each([&](uint64_t low, uint64_t high, uint64_t times) {
      json.open('[').value(low).value(high).value(times).close(']');
    });
    json.close(']');
  }
  json.close('}');
}

void add_latency(JsonWriter& json, const RunResult& run, int operation, int endpoint,
                 bool buckets) {
  add_histogram(json, "service_us", run.service(operation, endpoint), buckets);
  if (run.open_loop) add_histogram(json, "intended_us", run.intended(operation, endpoint), buckets);
}

void write_series(JsonWriter& json, const RunResult& run) {
  json.name("series").open('[');
  for (const SeriesPoint& point : run.series) {
    json.open('{');
    json.add("at_s", point.at_s).add("span_s", point.span_s);
    json.add("answered", point.answered).add("failed", point.failed);
    json.add("p50_us", static_cast<double>(point.p50_ns) / 1e3);
    json.add("p99_us", static_cast<double>(point.p99_ns) / 1e3);
    json.add("p999_us", static_cast<double>(point.p999_ns) / 1e3);
    json.add("max_us", static_cast<double>(point.max_ns) / 1e3);
    json.name("endpoints").open('[');
    for (size_t i = 0; i < point.endpoint_answered.size(); ++i) {
      json.open('[').value(point.endpoint_answered[i]).value(point.endpoint_failed[i]);
      json.close(']');
    }
    json.close(']').close('}');
  }
  json.close(']');
}

void write_verify(JsonWriter& json, const VerifyFindings& findings) {
  json.name("verify").open('{');
  json.add("failed", findings.failed());
  json.add("reads_checked", findings.reads_checked);
  json.add("writes_acknowledged", findings.writes_acknowledged);
  json.add("writes_refused", findings.writes_refused);
  json.add("writes_unknown", findings.writes_unknown);
  json.add("read_back", findings.cells_read_back);
  json.name("findings").open('{');
  for (size_t kind = 0; kind < VerifyFindings::kKinds; ++kind) {
    json.name(VerifyFindings::kNames[kind]).open('{').add("count", findings.counts[kind]);
    json.name("first").open('[');
    for (const std::string& text : findings.listed[kind]) json.value(text);
    json.close(']').close('}');
  }
  json.close('}').name("not_read_back").open('[');
  for (const std::string& text : findings.unreachable) json.value(text);
  json.close(']').close('}');
}

void write_errors(JsonWriter& json, const RunResult& run) {
  json.add("failed", run.total.failed);
  json.add("error_replies", run.total.error_replies);
  json.add("unanswered", run.total.unanswered);
  json.add("not_sent", run.total.not_sent.count());
  json.add("failovers", run.total.failovers);
  json.name("errors").open('[');
  for (const ErrorKind& kind : run.total.errors.kinds()) {
    json.open('{').add("kind", kind.kind).add("count", kind.count);
    json.add("first", kind.first).close('}');
  }
  json.close(']');
}

void add_run(JsonWriter& json, const RunResult& run, bool buckets) {
  json.open('{').add("name", run.name);
  json.name("settings").open('{');
  for (const auto& [name, value] : run.settings) json.add(name, value);
  json.close('}');
  json.add("open_loop", run.open_loop);
  if (run.open_loop) json.add("rate_asked", run.rate_asked);
  json.add("seconds", run.seconds).add("requests", run.total.answered);
  json.add("throughput", run.throughput());
  json.add("bytes_sent", run.total.bytes_out).add("bytes_received", run.total.bytes_in);
  if (run.load_seconds > 0) {
    json.add("loaded", run.requests_loaded).add("load_seconds", run.load_seconds);
  }
  if (run.server_cpu_ns) {
    json.add("server_cpu_s", static_cast<double>(*run.server_cpu_ns) / 1e9);
    json.add("server_cpu_us_per_request", run.server_cpu_us_per_request().value_or(0));
  }
  if (run.server_resident_bytes) json.add("server_resident_bytes", *run.server_resident_bytes);
  json.add("client_cpu_s", static_cast<double>(run.client_cpu_ns) / 1e9);
  json.add("client_busy", run.client_busy);
  if (!run.stopped.empty()) json.add("stopped", run.stopped);
  add_latency(json, run, -1, -1, buckets);
  json.name("operations").open('[');
  for (size_t i = 0; i < run.operations.size(); ++i) {
    if (run.service(static_cast<int>(i)).count() == 0) continue;
    json.open('{').add("name", run.operations[i]);
    uint64_t misses = 0;
    for (size_t e = 0; e < run.endpoints.size(); ++e) misses += run.total.cell(e, i).misses;
    json.add("misses", misses);
    add_latency(json, run, static_cast<int>(i), -1, false);
    json.close('}');
  }
  json.close(']').name("endpoints").open('[');
  for (size_t i = 0; i < run.endpoints.size(); ++i) {
    const EndpointCounts& counts = run.total.endpoints[i];
    json.open('{').add("where", run.endpoints[i].where());
    json.add("dc", run.endpoints[i].dc).add("rack", run.endpoints[i].rack);
    json.add("requests", counts.requests).add("failed", counts.failed);
    json.add("connects", counts.connects).add("disconnects", counts.disconnects);
    add_latency(json, run, -1, static_cast<int>(i), false);
    json.close('}');
  }
  json.close(']');
  write_errors(json, run);
  json.name("events").open('[');
  for (const EventMark& event : run.events) {
    json.open('{').add("at_s", event.at_s).add("text", event.text);
    json.add("took_ms", event.took_ms).close('}');
  }
  json.close(']');
  if (!run.staircase.empty()) {
    json.add("knee", run.knee).name("staircase").open('[');
    for (const Staircase::Step& step : run.staircase) {
      json.open('{').add("rate", step.rate).add("achieved", step.achieved);
      json.add("p99_us", static_cast<double>(step.p99_ns) / 1e3).add("held", step.held);
      json.close('}');
    }
    json.close(']');
  }
  json.name("info").open('{');
  for (const auto& [where, figures] : run.info) {
    json.name(where).open('{');
    for (const auto& [name, value] : figures) json.add(name, value);
    json.close('}');
  }
  json.close('}');
  if (run.verify) write_verify(json, *run.verify);
  write_series(json, run);
  json.close('}');
}

}  // namespace

std::string json_report(const std::vector<RunResult>& runs, bool histograms) {
  JsonWriter json(JsonWriter::Layout::kIndented, /*digits=*/10);
  json.open('{').add("tool", "dyno-bench").add("version", DYNO_VERSION).add("format", 1);
  json.name("runs").open('[');
  for (const RunResult& run : runs) add_run(json, run, histograms);
  json.close(']').close('}');
  return json.text() + "\n";
}

std::string series_csv_header(const std::vector<Endpoint>& endpoints) {
  std::string line = "second,span_s,answered,failed,p50_us,p99_us,p99.9_us,max_us";
  for (const Endpoint& endpoint : endpoints) {
    line += ",answered " + endpoint.label() + ",failed " + endpoint.label();
  }
  return line + "\n";
}

std::string series_csv_row(const SeriesPoint& point) {
  char text[256];
  std::snprintf(text, sizeof text, "%.0f,%.0f,%llu,%llu,%.1f,%.1f,%.1f,%.1f", point.at_s,
                point.span_s, static_cast<unsigned long long>(point.answered),
                static_cast<unsigned long long>(point.failed),
                static_cast<double>(point.p50_ns) / 1e3, static_cast<double>(point.p99_ns) / 1e3,
                static_cast<double>(point.p999_ns) / 1e3, static_cast<double>(point.max_ns) / 1e3);
  std::string line = text;
  for (size_t i = 0; i < point.endpoint_answered.size(); ++i) {
    line += "," + std::to_string(point.endpoint_answered[i]) + "," +
            std::to_string(point.endpoint_failed[i]);
  }
  return line + "\n";
}

}  // namespace dyno::bench

// SPDX-License-Identifier: Apache-2.0
#include "engine/types/stream/stream_producers.h"

namespace dyno {
namespace {

size_t bytes_of_producer(std::string_view name) {
  return memory::kTreeNodeBytes + sizeof(memory::Text) + sizeof(StreamProducers::Producer) +
         name.size();
}

size_t bytes_of_message(std::string_view name) {
  return 3 * (memory::kTreeNodeBytes + sizeof(StreamProducers::ByAge::value_type)) + name.size();
}

}  // namespace

StreamProducers::StreamProducers(const StreamProducers& other) : Counted(), head(other.head) {
  for (const auto& [id, name] : other.by_age_) put(name, id);
}

std::optional<StreamId> StreamProducers::find(MessageName name) const {
  const auto producer = producers_.find(name.producer);
  if (producer == producers_.end()) return std::nullopt;
  const auto message = producer->second.messages.find(name.message);
  if (message == producer->second.messages.end()) return std::nullopt;
  return message->second;
}

void StreamProducers::put(MessageName name, StreamId id) {
  if (find(name)) erase(name);
  const auto [producer, is_new] = producers_.try_emplace(memory::Text(name.producer));
  const auto message = producer->second.messages.try_emplace(memory::Text(name.message), id).first;
  const MessageName kept{producer->first, message->first};
  producer->second.by_age.emplace(id, kept);
  by_age_.emplace(id, kept);
  bytes_ += bytes_of_message(name.message) + (is_new ? bytes_of_producer(name.producer) : 0);
}

void StreamProducers::erase(MessageName name) {
  const auto producer = producers_.find(name.producer);
  auto& [messages, by_age] = producer->second;
  const auto message = messages.find(name.message);
  by_age_.erase(std::pair(message->second, name));
  by_age.erase(std::pair(message->second, name));
  bytes_ -= bytes_of_message(name.message);
  messages.erase(message);
  if (!messages.empty()) return;
  bytes_ -= bytes_of_producer(producer->first);
  producers_.erase(producer);
}

}  // namespace dyno

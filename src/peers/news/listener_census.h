// SPDX-License-Identifier: Apache-2.0
//
// Tells all other nodes how many clients listen here to each channel and pattern, and has Channels
// count theirs. So PUBLISH counts the subscribers of the ring without asking anybody. Those of a
// node that is down do not count, since no message reaches them.
//
// Changes are numbered and acknowledged. A node that stays behind gets the whole table again.
// Lane 0's thread, but for note_change().
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <utility>

#include "protocol/client_messages.h"
#include "ring/core/view.h"
#include "src/clients/channels.h"

namespace dyno {

class NewsHost;

class ListenerCensus final : public Channels::Observer {
 public:
  explicit ListenerCensus(NewsHost& ring);

  void note_change(ChannelKind kind, std::string_view name) override;
  // Sends the changes so far. Returns the number of the state that has them.
  uint64_t flush();
  // The latest state that all nodes of the data center which are up have acknowledged.
  [[nodiscard]] uint64_t known_nearby(const View& view) const;

  void received(NodeIndex from, const ListenerNews& news);
  void received(NodeIndex from, const ListenersKnown& known);
  void look(const View& view);

 private:
  using Name = std::pair<ChannelKind, std::string>;
  // Another node, as the receiver of this one's table.
  struct Reader {
    uint32_t incarnation = 0;
    uint64_t known = 0;
    int64_t whole_due_us = 0;  // If it is still behind then.
  };
  // The table of another node.
  struct Table {
    uint32_t incarnation = 0;
    uint64_t number = 0;
    bool is_counted = false;
    std::map<Name, uint32_t> counts;
  };

  [[nodiscard]] std::set<Name> own_names() const;
  // It points into `names`.
  [[nodiscard]] ListenerNews news_of(const std::set<Name>& names, bool is_whole) const;
  void set_counted(Table& table, bool is_counted);
  [[nodiscard]] bool may_count(const View& view, NodeIndex node) const;

  NewsHost& ring_;
  Channels& channels_;
  uint64_t number_ = 0;
  std::map<NodeIndex, Reader> readers_;
  std::map<NodeIndex, Table> tables_;

  std::mutex mutex_;
  std::set<Name> changed_;  // Guarded by mutex_.
};

}  // namespace dyno

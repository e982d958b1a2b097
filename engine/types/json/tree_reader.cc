// SPDX-License-Identifier: Apache-2.0
#include "engine/types/json/tree_reader.h"

#include <cmath>
#include <string>

#include "protocol/utf8.h"

namespace dyno::json {
namespace {

enum class TreeNode : uint64_t {
  kNull = 1,
  kString = 2,
  kReal = 4,
  kInteger = 8,
  kBoolean = 16,
  kObject = 32,
  kArray = 64,
  kMember = 128,
};

bool read_tree_items(ModuleReader& in, Kind kind, Builder* out, size_t depth) {
  if (depth > kDepthMax) return false;
  const uint64_t count = in.take_unsigned();
  const size_t opened = out->open(kind);
  for (uint64_t i = 0; i < count; ++i) {
    if (kind == Kind::kObject) {
      if (TreeNode{in.take_unsigned()} != TreeNode::kMember) return false;
      const std::string name = in.take_string();
      if (!is_utf8(name)) return false;
      out->add_name(name);
    }
    if (!read_tree(in, out, depth)) return false;
  }
  out->close(opened, count);
  return true;
}

}  // namespace

bool read_tree(ModuleReader& in, Builder* out, size_t depth) {
  switch (TreeNode{in.take_unsigned()}) {
    case TreeNode::kNull:
      out->add(Scalar());
      return true;
    case TreeNode::kString: {
      const std::string text = in.take_string();
      out->add_string(text);
      return is_utf8(text);
    }
    case TreeNode::kReal: {
      const double real = in.take_double();
      if (!std::isfinite(real)) return false;
      out->add(Scalar(Number::of(real)));
      return true;
    }
    case TreeNode::kInteger:
      out->add(Scalar(Number::of(static_cast<int64_t>(in.take_unsigned()))));
      return true;
    case TreeNode::kBoolean:
      out->add(Scalar(in.take_string() == "1"));
      return true;
    case TreeNode::kObject:
      return read_tree_items(in, Kind::kObject, out, depth + 1);
    case TreeNode::kArray:
      return read_tree_items(in, Kind::kArray, out, depth + 1);
    default:
      return false;
  }
}

}  // namespace dyno::json

// SPDX-License-Identifier: Apache-2.0
//
// The list of data types. A new one is a line in each of the two lists below.
#include <array>

#include "engine/execution/context.h"
#include "engine/types/data_type.h"
#include "protocol/check.h"

namespace dyno {

extern const DataType kStringType;
extern const DataType kListType;
extern const DataType kSetType;
extern const DataType kZSetType;
extern const DataType kHashType;
extern const DataType kStreamType;
extern const DataType kJsonType;
extern const DataType kBloomType;
extern const DataType kTimeSeriesType;
extern const DataType kCuckooType;
extern const DataType kCountMinType;
extern const DataType kTopKType;
extern const DataType kTDigestType;
extern const DataType kVectorSetType;
extern const DataType kArrayType;
extern const DataType kSparseBitmapType;
extern const DataType kSuggestionsType;

namespace {

// clang-format off
constexpr const DataType* kListed[] = {
    &kStringType,
    &kListType,
    &kSetType,
    &kZSetType,
    &kHashType,
    &kStreamType,
    &kJsonType,
    &kBloomType,
    &kTimeSeriesType,
    &kCuckooType,
    &kCountMinType,
    &kTopKType,
    &kTDigestType,
    &kVectorSetType,
    &kArrayType,
    &kSparseBitmapType,
    &kSuggestionsType,
};
// clang-format on

using ByNumber = std::array<const DataType*, kTypeEnd>;

void enter(const DataType& type, ByNumber* types) {
  const auto number = static_cast<size_t>(type.type);
  DYNO_CHECK(number < types->size() && number != kTypeLimit && (*types)[number] == nullptr);
  DYNO_CHECK(!has_parts(type.type) || (type.format != nullptr && type.parts != nullptr));
  DYNO_CHECK(is_added(type.type) == (type.peer_version != 0));
  (*types)[number] = &type;
}

ByNumber& by_number() {
  static ByNumber types = [] {
    ByNumber listed{};
    for (const DataType* type : kListed) enter(*type, &listed);
    return listed;
  }();
  return types;
}

}  // namespace

const DataType* find_type(Type type) {
  const auto number = static_cast<size_t>(type);
  return number < kTypeEnd ? by_number()[number] : nullptr;
}

const DataType& data_type(Type type) {
  const DataType* found = find_type(type);
  DYNO_CHECK(found != nullptr);
  return *found;
}

std::vector<const DataType*> all_types() {
  std::vector<const DataType*> types(by_number().begin(), by_number().end());
  std::erase(types, nullptr);
  return types;
}

void register_type(const DataType& type) {
  DYNO_CHECK(is_added(type.type));
  enter(type, &by_number());
}

const DataType* type_of_group(CommandGroup group) {
  const int number = static_cast<int>(group) - kFirstAddedGroup;
  return number < kFirstAddedType ? nullptr : find_type(static_cast<Type>(number));
}

bool may_create(Context& context, Type type) {
  if (!context.records() || !is_added(type)) return true;
  const std::string refusal = context.effects->type_refusal(type);
  if (!refusal.empty()) context.error(refusal);
  return refusal.empty();
}

std::string_view type_name(Type type) {
  return data_type(type).name;
}

const ValueOps& registered_value_ops(Type type) {
  return *data_type(type).values;
}

}  // namespace dyno

// SPDX-License-Identifier: Apache-2.0
//
// The standard headers that most files need. Each header of this folder is compiled once, and read
// before every file of one part of the build: parsing headers is two thirds of a file's time. No
// file may rely on that: -Db_pch=false builds without them.

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <bitset>
#include <chrono>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <deque>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <unordered_map>
#include <utility>
#include <vector>

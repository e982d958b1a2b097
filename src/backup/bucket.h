// SPDX-License-Identifier: Apache-2.0
//
// The objects under one prefix of a bucket of S3. Names lack that prefix. The bucket is named in
// the path of each request, and redirects are not followed.
//
// Calls wait, and return the error. A request that the store may take later is tried three times.
// Used by one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "src/backup/s3_access.h"
#include "src/backup/xml_fields.h"

namespace dyno {

class Bucket {
 public:
  // The least that S3 takes for a part other than the last.
  static constexpr size_t kPartBytesMin = size_t{5} << 20;

  // Asked about once a second. False ends a call.
  using GoesOn = std::function<bool()>;
  struct Object {
    std::string name;
    uint64_t size = 0;
  };
  // Gives the bytes of a part, counted from 0. Returns the error.
  using ReadPart = std::function<std::string(size_t part, std::string* bytes)>;

  Bucket(S3Access access, GoesOn goes_on);

  [[nodiscard]] const S3Access& access() const { return access_; }
  // Requests that have failed so far. The store may still carry out such a one.
  [[nodiscard]] int64_t failures() const { return failures_; }

  // Those whose names begin so, sorted by name.
  [[nodiscard]] std::string list(const std::string& head, std::vector<Object>* objects);
  // What the names have before their first slash, sorted.
  [[nodiscard]] std::string list_folders(std::vector<std::string>* folders);
  // Fewer bytes if the object ends. REQUIRES: `size` is not 0, and at most 2 * kPartBytesMin.
  [[nodiscard]] std::string get(const std::string& name, uint64_t offset, size_t size,
                                std::string* bytes);
  // The object appears whole or not at all. Only one part is in memory at a time.
  [[nodiscard]] std::string put(const std::string& name, size_t parts, const ReadPart& read);
  [[nodiscard]] std::string remove(const std::string& name);
  // Frees the parts of uploads that were never completed, if their objects' names are chosen.
  [[nodiscard]] std::string abort_uploads(const std::function<bool(std::string_view)>& is_chosen);

 private:
  struct Request {
    const char* method = "GET";
    std::string name = {};  // Empty: it concerns the bucket.
    // Sorted, as the signature needs it. libcurl sees to that only from 8.3 on.
    std::map<std::string, std::string> query = {};
    std::string_view body = {};
    std::string range = {};
  };
  struct Answer {
    long status = 0;  // 0: there was none.
    std::string body = {};
    std::string etag = {};
    bool may_pass = false;  // Of a failure.
  };
  using EachPage = std::function<void(const XmlFields&)>;

  [[nodiscard]] std::string list_pages(Request request, const EachPage& each);
  [[nodiscard]] std::string put_parts(const std::string& name, const std::string& upload,
                                      size_t parts, const ReadPart& read);
  // The answer must be a document with this root.
  [[nodiscard]] std::string ask(const Request& request, const std::string& root, XmlFields* fields);
  [[nodiscard]] std::string send(const Request& request, Answer* answer);
  [[nodiscard]] std::string send_once(const Request& request, Answer* answer);
  [[nodiscard]] std::string url_of(const Request& request) const;
  [[nodiscard]] std::string describe(const Request& request, const std::string& why) const;

  const S3Access access_;
  GoesOn goes_on_;
  const std::unique_ptr<void, void (*)(void*)> curl_;  // It keeps the connection.
  int64_t failures_ = 0;
};

}  // namespace dyno

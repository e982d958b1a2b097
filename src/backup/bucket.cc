// SPDX-License-Identifier: Apache-2.0
#include "src/backup/bucket.h"

#include <curl/curl.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "protocol/number.h"
#include "src/acl/secrets.h"

namespace dyno {
namespace {

constexpr long kHttpNotFound = 404;
constexpr long kHttpBeyondEnd = 416;

CURL* new_curl_handle() {
  static const bool is_ready = ::curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
  return is_ready ? ::curl_easy_init() : nullptr;
}

std::string escaped_for_url(std::string_view text) {
  if (text.empty()) return "";
  const std::unique_ptr<char, void (*)(void*)> escaped(
      ::curl_easy_escape(nullptr, text.data(), static_cast<int>(text.size())), ::curl_free);
  return escaped == nullptr ? "" : escaped.get();
}

size_t keep_curl_bytes(char* bytes, size_t, size_t size, void* body) {
  auto& kept = *static_cast<std::string*>(body);
  if (kept.size() + size > 2 * Bucket::kPartBytesMin) return 0;
  kept.append(bytes, size);
  return size;
}

int must_curl_stop(void* goes_on, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return (*static_cast<Bucket::GoesOn*>(goes_on))() ? 0 : 1;
}

// The rest of an error document is left out, since it may quote the credentials.
std::string code_of_s3_error(std::string_view body) {
  constexpr size_t kCodeBytesMax = 64;
  const std::string code = XmlFields::of(body).value_or(XmlFields()).first("/Error/Code");
  return code.size() <= kCodeBytesMax && is_s3_name(code) ? code : "";
}

}  // namespace

Bucket::Bucket(S3Access access, GoesOn goes_on)
    : access_(std::move(access)),
      goes_on_(std::move(goes_on)),
      curl_(new_curl_handle(), ::curl_easy_cleanup) {}

std::string Bucket::url_of(const Request& request) const {
  std::string url = access_.endpoint + "/" + access_.place.bucket;
  const std::string key = request.name.empty() ? "" : access_.place.prefix + request.name;
  for (size_t at = 0, end = 0; end < key.size(); at = end + 1) {
    end = std::min(key.find('/', at), key.size());
    url += "/" + escaped_for_url(key.substr(at, end - at));
  }
  char mark = '?';
  for (const auto& [name, value] : request.query) {
    url += std::exchange(mark, '&') + name + "=" + escaped_for_url(value);
  }
  return url;
}

std::string Bucket::describe(const Request& request, const std::string& why) const {
  return std::string(request.method) + " " + access_.url() + request.name + ": " + why;
}

std::string Bucket::send_once(const Request& request, Answer* answer) {
  constexpr long kConnectS = 10;
  constexpr long kSilenceS = 30;
  *answer = {};
  std::string error;
  const std::optional<S3Credentials> credentials = access_.credentials(&error);
  if (!credentials) return error;
  CURL* curl = curl_.get();
  if (curl == nullptr) return "libcurl cannot start";
  const bool has_body = request.method[0] == 'P';
  std::vector<std::string> lines = {"x-amz-content-sha256: " + sha256_hex(request.body)};
  if (has_body) lines.emplace_back("content-type: application/octet-stream");
  if (!request.range.empty()) lines.push_back("range: bytes=" + request.range);
  if (!credentials->token.empty()) lines.push_back("x-amz-security-token: " + credentials->token);
  curl_slist* headers = nullptr;
  for (const std::string& line : lines) headers = ::curl_slist_append(headers, line.c_str());

  char reason[CURL_ERROR_SIZE] = "";
  CURLcode result = CURLE_OK;
  const auto set = [&](CURLoption option, auto value) {
    if (result == CURLE_OK) result = ::curl_easy_setopt(curl, option, value);
  };
  set(CURLOPT_ERRORBUFFER, +reason);
  set(CURLOPT_URL, url_of(request).c_str());
  set(CURLOPT_PATH_AS_IS, 1L);
  set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
  set(CURLOPT_CUSTOMREQUEST, request.method);
  set(CURLOPT_HTTPHEADER, headers);
  set(CURLOPT_AWS_SIGV4, ("aws:amz:" + access_.region + ":s3").c_str());
  set(CURLOPT_USERNAME, credentials->id.c_str());
  set(CURLOPT_PASSWORD, credentials->secret.c_str());
  if (has_body) {
    set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request.body.size()));
    set(CURLOPT_POSTFIELDS, request.body.empty() ? "" : request.body.data());
  }
  if (!access_.ca_file.empty()) set(CURLOPT_CAINFO, access_.ca_file.c_str());
  set(CURLOPT_NOSIGNAL, 1L);
  set(CURLOPT_CONNECTTIMEOUT, kConnectS);
  set(CURLOPT_LOW_SPEED_LIMIT, 1L);
  set(CURLOPT_LOW_SPEED_TIME, kSilenceS);
  set(CURLOPT_WRITEFUNCTION, keep_curl_bytes);
  set(CURLOPT_WRITEDATA, &answer->body);
  set(CURLOPT_XFERINFOFUNCTION, must_curl_stop);
  set(CURLOPT_XFERINFODATA, &goes_on_);
  set(CURLOPT_NOPROGRESS, 0L);
  if (result == CURLE_OK) result = ::curl_easy_perform(curl);
  if (result == CURLE_OK)
    result = ::curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &answer->status);
  if (curl_header* etag = nullptr;
      ::curl_easy_header(curl, "etag", 0, CURLH_HEADER, -1, &etag) == CURLHE_OK) {
    answer->etag = etag->value;
  }
  ::curl_easy_reset(curl);
  ::curl_slist_free_all(headers);

  answer->may_pass = true;
  if (result == CURLE_ABORTED_BY_CALLBACK) return "it was interrupted";
  if (result == CURLE_WRITE_ERROR) return "the answer is too long";
  if (result != CURLE_OK) return reason[0] != '\0' ? reason : ::curl_easy_strerror(result);
  // S3 may find an error in completing an upload when it has sent the status already.
  const bool is_good = answer->status / 100 == 2;
  const std::string code = is_good && !has_body ? "" : code_of_s3_error(answer->body);
  if (is_good && code.empty()) return "";
  answer->may_pass = is_good || answer->status >= 500 || answer->status == 429;
  return "the store answers " + std::to_string(answer->status) + (code.empty() ? "" : " " + code);
}

std::string Bucket::send(const Request& request, Answer* answer) {
  constexpr int kTries = 3;
  for (int tried = 1;; ++tried) {
    const std::string error = send_once(request, answer);
    if (error.empty()) return "";
    ++failures_;
    if (tried == kTries || !answer->may_pass || !goes_on_()) return describe(request, error);
    std::this_thread::sleep_for(std::chrono::milliseconds(100 * tried * tried));
  }
}

std::string Bucket::ask(const Request& request, const std::string& root, XmlFields* fields) {
  Answer answer;
  if (std::string error = send(request, &answer); !error.empty()) return error;
  *fields = XmlFields::of(answer.body).value_or(XmlFields());
  return fields->all("/" + root).empty() ? describe(request, "expected S3's " + root) : "";
}

std::string Bucket::list_pages(Request request, const EachPage& each) {
  request.query["list-type"] = "2";
  for (XmlFields page;;) {
    if (std::string error = ask(request, "ListBucketResult", &page); !error.empty()) return error;
    each(page);
    if (page.first("/ListBucketResult/IsTruncated") != "true") return "";
    const std::string token = page.first("/ListBucketResult/NextContinuationToken");
    if (std::exchange(request.query["continuation-token"], token) == token || token.empty()) {
      return describe(request, "expected a new token for the rest of the list");
    }
  }
}

std::string Bucket::list(const std::string& head, std::vector<Object>* objects) {
  objects->clear();
  const std::string& prefix = access_.place.prefix;
  std::string error =
      list_pages({.query = {{"prefix", prefix + head}}}, [&](const XmlFields& page) {
        const std::vector<std::string> keys = page.all("/ListBucketResult/Contents/Key");
        const std::vector<std::string> sizes = page.all("/ListBucketResult/Contents/Size");
        for (size_t i = 0; i < std::min(keys.size(), sizes.size()); ++i) {
          if (!keys[i].starts_with(prefix + head)) continue;
          objects->push_back({keys[i].substr(prefix.size()), parse_uint64(sizes[i]).value_or(0)});
        }
      });
  std::ranges::sort(*objects, {}, &Object::name);
  return error;
}

std::string Bucket::list_folders(std::vector<std::string>* folders) {
  folders->clear();
  const std::string& prefix = access_.place.prefix;
  const Request request{.query = {{"delimiter", "/"}, {"prefix", prefix}}};
  std::string error = list_pages(request, [&](const XmlFields& page) {
    for (const std::string& key : page.all("/ListBucketResult/CommonPrefixes/Prefix")) {
      if (key.size() <= prefix.size()) continue;
      folders->push_back(key.substr(prefix.size(), key.size() - prefix.size() - 1));
    }
  });
  std::ranges::sort(*folders);
  return error;
}

std::string Bucket::get(const std::string& name, uint64_t offset, size_t size, std::string* bytes) {
  const Request request{.name = name,
                        .range = std::to_string(offset) + "-" + std::to_string(offset + size - 1)};
  Answer answer;
  std::string error = send(request, &answer);
  bytes->clear();
  if (!error.empty()) return answer.status == kHttpBeyondEnd ? "" : error;
  *bytes = std::move(answer.body);
  const bool is_range = bytes->size() <= size && (offset == 0 || answer.status == 206);
  return is_range ? "" : describe(request, "expected a range of the object");
}

std::string Bucket::put(const std::string& name, size_t parts, const ReadPart& read) {
  Answer answer;
  if (parts == 1) {
    std::string bytes;
    const std::string error = read(0, &bytes);
    return error.empty() ? send({.method = "PUT", .name = name, .body = bytes}, &answer) : error;
  }
  XmlFields begun;
  std::string error =
      ask({"POST", name, {{"uploads", ""}}}, "InitiateMultipartUploadResult", &begun);
  if (!error.empty()) return error;
  const std::string upload = begun.first("/InitiateMultipartUploadResult/UploadId");
  if (upload.empty()) return describe({"POST", name}, "expected an UploadId");
  error = put_parts(name, upload, parts, read);
  // If this fails too, abort_uploads() finds the parts.
  if (!error.empty()) static_cast<void>(send({"DELETE", name, {{"uploadId", upload}}}, &answer));
  return error;
}

std::string Bucket::put_parts(const std::string& name, const std::string& upload, size_t parts,
                              const ReadPart& read) {
  std::string list = "<CompleteMultipartUpload>";
  std::string bytes;
  for (size_t part = 0; part < parts; ++part) {
    if (std::string error = read(part, &bytes); !error.empty()) return error;
    const std::string number = std::to_string(part + 1);
    const Request request{"PUT", name, {{"partNumber", number}, {"uploadId", upload}}, bytes};
    Answer answer;
    if (std::string error = send(request, &answer); !error.empty()) return error;
    if (answer.etag.empty() || answer.etag.find_first_of("<&") != std::string::npos) {
      return describe(request, "expected an ETag");
    }
    list += "<Part><PartNumber>" + number + "</PartNumber><ETag>" + answer.etag + "</ETag></Part>";
  }
  list += "</CompleteMultipartUpload>";
  XmlFields done;
  return ask({"POST", name, {{"uploadId", upload}}, list}, "CompleteMultipartUploadResult", &done);
}

std::string Bucket::remove(const std::string& name) {
  Answer answer;
  const std::string error = send({"DELETE", name}, &answer);
  return answer.status == kHttpNotFound ? "" : error;
}

// Only the first page, of 1,000. The next call gets further.
std::string Bucket::abort_uploads(const std::function<bool(std::string_view)>& is_chosen) {
  const std::string& prefix = access_.place.prefix;
  XmlFields page;
  std::string error =
      ask({.query = {{"prefix", prefix}, {"uploads", ""}}}, "ListMultipartUploadsResult", &page);
  const std::vector<std::string> keys = page.all("/ListMultipartUploadsResult/Upload/Key");
  const std::vector<std::string> ids = page.all("/ListMultipartUploadsResult/Upload/UploadId");
  for (size_t i = 0; i < std::min(keys.size(), ids.size()) && error.empty(); ++i) {
    if (!keys[i].starts_with(prefix)) continue;
    const std::string name = keys[i].substr(prefix.size());
    if (Answer answer; is_chosen(name))
      error = send({"DELETE", name, {{"uploadId", ids[i]}}}, &answer);
  }
  return error;
}

}  // namespace dyno

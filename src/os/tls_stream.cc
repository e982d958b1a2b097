// SPDX-License-Identifier: Apache-2.0
#include "src/os/tls_stream.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstring>
#include <ctime>
#include <utility>

#include "protocol/check.h"
#include "src/os/tls_signature.h"

namespace dyno {
namespace {

// After a failure, how many reads to drop before the connection is closed.
constexpr int kDroppedReadsMax = 16;

SSL_CTX* context_of(void* pointer) {
  return static_cast<SSL_CTX*>(pointer);
}
SSL* ssl_of(void* pointer) {
  return static_cast<SSL*>(pointer);
}

// Prepares the next call: errors that others left in the thread's queue would be taken for its own.
SSL* ready(void* pointer) {
  ERR_clear_error();
  return ssl_of(pointer);
}

// OpenSSL's reason for the failure of the last call: its first error, where the trouble began.
std::string take_error() {
  const auto code = ERR_get_error();
  ERR_clear_error();
  if (code == 0) return "no reason is known";
  if (ERR_SYSTEM_ERROR(code)) return std::strerror(ERR_GET_REASON(code));
  if (ERR_GET_LIB(code) == ERR_LIB_SSL && ERR_GET_REASON(code) == SSL_R_WRONG_VERSION_NUMBER) {
    return "the other end does not speak TLS";
  }
  const char* reason = ERR_reason_error_string(code);
  return reason == nullptr ? "error " + std::to_string(code) : reason;
}

// Refuses keys with a passphrase; OpenSSL would ask for it on the terminal.
int no_passphrase(char*, int, int, void*) {
  return 0;
}

void configure(SSL_CTX* context) {
  static constexpr unsigned char kSessionContext[] = "dyno";
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  // RESP and the peer protocol mark where a message ends, so a connection that closes without a TLS
  // close is no error.
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION |
                                   SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                SSL_MODE_RELEASE_BUFFERS);
  // Clients can resume a session with a ticket; the server stores none.
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_session_id_context(context, kSessionContext, sizeof kSessionContext - 1);
  SSL_CTX_set_default_passwd_cb(context, no_passphrase);
}

int verify_mode(TlsDemand demand) {
  if (demand == TlsDemand::kNone) return SSL_VERIFY_NONE;
  if (demand == TlsDemand::kOptional) return SSL_VERIFY_PEER;
  return SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
}

std::vector<std::string> uris_of(const X509* certificate) {
  if (certificate == nullptr) return {};
  auto* names = static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
  std::vector<std::string> uris;
  for (int i = 0; i < sk_GENERAL_NAME_num(names); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(names, i);
    if (name->type != GEN_URI) continue;
    const ASN1_STRING* uri = name->d.uniformResourceIdentifier;
    uris.emplace_back(reinterpret_cast<const char*>(ASN1_STRING_get0_data(uri)),
                      static_cast<size_t>(ASN1_STRING_length(uri)));
  }
  GENERAL_NAMES_free(names);
  return uris;
}

void note_expiry(const X509* certificate, std::optional<int64_t>* first_s) {
  tm end{};
  if (certificate == nullptr || ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end) != 1) return;
  *first_s = std::min<int64_t>(::timegm(&end), first_s->value_or(INT64_MAX));
}

std::optional<int64_t> expiry_of_chain(SSL_CTX* context) {
  std::optional<int64_t> first_s;
  note_expiry(SSL_CTX_get0_certificate(context), &first_s);
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(context, &chain);
  for (int i = 0; i < sk_X509_num(chain); ++i) note_expiry(sk_X509_value(chain, i), &first_s);
  return first_s;
}

std::optional<int64_t> expiry_of_authorities(const SSL_CTX* context) {
  std::optional<int64_t> first_s;
  const auto* objects = X509_STORE_get0_objects(SSL_CTX_get_cert_store(context));
  for (int i = 0; i < sk_X509_OBJECT_num(objects); ++i) {
    note_expiry(X509_OBJECT_get0_X509(sk_X509_OBJECT_value(objects, i)), &first_s);
  }
  return first_s;
}

template <class Object>
std::unique_ptr<Object, void (*)(Object*)> openssl_owner(Object* object, void (*release)(Object*)) {
  DYNO_CHECK(object != nullptr);
  return {object, release};
}

const unsigned char* openssl_bytes(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

}  // namespace

std::optional<TlsSignature> tls_sign(const TlsFiles& files, std::string_view text) {
  const auto context = openssl_owner(SSL_CTX_new(TLS_method()), SSL_CTX_free);
  configure(context.get());
  const auto digest = openssl_owner(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  const auto pem = openssl_owner(BIO_new(BIO_s_mem()), BIO_free_all);
  size_t size = 0;
  STACK_OF(X509)* chain = nullptr;
  bool is_good =
      SSL_CTX_use_certificate_chain_file(context.get(), files.certificate.c_str()) == 1 &&
      SSL_CTX_use_PrivateKey_file(context.get(), files.key.c_str(), SSL_FILETYPE_PEM) == 1 &&
      SSL_CTX_get0_chain_certs(context.get(), &chain) == 1 &&
      PEM_write_bio_X509(pem.get(), SSL_CTX_get0_certificate(context.get())) == 1 &&
      EVP_DigestSignInit(digest.get(), nullptr, nullptr, nullptr,
                         SSL_CTX_get0_privatekey(context.get())) == 1 &&
      EVP_DigestSign(digest.get(), nullptr, &size, openssl_bytes(text), text.size()) == 1;
  for (int i = 0; is_good && i < sk_X509_num(chain); ++i) {
    is_good = PEM_write_bio_X509(pem.get(), sk_X509_value(chain, i)) == 1;
  }
  std::vector<unsigned char> bytes(size);
  is_good = is_good && EVP_DigestSign(digest.get(), bytes.data(), &size, openssl_bytes(text),
                                      text.size()) == 1;
  ERR_clear_error();
  if (!is_good) return std::nullopt;
  bytes.resize(size);
  char* written = nullptr;
  const auto length = static_cast<size_t>(BIO_get_mem_data(pem.get(), &written));
  return TlsSignature{{written, length}, {bytes.begin(), bytes.end()}};
}

std::optional<std::vector<std::string>> tls_signer(const TlsSignature& signature,
                                                   std::string_view text,
                                                   const std::string& authority) {
  const auto pem = openssl_owner(BIO_new(BIO_s_mem()), BIO_free_all);
  BIO_write(pem.get(), signature.certificates.data(),
            static_cast<int>(signature.certificates.size()));
  const auto chain = openssl_owner(
      sk_X509_new_null(), +[](STACK_OF(X509) * all) { sk_X509_pop_free(all, X509_free); });
  while (X509* next = PEM_read_bio_X509(pem.get(), nullptr, no_passphrase, nullptr)) {
    const int count = sk_X509_push(chain.get(), next);
    DYNO_CHECK(count > 0);
  }
  X509* signer = sk_X509_value(chain.get(), 0);
  const auto store = openssl_owner(X509_STORE_new(), X509_STORE_free);
  const auto check = openssl_owner(X509_STORE_CTX_new(), X509_STORE_CTX_free);
  const auto digest = openssl_owner(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  const bool is_good =
      signer != nullptr && X509_STORE_load_file(store.get(), authority.c_str()) == 1 &&
      X509_STORE_CTX_init(check.get(), store.get(), signer, chain.get()) == 1 &&
      X509_STORE_CTX_set_default(check.get(), "ssl_client") == 1 &&
      X509_verify_cert(check.get()) == 1 &&
      EVP_DigestVerifyInit(digest.get(), nullptr, nullptr, nullptr, X509_get0_pubkey(signer)) ==
          1 &&
      EVP_DigestVerify(digest.get(), openssl_bytes(signature.bytes), signature.bytes.size(),
                       openssl_bytes(text), text.size()) == 1;
  ERR_clear_error();
  return is_good ? std::optional(uris_of(signer)) : std::nullopt;
}

std::vector<std::string> TlsContext::uris() const {
  return uris_of(SSL_CTX_get0_certificate(context_of(context_)));
}

std::shared_ptr<const TlsContext> TlsContext::read(const TlsFiles& files, TlsDemand demand,
                                                   Refusal* refusal) {
  SSL_CTX* context = SSL_CTX_new(TLS_method());
  DYNO_CHECK(context != nullptr);
  const std::shared_ptr<TlsContext> made(new TlsContext(context));
  configure(context);
  ERR_clear_error();
  const auto refuse = [&](TlsFile file, const std::string& expected) {
    *refusal = {file, "expected " + expected + ": " + take_error()};
    return nullptr;
  };
  const bool is_anonymous = files.may_be_anonymous && files.certificate.empty();
  if (!is_anonymous &&
      SSL_CTX_use_certificate_chain_file(context, files.certificate.c_str()) != 1) {
    return refuse(TlsFile::kCertificate, "a certificate in PEM form");
  }
  if (!is_anonymous &&
      (SSL_CTX_use_PrivateKey_file(context, files.key.c_str(), SSL_FILETYPE_PEM) != 1 ||
       SSL_CTX_check_private_key(context) != 1)) {
    return refuse(TlsFile::kKey,
                  "the private key of the certificate, in PEM form and without a passphrase");
  }
  if (!files.authority.empty()) {
    const char* path = files.authority.c_str();
    if (SSL_CTX_load_verify_locations(context, path, nullptr) != 1) {
      return refuse(TlsFile::kAuthority, "certificates of authorities in PEM form");
    }
    // Lets clients with several certificates choose.
    SSL_CTX_set_client_CA_list(context, SSL_load_client_CA_file(path));
  }
  SSL_CTX_set_verify(context, verify_mode(demand), nullptr);
  made->certificate_expiry_s_ = expiry_of_chain(context);
  made->authority_expiry_s_ = expiry_of_authorities(context);
  return made;
}

std::optional<int64_t> TlsContext::expiry_s(TlsFile file) const {
  if (file == TlsFile::kKey) return std::nullopt;
  return file == TlsFile::kCertificate ? certificate_expiry_s_ : authority_expiry_s_;
}

TlsContext::~TlsContext() {
  SSL_CTX_free(context_of(context_));
}

TlsStream::TlsStream(const TlsContext& context, int fd, Side side, std::string_view received)
    : ssl_(SSL_new(context_of(context.context_))), is_replaying_(!received.empty()) {
  SSL* ssl = ssl_of(ssl_);
  DYNO_CHECK(ssl != nullptr && SSL_set_fd(ssl, fd) == 1);
  if (is_replaying_) {
    BIO* replay = BIO_new(BIO_s_mem());
    DYNO_CHECK(replay != nullptr);
    const auto size = static_cast<int>(received.size());
    DYNO_CHECK(BIO_write(replay, received.data(), size) == size);
    BIO_set_mem_eof_return(replay, -1);  // More will come.
    SSL_set0_rbio(ssl, replay);
  }
  if (side == Side::kAccepts) {
    SSL_set_accept_state(ssl);
  } else {
    SSL_set_connect_state(ssl);
  }
}

TlsStream::~TlsStream() {
  if (!is_over_ && !is_in_handshake()) {
    SSL_shutdown(ssl_of(ssl_));
    ERR_clear_error();
  }
  SSL_free(ssl_of(ssl_));
}

bool TlsStream::is_in_handshake() const {
  return SSL_is_init_finished(ssl_of(ssl_)) != 1;
}

ssize_t TlsStream::receive(char* to, size_t size) {
  DYNO_CHECK(size >= kRecordBytes);
  SSL* ssl = ready(ssl_);
  if (is_replaying_ && BIO_pending(SSL_get_rbio(ssl)) == 0) {
    is_replaying_ = false;
    BIO* socket = SSL_get_wbio(ssl);
    BIO_up_ref(socket);
    SSL_set0_rbio(ssl, socket);
  }
  return outcome(SSL_read(ssl, to, static_cast<int>(std::min<size_t>(size, INT_MAX))));
}

ssize_t TlsStream::send(const char* from, size_t size) {
  // SSL_write() alone would count the rest of a handshake's record as a part of this data.
  ssize_t sent = is_in_handshake() ? outcome(SSL_do_handshake(ready(ssl_))) : 1;
  if (sent > 0) {
    sent = outcome(SSL_write(ready(ssl_), from, static_cast<int>(std::min<size_t>(size, INT_MAX))));
  }
  if (sent != 0) return sent;
  errno = EPIPE;
  return -1;
}

bool TlsStream::resume() {
  if (!is_blocked_) return true;
  const ssize_t done = outcome(SSL_do_handshake(ready(ssl_)));
  return done > 0 || (done < 0 && errno == EAGAIN);
}

std::vector<std::string> TlsStream::uris() const {
  return uris_of(SSL_get0_peer_certificate(ssl_of(ssl_)));
}

// The result of an OpenSSL call, as recv() would return it.
ssize_t TlsStream::outcome(int result) {
  is_blocked_ = false;
  is_established_ = is_established_ || !is_in_handshake();
  const int system_error = errno;
  if (is_established_ && vet_) {
    if (std::string why = std::exchange(vet_, nullptr)(uris()); !why.empty()) {
      fail(std::move(why));
      errno = ECONNABORTED;
      return -1;
    }
  }
  if (result > 0) return result;
  // A side that dials needs the reason; a client that connects and leaves may only have probed the
  // port.
  const bool is_in_vain = !is_established_ && SSL_is_server(ssl_of(ssl_)) == 0;
  switch (SSL_get_error(ssl_of(ssl_), result)) {
    case SSL_ERROR_WANT_WRITE:
      is_blocked_ = true;
      [[fallthrough]];
    case SSL_ERROR_WANT_READ:
      errno = EAGAIN;
      return -1;
    case SSL_ERROR_ZERO_RETURN:
      if (is_in_vain) fail("the other end hung up during the handshake");
      return 0;
    case SSL_ERROR_SYSCALL:
      fail(is_in_vain ? std::strerror(system_error) : "");
      break;
    default: {
      const auto verified = SSL_get_verify_result(ssl_of(ssl_));
      std::string why = take_error();
      if (verified != X509_V_OK) {
        why += std::string(": ") + X509_verify_cert_error_string(verified);
      }
      fail(std::move(why));
    }
  }
  errno = ECONNABORTED;
  return -1;
}

void TlsStream::fail(std::string why) {
  is_over_ = true;
  error_ = std::move(why);
  ERR_clear_error();
  // If a connection is closed with unread data, the system resets it, and the other end would not
  // see the alert with the reason.
  char dropped[4096];
  for (int i = 0; i < kDroppedReadsMax; ++i) {
    if (::recv(SSL_get_fd(ssl_of(ssl_)), dropped, sizeof dropped, MSG_DONTWAIT) <= 0) break;
  }
}

}  // namespace dyno

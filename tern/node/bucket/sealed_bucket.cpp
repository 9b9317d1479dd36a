#include "tern/node/bucket/sealed_bucket.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <algorithm>
#include <cctype>

#include "tern/base/byte_order_mark.hpp"
#include "tern/platform/property_text.hpp"

namespace tern::node::bucket {
namespace {

constexpr std::string_view kObjectMark = "TERNOBJ1";
constexpr std::size_t kKeyIdLength = 8;
constexpr std::size_t kObjectHeaderLength = 32;  // The mark and the key's id precede the salt.
constexpr std::size_t kObjectTagLength = 16;

unsigned char* octets(char* text) { return reinterpret_cast<unsigned char*>(text); }
const unsigned char* octets(const char* text) {
    return reinterpret_cast<const unsigned char*>(text);
}

void fill_randomly(unsigned char* bytes, std::size_t length) {
    if (RAND_bytes(bytes, static_cast<int>(length)) != 1)
        throw Error("OpenSSL has no random numbers");
}

/// Each object has a key of its own, so the nonce can be constant.
bool apply_gcm(bool encrypts, const BucketKey& key, std::string_view from, char* to, char* tag) {
    const std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> owner(
        EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
    EVP_CIPHER_CTX* const cipher = owner.get();
    const std::array<unsigned char, 12> nonce{};
    int length = 0;
    return EVP_CipherInit_ex(cipher, EVP_aes_256_gcm(), nullptr, key.data(), nonce.data(),
                             encrypts ? 1 : 0) == 1 &&
           EVP_CipherUpdate(cipher, octets(to), &length, octets(std::to_address(from.begin())),
                            static_cast<int>(from.size())) == 1 &&
           (encrypts ||
            EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_SET_TAG, kObjectTagLength, tag) == 1) &&
           EVP_CipherFinal_ex(cipher, octets(to), &length) == 1 &&
           (!encrypts ||
            EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_GET_TAG, kObjectTagLength, tag) == 1);
}

}  // namespace

BucketKey read_bucket_key(platform::Storage& storage, const std::string& path) {
    std::string digits(without_byte_order_mark(platform::read_property_text(path, storage)));
    if (!storage.open(path, platform::Access::read_only)->protection().is_private())
        throw ConfigurationError(
            fmt::format("other users can read the bucket's key. Run: chmod 600 {}", path));
    std::erase_if(digits, [](unsigned char each) { return std::isspace(each) != 0; });
    BucketKey key{};
    std::size_t length = 0;
    if (digits.size() != 2 * key.size() ||
        OPENSSL_hexstr2buf_ex(key.data(), key.size(), &length, digits.c_str(), '\0') != 1 ||
        length != key.size()) {
        throw ConfigurationError(
            fmt::format("{} is no key for a bucket. It must have 64 hexadecimal digits in ASCII, "
                        "as `tern bucket key` writes them",
                        path));
    }
    return key;
}

std::string generate_bucket_key() {
    BucketKey key{};
    fill_randomly(key.data(), key.size());
    return fmt::format("{:02x}\n", fmt::join(key, ""));
}

BucketKey SealedBucket::derive(std::string_view purpose) const {
    BucketKey derived{};
    if (HMAC(EVP_sha256(), key_.data(), static_cast<int>(key_.size()),
             octets(std::to_address(purpose.begin())), purpose.size(), derived.data(),
             nullptr) == nullptr)
        throw Error("OpenSSL cannot derive a key");
    return derived;
}

std::string SealedBucket::prefix() const {
    const BucketKey id = derive("key id");
    return std::string(kObjectMark).append(id.begin(), id.begin() + kKeyIdLength);
}

bool SealedBucket::create(const std::string& name, std::string_view content) const {
    std::string sealed = prefix();
    const std::size_t salt = sealed.size();
    sealed.resize(kObjectHeaderLength + content.size() + kObjectTagLength);
    fill_randomly(octets(&sealed[salt]), kObjectHeaderLength - salt);
    if (!apply_gcm(true, derive(sealed.substr(0, kObjectHeaderLength) + name), content,
                   &sealed[kObjectHeaderLength], &sealed[sealed.size() - kObjectTagLength]))
        throw Error("OpenSSL cannot encrypt " + name);
    return objects_->create(name, sealed);
}

std::optional<std::string> SealedBucket::find(const std::string& name) const {
    auto found = objects_->read(name);
    if (!found) return found;
    std::string& bytes = *found;
    if (bytes.size() >= kObjectHeaderLength + kObjectTagLength && bytes.starts_with(kObjectMark)) {
        if (!bytes.starts_with(prefix()))
            throw DamagedObject(
                fmt::format("the object {} was encrypted under another key, or is damaged", name));
        const std::size_t end = bytes.size() - kObjectTagLength;
        if (apply_gcm(false, derive(bytes.substr(0, kObjectHeaderLength) + name),
                      std::string_view(bytes).substr(0, end).substr(kObjectHeaderLength),
                      &bytes[kObjectHeaderLength], &bytes[end])) {
            bytes.erase(end).erase(0, kObjectHeaderLength);
            return found;
        }
    }
    throw DamagedObject(fmt::format("the object {} is damaged", name));
}

std::string SealedBucket::read(const std::string& name) const {
    if (auto content = find(name)) return std::move(*content);
    throw DamagedObject(fmt::format("the object {} is missing", name));
}

}  // namespace tern::node::bucket

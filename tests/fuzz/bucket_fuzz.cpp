// What a bucket's provider sends, the documents in a bucket, a file of credentials, and the ledger
// of backups.

#include "tern/cluster/consensus/retention/retention_ledger.hpp"
#include "tern/node/bucket/layout.hpp"
#include "tern/node/bucket/s3_credentials.hpp"
#include "tern/node/bucket/s3_store.hpp"
#include "tests/fuzz/target.hpp"

using namespace tern;
using namespace tern::node::bucket;

namespace {

template <typename Document>
void round_trip(std::string_view text) {
    std::string encoded;
    fuzz::allow_errors([&] { encoded = encode_document(decode_document<Document>(text)); });
    if (!encoded.empty())
        fuzz::require(encode_document(decode_document<Document>(encoded)) == encoded);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string_view text = as_text(fuzz::input(data, size));
    round_trip<Manifest>(text);
    round_trip<Index>(text);
    round_trip<SnapshotContents>(text);
    if (const auto object = parse_log_name(text)) fuzz::require(name_of(*object) == text);
    fuzz::allow_errors([&] { (void)parse_s3_listing(text); });
    fuzz::allow_errors([&] { (void)read_profile(text, "default"); });
    fuzz::allow_errors([&] { (void)cluster::RetentionLedger::decode(as_bytes(text)); });
    return 0;
}

#include "tern/platform/property_text.hpp"

#include <fmt/format.h>

#include <span>

#include "tern/base/error.hpp"

namespace tern::platform {
namespace {

/// A pipe has a size of 0, so its content would be ignored. Unlike an empty file, it cannot be read
/// at an offset.
void refuse_pipe(File& file) try {
    std::byte first{};
    static_cast<void>(file.read_at(0, {&first, 1}));
} catch (const Error&) {
    throw Error("it is not a regular file. Save the content of a pipe in a file first");
}

}  // namespace

std::string read_property_text(const std::string& path, Storage& storage) {
    try {
        if (storage.is_directory(path)) throw Error("it is a directory");
        const auto file = storage.open(path, Access::read_only);
        const std::int64_t length = file->size();
        if (length > kMaxPropertyFileLength) {
            throw Error(fmt::format("it is longer than {} bytes", kMaxPropertyFileLength));
        }
        if (length == 0) refuse_pipe(*file);
        std::string text(static_cast<std::size_t>(length), '\0');
        text.resize(file->read_at(0, std::as_writable_bytes(std::span(text))));
        return text;
    } catch (const std::exception& error) {
        throw ConfigurationError(
            fmt::format("could not open properties file: {}: {}", path, error.what()));
    }
}

}  // namespace tern::platform

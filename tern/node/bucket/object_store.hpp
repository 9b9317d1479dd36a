#pragma once
// A place for objects that never change, such as a prefix of an S3 bucket. Names are relative to
// it, and consist of letters, digits, '-' and '/'.
//
// Errors: tern::Error, once repeating the request has not helped. Thread safety: any threads.

#include <optional>
#include <string>
#include <string_view>

#include "tern/base/function_ref.hpp"

namespace tern::node::bucket {

class ObjectStore {
  public:
    virtual ~ObjectStore() = default;

    /// Returns false if the name exists. An attempt whose response was lost may have created it.
    virtual bool create(const std::string& name, std::string_view content) = 0;
    [[nodiscard]] virtual std::optional<std::string> read(const std::string& name) = 0;
    virtual void remove(const std::string& name) = 0;
    /// Passes on the names that have this prefix and come after `after`, in order, until `visit`
    /// returns false.
    virtual void list(const std::string& prefix, const std::string& after,
                      FunctionRef<bool(const std::string& name)> visit) = 0;
    /// Whether a response has shown that the provider keeps objects after their removal.
    [[nodiscard]] virtual bool keeps_versions() const = 0;
};

}  // namespace tern::node::bucket

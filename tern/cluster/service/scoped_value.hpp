#pragma once

#include <utility>

namespace tern::cluster {

/// Sets a variable for the duration of a scope.
template <typename T>
class ScopedValue {
  public:
    ScopedValue(T& variable, T value)
        : variable_(variable), before_(std::exchange(variable, std::move(value))) {}
    ~ScopedValue() { variable_ = std::move(before_); }
    ScopedValue(const ScopedValue&) = delete;
    ScopedValue& operator=(const ScopedValue&) = delete;

  private:
    T& variable_;
    T before_;
};

}  // namespace tern::cluster

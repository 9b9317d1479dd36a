#pragma once
// The exit codes of every command.

namespace tern {

inline constexpr int kExitSuccess = 0;
inline constexpr int kExitFailure = 1;    ///< an operating error
inline constexpr int kExitUsage = 2;      ///< a mistake in the command line or configuration
inline constexpr int kExitRefused = 255;  ///< the -1 of Aeron's tools

}  // namespace tern

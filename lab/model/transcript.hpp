#pragma once
// Transcripts: one sequence of the model's steps, written as text together with what must come of
// each. lab/model/transcripts/README.md describes the format.

#include <string>

#include "lab/model/steps.hpp"

namespace tern::model {

/// One line with the state of every member.
[[nodiscard]] std::string describe(const World& world);
/// Who does what, such as "A canvasses at B".
[[nodiscard]] std::string describe(const Step& step);

/// Runs the commands in the file, and prints the first line that differs from their output. With
/// `is_rewritten`, it replaces the output in the file instead. Returns whether all went well.
[[nodiscard]] bool check_transcript(const std::string& path, bool is_rewritten);

}  // namespace tern::model

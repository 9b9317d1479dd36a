// The statement and an argument of `tern sql`, with a line break between them.

#include "tern/tools/sql/sql_arguments.hpp"
#include "tests/fuzz/target.hpp"

using namespace tern;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    fuzz::allow_errors([&] {
        const std::string_view text = as_text(fuzz::input(data, size));
        const std::string argument(text.substr(text.rfind('\n') + 1));
        const auto value =
            tools::type_sql_arguments(text.substr(0, text.rfind('\n')), {argument}).at(0);
        fuzz::require(value.is_number() || value.get<std::string>() == argument);
        fuzz::require(!value.is_number_integer() || value.dump() == argument);
    });
    return 0;
}

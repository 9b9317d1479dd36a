# tern_precompiled(TARGET KIND): in Clang's builds for tests, the headers of other libraries that nearly every
# unit reads are read once. KIND is rooms, or for what is not optimised there tools or tests; the last call counts.
# GCC 12 gains a third as much, and crashes where the optimisation of a unit differs.
set(TERN_HEADERS_OF_rooms <algorithm> <array> <atomic> <deque> <expected> <functional> <map> <memory> <mutex>
    <optional> <set> <span> <string> <unordered_map> <vector> <fmt/format.h>)
set(TERN_HEADERS_OF_tools ${TERN_HEADERS_OF_rooms} <nlohmann/json.hpp>)
set(TERN_HEADERS_OF_tests ${TERN_HEADERS_OF_tools} <filesystem> <fstream> <thread> <gmock/gmock.h>)

function(tern_precompiled target kind)
    get_target_property(is_in_units ${target} UNITY_BUILD)
    if(NOT ((TERN_UNITS OR is_in_units) AND PROJECT_IS_TOP_LEVEL AND CMAKE_BUILD_TYPE STREQUAL "Debug"
            AND CMAKE_CXX_COMPILER_ID STREQUAL "Clang"))
        return()
    endif()
    set(headers headers_of_${kind})
    if(NOT TARGET ${headers})
        set(source ${PROJECT_BINARY_DIR}/generated/${headers}.cpp)
        file(CONFIGURE OUTPUT ${source} CONTENT "")
        add_library(${headers} OBJECT EXCLUDE_FROM_ALL ${source})
        target_precompile_headers(${headers} PRIVATE ${TERN_HEADERS_OF_${kind}})
        target_link_libraries(${headers} PRIVATE fmt::fmt $<$<STREQUAL:${kind},tests>:GTest::gmock>)
        target_compile_options(${headers} PRIVATE $<$<NOT:$<STREQUAL:${kind},rooms>>:-O0>)
        set_target_properties(${headers} PROPERTIES CXX_COMPILER_LAUNCHER "")  # they name this checkout
    endif()
    target_precompile_headers(${target} REUSE_FROM ${headers})
endfunction()

# The targets `tidy` and `analyzer`: clang-tidy on the sources and headers in TERN_TIDY (./dev lint tidy says which). It looks
# at them in a few units: most of the time is reading headers, but the time of some checks grows with the
# square of a unit's length. Ninja knows what has changed since a unit was last found good.
set(TERN_TIDY_UNITS  # a pattern and the unit of what it matches first
    "^apps/static_libraries" static  # has the insides of {fmt}
    "^tern/tools/.*_test\\.cpp$" tools_tests
    "^lab/bench/programs/" sim
    "^tern/testing/sim/" sim
    "^tern/.*(_test\\.cpp$|/testing/)" rooms_tests
    "^(lab|tests)/.*_test\\.cpp$" suites
    "^(tern/tools/.*|lab/bench)/" tools_parts
    "^(tern/tools/|apps/(demo|no_lab))" tools  # The demo replaces a function of the gateway.
    "^tern/cluster/" cluster
    "^lab/model/" model
    "^(lab|tests|examples)/" sim
    "." rooms)
function(tern_tidy_unit file result)
    set(rules ${TERN_TIDY_UNITS})
    while(rules)
        list(POP_FRONT rules pattern unit)
        if(file MATCHES "${pattern}")
            break()
        endif()
    endwhile()
    set(${result} ${unit} PARENT_SCOPE)
endfunction()

function(tern_tidy_target target omitted_checks)
    add_library(${target} OBJECT ${units})
    target_include_directories(${target} PRIVATE ${TERN_ROOT} ${CMAKE_BINARY_DIR}/generated)
    target_compile_definitions(${target} PRIVATE TERN_WITH_XDP
        TERN_TIDY_CHECKS="${checks}")  # other checks: all again
    target_compile_options(${target} PRIVATE -Wreserved-identifier)  # quicker than clang-tidy's own check
    target_compile_options(${target} PRIVATE -Wno-error)  # NOLINT cannot suppress the compiler's errors.
    target_compile_options(${target} PRIVATE  # into small functions only, and not for minutes
        "SHELL:-Xclang -analyzer-config -Xclang mode=shallow,max-nodes=5000")
    target_link_libraries(${target} PRIVATE tern_sim tern_tools GTest::gmock rapidcheck)
    set_target_properties(${target} PROPERTIES
        UNITY_BUILD ON
        UNITY_BUILD_MODE GROUP
        UNITY_BUILD_UNIQUE_ID tern_unit_id
        # What each example has, and each fuzz target.
        UNITY_BUILD_CODE_BEFORE_INCLUDE
            "#define main tern_unit_id\n#define LLVMFuzzerTestOneInput tern_unit_id"
        # After clang-tidy has read a unit, its compiler need only tell Ninja what was included.
        CXX_COMPILER_LAUNCHER "sh;-c;exec \"$@\" -E -Qunused-arguments;sh"
        CXX_CLANG_TIDY
            "clang-tidy-22;--quiet;--checks=${omitted_checks};--warnings-as-errors=*;--header-filter=/(${patterns})$")
    set_source_files_properties(  # as in the model's own build
        ${CMAKE_BINARY_DIR}/CMakeFiles/${target}.dir/Unity/unity_UnifiedSource_model_cxx.cxx
        PROPERTIES COMPILE_DEFINITIONS TERN_NARROW_RULES)
    tern_precompiled(${target} tests)
endfunction()

set(TERN_TIDY "" CACHE STRING "Sources and headers to run clang-tidy on")
if(TERN_TIDY)
    set(units)
    set(patterns)
    foreach(file ${TERN_TIDY})
        string(REPLACE "." "\\." pattern ${file})
        list(APPEND patterns ${pattern})
        set(unit ${file})
        tern_tidy_unit(${file} group)
        if(file MATCHES "\\.hpp$")
            string(MAKE_C_IDENTIFIER ${file} name)
            set(unit ${CMAKE_BINARY_DIR}/tidy/${name}.cpp)
            file(CONFIGURE OUTPUT ${unit} CONTENT "#include \"@file@\"\n" @ONLY)
        endif()
        list(APPEND units ${unit})
        # Clang's analyzer follows paths through included sources only in units of this name.
        set_source_files_properties(${unit} PROPERTIES UNITY_GROUP UnifiedSource_${group})
    endforeach()
    list(JOIN patterns "|" patterns)
    file(SHA1 ${TERN_ROOT}/.clang-tidy checks)
    # The analyzer takes longer than all other checks together, so it has a target of its own.
    tern_tidy_target(tidy "-clang-analyzer-*")
    tern_tidy_target(analyzer "-bugprone-*,-concurrency-*,-performance-*")
endif()

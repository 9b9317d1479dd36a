# The laboratory: the simulator's scenarios, the models and the benchmarks. No package contains them.

# The simulator's tests can do without the tools, whose command lines take long to compile.
tern_lab(sim USES tern_sim_core WITHOUT command/sim_command.cpp)
tern_without_lto(tern_sim)

# What measures is built like what it measures.
set(bench_load bare_http.cpp bare_quorum.cpp defaults_bench.cpp echo.cpp echo_member.cpp http_bench.cpp
    load_client.cpp recording.cpp transport.cpp)
tern_lab(bench USES tern_tools tern_bench_load WITHOUT programs/.* ${bench_load})
tern_quick_to_build(tern_bench)
list(TRANSFORM bench_load PREPEND ${TERN_ROOT}/lab/bench/)
tern_library(bench_load SOURCES ${bench_load} USES tern_bench)

add_executable(tern lab/commands.cpp lab/sim/command/sim_command.cpp)
target_link_libraries(tern PRIVATE tern_main tern_sim tern_bench)

# The simulator alone is much less to build.
add_executable(simulator EXCLUDE_FROM_ALL lab/simulator.cpp lab/sim/command/sim_command.cpp)
target_link_libraries(simulator PRIVATE tern_sim tern_tools_line)

# The consensus rules, played in every order. It has minutes of work: optimised in every build.
file(GLOB model CONFIGURE_DEPENDS lab/model/*.cpp)
file(GLOB membership_model CONFIGURE_DEPENDS lab/model/membership/*.cpp)
add_executable(consensus_model ${model})
add_executable(consensus_model_of_five ${model})
add_executable(membership_model ${membership_model})
foreach(program consensus_model consensus_model_of_five membership_model)
    target_link_libraries(${program} PRIVATE tern_platform)
    target_compile_options(${program} PRIVATE -O2)
    target_compile_definitions(${program} PRIVATE TERN_NARROW_RULES)
    tern_for_tests(${program})
    tern_units(${program})
    set_target_properties(${program} PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)  # they are of -O1
endforeach()
target_compile_definitions(consensus_model_of_five PRIVATE TERN_MODEL_OF_FIVE)

foreach(program paced_member event_quorum)  # ./dev bench paced runs these.
    add_executable(${program} EXCLUDE_FROM_ALL lab/bench/programs/${program}.cpp)
    target_include_directories(${program} PRIVATE ${TERN_ROOT})
endforeach()
target_link_libraries(paced_member PRIVATE tern_shared)
add_executable(store_member EXCLUDE_FROM_ALL lab/bench/programs/store_member.cpp)
target_link_libraries(store_member PRIVATE tern_node sqlite3)
add_executable(expiry_member EXCLUDE_FROM_ALL lab/bench/programs/expiry_member.cpp)
target_link_libraries(expiry_member PRIVATE tern_node)

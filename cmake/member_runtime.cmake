# The member runtime and its extensions. They go into libtern_node.a, so that a member program links
# nothing more, but compile separately, because only kernel bypass is on the data path.

# The same library without the HTTP gateway and buckets, so that tern_demo builds sooner.
add_library(tern_node_core STATIC EXCLUDE_FROM_ALL)
target_link_libraries(tern_node_core PUBLIC tern_cluster tern_driver)

function(tern_node_objects name)
    file(GLOB sources CONFIGURE_DEPENDS ${ARGN})
    list(FILTER sources EXCLUDE REGEX "_test\\.cpp$")
    add_library(${name} OBJECT EXCLUDE_FROM_ALL ${sources})
    tern_units(${name})
    target_link_libraries(${name} PRIVATE tern_cluster tern_driver)
    target_include_directories(${name} PRIVATE ${XDP_INCLUDE_DIRS})
    target_sources(tern_node PRIVATE $<TARGET_OBJECTS:${name}>)
    if(NOT name MATCHES "^tern_(gateway|bucket)$")
        target_sources(tern_node_core PRIVATE $<TARGET_OBJECTS:${name}>)
    endif()
endfunction()

list(TRANSFORM node_core PREPEND tern/node/)
tern_node_objects(tern_node_parts ${node_core})

tern_node_objects(tern_gateway tern/node/gateway/*.cpp)
tern_without_lto(tern_gateway)
tern_texts(tern_gateway tern/node/gateway/openapi.hpp ${TERN_ROOT}/tern/node/gateway/openapi.json)

tern_node_objects(tern_bucket tern/node/bucket/*.cpp)  # It loads libcurl when it needs it.
tern_quick_to_build(tern_bucket)

tern_node_objects(tern_web tern/observe/web/*.cpp)  # Every request of the gateway passes through it.
tern_without_lto(tern_web)

tern_node_objects(tern_runtime tern/node/runtime/*.cpp tern/observe/*.cpp)
tern_quick_to_build(tern_runtime)
if(XDP_FOUND)
    tern_node_objects(tern_platform_xdp tern/platform/xdp/*.cpp)
    target_compile_definitions(tern_runtime PRIVATE TERN_WITH_XDP)
endif()

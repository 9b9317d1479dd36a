# cmake --install: the binary with its manual (component `tern`), and what other projects link with
# find_package(Tern) or pkg-config (component `development`). docs/api.md says how. The Debian package of
# the binary has packaging/ as well (component `services`).
include(CMakePackageConfigHelpers)
set(TERN_PACKAGE_DIR ${CMAKE_INSTALL_LIBDIR}/cmake/Tern)

# It gets its name only here, because Ninja would take the target `tern` for any file of that name.
install(PROGRAMS $<TARGET_FILE:tern_packaged> TYPE BIN RENAME tern COMPONENT tern)
install(CODE "
    set(program \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_BINDIR}/tern\")
    if(CMAKE_INSTALL_DO_STRIP)
        execute_process(COMMAND ${CMAKE_STRIP} \"\${program}\" COMMAND_ERROR_IS_FATAL ANY)
    endif()
    set(share \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_DATADIR}\")
    execute_process(COMMAND \"$<TARGET_FILE:tern_packaged>\" manual \"\${share}\" COMMAND_ERROR_IS_FATAL ANY)
    file(GLOB pages \"\${share}/man/man1/tern*.1\")
    execute_process(COMMAND gzip -9nf \${pages} COMMAND_ERROR_IS_FATAL ANY)"
    COMPONENT tern)
install(FILES LICENSE DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/tern RENAME copyright COMPONENT tern)

# Only the compiler that made them can use objects for link-time optimisation: others get plain ones.
if(TERN_LTO AND NOT TERN_LTO_AND_PLAIN)
    install(CODE "message(STATUS \"The libraries are not installed: build the package preset to get them\")"
        COMPONENT development)
    return()
endif()

set(libraries base platform memory wire logbuffer client archive_client cluster_client cluster_service
    driver archive cluster node platform_sim sim_core testing)
list(TRANSFORM libraries PREPEND tern_)
# Building either program builds everything that is installed.
add_dependencies(tern tern_packaged)
add_dependencies(tern_packaged tern_testing)
if(TERN_C_LIBRARY)
    add_dependencies(tern_packaged tern_shared)
    tern_install_c_library()
endif()
install(TARGETS ${libraries} EXPORT Tern ARCHIVE COMPONENT development)
if(TERN_LTO)
    install(CODE "
        file(GLOB libraries \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_LIBDIR}/libtern_*.a\")
        execute_process(COMMAND ${CMAKE_STRIP} --strip-debug -R .gnu.lto_* -R .gnu.debuglto_*
            -N __gnu_lto_slim -N __gnu_lto_v1 \${libraries} COMMAND_ERROR_IS_FATAL ANY)"
        COMPONENT development)
endif()
install(EXPORT Tern NAMESPACE Tern:: FILE TernTargets.cmake DESTINATION ${TERN_PACKAGE_DIR}
    COMPONENT development)
write_basic_package_version_file(${PROJECT_BINARY_DIR}/package/TernConfigVersion.cmake
    COMPATIBILITY SameMajorVersion)
install(FILES cmake/TernConfig.cmake ${PROJECT_BINARY_DIR}/package/TernConfigVersion.cmake
    DESTINATION ${TERN_PACKAGE_DIR} COMPONENT development)

# Each of these includes only headers that are in the list, and compiles by itself (tests/install).
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS cmake/public_headers.txt)
file(STRINGS cmake/public_headers.txt headers)
foreach(header ${headers})
    get_filename_component(directory ${header} DIRECTORY)
    install(FILES tern/${header} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/tern/${directory}
        COMPONENT development)
endforeach()

set(package_config_dir ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
file(RELATIVE_PATH to_prefix /${package_config_dir} /)

# tern_pkg_config(NAME DESCRIPTION text LIBRARIES libs... REQUIRES packages... [FLAGS flags]): tern-NAME.pc.
# A library stands before those that it uses. FLAGS links a dependency that has no pkg-config file.
function(tern_pkg_config name)
    cmake_parse_arguments(PACKAGE "" "DESCRIPTION" "LIBRARIES;REQUIRES;FLAGS" ${ARGN})
    list(TRANSFORM PACKAGE_LIBRARIES PREPEND -ltern_)
    list(APPEND PACKAGE_LIBRARIES ${PACKAGE_FLAGS})
    list(JOIN PACKAGE_LIBRARIES " " libraries)
    list(JOIN PACKAGE_REQUIRES " " requires)
    set(file ${PROJECT_BINARY_DIR}/package/tern-${name}.pc)
    file(CONFIGURE OUTPUT ${file} CONTENT
"prefix=\${pcfiledir}/@to_prefix@
libdir=\${prefix}/@CMAKE_INSTALL_LIBDIR@
includedir=\${prefix}/@CMAKE_INSTALL_INCLUDEDIR@

Name: tern-@name@
Description: @PACKAGE_DESCRIPTION@
Version: @PROJECT_VERSION@
Requires: @requires@
Libs: -L\${libdir} @libraries@ -pthread
Cflags: -I\${includedir}
" @ONLY)
    install(FILES ${file} DESTINATION ${package_config_dir} COMPONENT development)
endfunction()

tern_pkg_config(client
    DESCRIPTION "Aeron client"
    LIBRARIES client logbuffer wire memory platform base
    REQUIRES fmt)
tern_pkg_config(archive-client
    DESCRIPTION "Client of an Aeron archive"
    LIBRARIES archive_client
    REQUIRES tern-client)
tern_pkg_config(cluster-client
    DESCRIPTION "Client of an Aeron cluster"
    LIBRARIES cluster_client
    REQUIRES tern-client)
tern_pkg_config(cluster-service
    DESCRIPTION "Clustered services for an Aeron cluster, and their container"
    LIBRARIES cluster_service
    REQUIRES tern-cluster-client tern-archive-client)
tern_pkg_config(node
    DESCRIPTION "Aeron media driver, archive and cluster node, embedded"
    LIBRARIES node cluster archive driver
    REQUIRES tern-cluster-service zlib libisal openssl)
tern_pkg_config(testing
    DESCRIPTION "Test kit for clustered services, with a simulated cluster"
    LIBRARIES testing sim_core platform_sim
    FLAGS -lboost_context
    REQUIRES tern-node)

# tern_service(NAME DESCRIPTION text COMMAND command... [AFTER unit]): a unit of systemd, in the package.
# Once enabled, it stops and starts with the unit AFTER.
function(tern_service name)
    cmake_parse_arguments(UNIT "" "DESCRIPTION;AFTER" "COMMAND" ${ARGN})
    set(UNIT_RESTART Restart=on-failure)
    if(UNIT_AFTER)
        # A service exits with 0 when its node restarts inside the same process to repair itself.
        set(UNIT_RESTART Restart=always)
    endif()
    list(GET UNIT_COMMAND 0 UNIT_PAGE)
    list(JOIN UNIT_COMMAND " " UNIT_COMMAND)
    set(file ${PROJECT_BINARY_DIR}/package/${name}.service)
    configure_file(packaging/tern.service.in ${file} @ONLY)
    install(FILES ${file} DESTINATION /usr/lib/systemd/system COMPONENT services EXCLUDE_FROM_ALL)
endfunction()

tern_service(tern-driver
    DESCRIPTION "Tern media driver"
    COMMAND driver /etc/tern/driver.properties)
tern_service(tern-archive
    DESCRIPTION "Tern media driver and archive"
    COMMAND archive /etc/tern/archive.properties)
tern_service(tern-node
    DESCRIPTION "Tern cluster member"
    COMMAND node /etc/tern/node.properties)
tern_service(tern-service@
    DESCRIPTION "Tern clustered service %i"
    COMMAND service %i /etc/tern/node.properties
    AFTER tern-node.service)
tern_service(tern-backup
    DESCRIPTION "Tern cluster backup"
    COMMAND backup --data /var/lib/tern/backup /etc/tern/backup.properties)
tern_service(tern-relay
    DESCRIPTION "Tern event relay"
    COMMAND relay --data /var/lib/tern/relay /etc/tern/relay.properties)
install(FILES packaging/xdp.conf packaging/node.properties DESTINATION /usr/share/tern
    COMPONENT services EXCLUDE_FROM_ALL)
install(FILES packaging/archive.properties packaging/backup.properties packaging/driver.properties
    packaging/relay.properties DESTINATION /etc/tern COMPONENT services EXCLUDE_FROM_ALL)

# ./dev package: Debian packages of the binary with its services, and of what others link with.
set(notices ${PROJECT_BINARY_DIR}/THIRD-PARTY-LICENSES.txt)  # ./dev release writes it
install(FILES ${notices} DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/tern COMPONENT tern OPTIONAL)
install(FILES ${notices} DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/libtern1 COMPONENT library OPTIONAL)
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_COMPONENTS_ALL tern services development)
if(TERN_C_LIBRARY)
    list(APPEND CPACK_COMPONENTS_ALL library library_development)
endif()
set(CPACK_COMPONENT_DEVELOPMENT_GROUP headers)
set(CPACK_COMPONENT_LIBRARY_DEVELOPMENT_GROUP headers)
set(CPACK_COMPONENT_TERN_GROUP program)
set(CPACK_COMPONENT_SERVICES_GROUP program)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_STRIP_FILES ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_MAINTAINER "The authors of Tern")
set(CPACK_DEBIAN_PACKAGE_SECTION net)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_DEBIAN_PROGRAM_PACKAGE_NAME tern)
set(CPACK_DEBIAN_PROGRAM_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PROGRAM_PACKAGE_DEPENDS "adduser, libxdp1, libsqlite3-0, libcurl4")
set(CPACK_DEBIAN_PROGRAM_PACKAGE_SUGGESTS "bash-completion, libipsec-mb1 | libipsec-mb2")
set(scripts conffiles postinst prerm postrm)
list(TRANSFORM scripts PREPEND ${PROJECT_SOURCE_DIR}/packaging/)
set(CPACK_DEBIAN_PROGRAM_PACKAGE_CONTROL_EXTRA ${scripts})
set(CPACK_COMPONENT_GROUP_PROGRAM_DESCRIPTION
    "Aeron media driver, archive and cluster\nThe tern program with all of its commands, and systemd units for the servers.")
set(CPACK_DEBIAN_HEADERS_PACKAGE_NAME libtern-dev)
set(CPACK_DEBIAN_HEADERS_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_HEADERS_PACKAGE_DEPENDS "libfmt-dev, nlohmann-json3-dev")
if(TERN_C_LIBRARY)
    string(APPEND CPACK_DEBIAN_HEADERS_PACKAGE_DEPENDS ", libtern1 (= ${PROJECT_VERSION})")
endif()
set(CPACK_DEBIAN_HEADERS_PACKAGE_RECOMMENDS "pkg-config, libboost-context-dev, libisal-dev, libssl-dev, zlib1g-dev")
set(CPACK_COMPONENT_GROUP_HEADERS_DESCRIPTION
    "Aeron client, archive client, clustered services and nodes for C++ and C\nStatic libraries, headers, and files for CMake and pkg-config.")
set(CPACK_DEBIAN_LIBRARY_PACKAGE_NAME libtern1)
set(CPACK_DEBIAN_LIBRARY_PACKAGE_SECTION libs)
set(CPACK_DEBIAN_LIBRARY_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_LIBRARY_PACKAGE_CONTROL_EXTRA ${PROJECT_SOURCE_DIR}/packaging/libtern1/triggers)
set(CPACK_COMPONENT_LIBRARY_DESCRIPTION
    "Aeron cluster client, services and members for C and other languages\nThe shared library libtern.so.1.")
include(CPack)

# proto/: what both sides of a wire agree on. base and wire are pure; log, rpc and feed are shells.

set(base_shells base/clock.c base/clock_watch.c base/descriptors.c base/file.c base/help.c base/host_features.c
    base/log.c base/process.c base/program.c base/shell_word.c base/sibling.c base/small_file.c base/sockets.c
    base/time_zone.c base/log_priority.c)
fly_library(fly_base GLOB base/*.c EXCEPT ${base_shells})
fly_library(fly_log GLOB ${base_shells} LINK fly_base)

set_property(GLOBAL PROPERTY FLY_PROTO_ROOT ${CMAKE_CURRENT_SOURCE_DIR})
include(package/fly_proto.cmake)

# The node's own messages, and those of protobuf's descriptors.
file(GLOB protos RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS fly/v1/*.proto)
set(generated ${CMAKE_CURRENT_BINARY_DIR}/gen)
fly_proto_messages(messages ${generated} ROOT ${CMAKE_CURRENT_SOURCE_DIR}
    PROTOS ${protos} google/protobuf/descriptor.proto)
# What a node asks of its worker processes. These headers are not installed.
fly_proto_messages(worker_messages ${generated} ROOT ${CMAKE_CURRENT_SOURCE_DIR} PROTOS worker/order.proto)
add_library(fly_proto STATIC ${messages} ${worker_messages})
target_include_directories(fly_proto SYSTEM PUBLIC ${generated})
target_link_libraries(fly_proto PUBLIC PkgConfig::PROTOBUF_C PRIVATE fly_sanitize)

# The plug-in runs while we build: without sanitizers (TSan wants a process of its own making). As
# an archive with them it is what tests look at.
fly_proto_messages(plugin_messages ${CMAKE_CURRENT_BINARY_DIR}/gen ROOT ${CMAKE_CURRENT_SOURCE_DIR}
    PROTOS plugin/plugin.proto)
file(GLOB plugin_sources CONFIGURE_DEPENDS plugin/*.c)
set(plugin_beside base/bytes.c base/check.c base/status.c ${plugin_messages}
    ${generated}/fly/v1/options.pb-c.c ${generated}/google/protobuf/descriptor.pb-c.c)
add_executable(protoc-gen-flyrpc ${plugin_sources} ${plugin_beside})
add_dependencies(protoc-gen-flyrpc fly_proto)
target_include_directories(protoc-gen-flyrpc SYSTEM PRIVATE ${generated})
target_link_libraries(protoc-gen-flyrpc PRIVATE fly_options PkgConfig::PROTOBUF_C)
fly_library(fly_plugin GLOB plugin/*.c EXCEPT plugin/main.c LINK fly_proto fly_base)
target_sources(fly_plugin PRIVATE ${plugin_messages})

fly_library(fly_wire GLOB wire/*.c auth/*.c events/*.c model/*.c model/*/*.c
    LINK fly_base fly_proto PkgConfig::SODIUM PkgConfig::MSGPACK PkgConfig::JANSSON)
fly_library(fly_feed GLOB feed/*.c LINK fly_wire fly_log ${NNG_LIBRARY} Threads::Threads)
fly_library(fly_rpc GLOB rpc/*.c LINK fly_wire fly_log PkgConfig::SSL Threads::Threads)
fly_proto_services(services ${generated} ROOT ${CMAKE_CURRENT_SOURCE_DIR} PREFIX rpc PROTOS ${protos})
target_sources(fly_rpc PRIVATE ${services})
add_library(flylight::rpc ALIAS fly_rpc)
fly_library(fly_nng GLOB nng/*.c LINK fly_rpc ${NNG_LIBRARY})
fly_library(fly_exec GLOB exec/*.c)
fly_library(fly_door GLOB gateway/*.c LINK fly_rpc fly_feed)

# For programs of others: find_package(flylight) or pkg-config (proto/README.md).
if(PROJECT_IS_TOP_LEVEL)
    include(CMakePackageConfigHelpers)
    set(package ${CMAKE_INSTALL_LIBDIR}/cmake/flylight)
    set(archives fly_rpc fly_wire fly_proto fly_log fly_base) # in the order of linking
    install(TARGETS ${archives} ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR}/flylight COMPONENT dev)
    install(TARGETS protoc-gen-flyrpc RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT dev)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS package/headers.txt)
    file(STRINGS package/headers.txt headers REGEX "^[^#]")
    foreach(header ${headers})
        get_filename_component(directory ${header} DIRECTORY)
        install(FILES ${header} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/flylight/proto/${directory} COMPONENT dev)
    endforeach()
    install(DIRECTORY ${generated}/fly ${generated}/proto DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/flylight
        COMPONENT dev FILES_MATCHING PATTERN "*.h")
    install(DIRECTORY ${generated}/google DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/flylight
        COMPONENT dev FILES_MATCHING PATTERN "*.h")
    install(DIRECTORY fly DESTINATION ${CMAKE_INSTALL_DATADIR}/flylight/proto COMPONENT dev
        FILES_MATCHING PATTERN "*.proto")
    configure_package_config_file(package/flylight-config.cmake.in flylight-config.cmake
        INSTALL_DESTINATION ${package} PATH_VARS CMAKE_INSTALL_INCLUDEDIR CMAKE_INSTALL_LIBDIR
        CMAKE_INSTALL_BINDIR CMAKE_INSTALL_DATADIR)
    write_basic_package_version_file(flylight-config-version.cmake COMPATIBILITY SameMajorVersion)
    list(TRANSFORM archives PREPEND -l OUTPUT_VARIABLE flags)
    list(JOIN flags " " flags)
    file(RELATIVE_PATH up /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
    configure_file(package/flylight.pc.in flylight.pc @ONLY)
    install(FILES ${CMAKE_CURRENT_BINARY_DIR}/flylight-config.cmake
        ${CMAKE_CURRENT_BINARY_DIR}/flylight-config-version.cmake package/fly_proto.cmake
        DESTINATION ${package} COMPONENT dev)
    install(FILES ${CMAKE_CURRENT_BINARY_DIR}/flylight.pc
        DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT dev)
endif()

# The plug-in: what it makes of awkward names is compiled and linked into tests, beside what protoc
# itself says of the same files.

set(protos names.proto dotted/other-file.proto bare.proto)
fly_proto_library(plugin_names PROTOS ${protos} google/protobuf/empty.proto)
foreach(stem names bare)
    set(descriptor ${CMAKE_CURRENT_BINARY_DIR}/${stem}.descriptor)
    add_custom_command(
        OUTPUT ${descriptor}
        COMMAND ${PROTOC} --proto_path=${CMAKE_CURRENT_SOURCE_DIR}
            --proto_path=${PROJECT_SOURCE_DIR}/proto --proto_path=${PROTOBUF_INCLUDE}
            --include_imports --descriptor_set_out=${descriptor} ${stem}.proto
        DEPENDS ${protos}
        VERBATIM)
    list(APPEND descriptors ${descriptor})
endforeach()
add_custom_target(plugin_descriptors DEPENDS ${descriptors})
add_dependencies(test_plugin plugin_descriptors)
target_link_libraries(test_plugin PRIVATE plugin_names fly_plugin)
target_link_libraries(test_plugin_calls PRIVATE plugin_names)
target_compile_definitions(test_plugin PRIVATE FLY_DESCRIPTORS="${CMAKE_CURRENT_BINARY_DIR}")

# The plug-in as built with this preset's sanitizers, against .proto files with mistakes.
add_executable(protoc-gen-flyrpc-checked ${PROJECT_SOURCE_DIR}/proto/plugin/main.c)
target_link_libraries(protoc-gen-flyrpc-checked PRIVATE fly_plugin fly_options fly_sanitize)
fly_test(NAME unit.plugin_mistakes COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/mistakes
    $<TARGET_FILE:protoc-gen-flyrpc-checked> ${PROJECT_SOURCE_DIR}/proto)
set_tests_properties(unit.plugin_mistakes PROPERTIES LABELS unit TIMEOUT 120)

# The programs of tests/bench/rpc/run but gRPC's, which run builds by itself (grpc/CMakeLists.txt).

set(generated ${CMAKE_CURRENT_BINARY_DIR}/gen)
file(MAKE_DIRECTORY ${generated})
add_custom_command(
    OUTPUT ${generated}/bench.pb-c.c ${generated}/bench.pb-c.h
    COMMAND ${PROTOC_C} --proto_path=${CMAKE_CURRENT_SOURCE_DIR} --c_out=${generated} bench.proto
    WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
    DEPENDS bench.proto
    VERBATIM)
add_library(bench_rpc_proto STATIC ${generated}/bench.pb-c.c)
target_include_directories(bench_rpc_proto SYSTEM PUBLIC ${generated})
target_link_libraries(bench_rpc_proto PUBLIC PkgConfig::PROTOBUF_C PRIVATE fly_sanitize)

function(bench_rpc_program name)
    add_executable(bench_rpc_${name} ${name}.c ${ARGN})
    target_link_libraries(bench_rpc_${name} PRIVATE bench_rpc_proto fly_cluster fly_options fly_sanitize
        PkgConfig::SSL)
endfunction()
bench_rpc_program(raw_server raw_tls.c)
bench_rpc_program(raw_client load.c load_main.c raw_tls.c)
bench_rpc_program(ours_server)
bench_rpc_program(ours_client load.c load_main.c)
bench_rpc_program(idle_client)
add_custom_target(bench_rpc DEPENDS bench_rpc_raw_server bench_rpc_raw_client bench_rpc_ours_server
    bench_rpc_ours_client bench_rpc_idle_client)

# Rows 10 and 11: random calls to servers that are killed and stopped; ten times too many calls.
fly_proto_library(storm_proto PROTOS storm.proto)
add_executable(bench_rpc_storm storm.c storm_server.c storm_client.c storm_calls.c)
add_executable(bench_rpc_overload overload.c)
foreach(program storm overload)
    target_link_libraries(bench_rpc_${program} PRIVATE storm_proto fly_cluster fly_options fly_sanitize)
    add_dependencies(bench_rpc bench_rpc_${program})
endforeach()
target_compile_definitions(bench_rpc_storm PRIVATE FLY_VECTORS="${CMAKE_SOURCE_DIR}/tests/vectors")
fly_test(NAME unit.rpc_storm COMMAND bench_rpc_storm --calls 20000)
set_tests_properties(unit.rpc_storm PROPERTIES LABELS "unit;slow" TIMEOUT 240
    ENVIRONMENT "TSAN_OPTIONS=suppressions=${CMAKE_SOURCE_DIR}/tests/tsan.supp")

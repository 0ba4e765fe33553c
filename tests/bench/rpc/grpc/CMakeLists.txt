# gRPC C++ beside ours: its own project, which only tests/bench/rpc/run builds (the product is C and
# needs no C++ compiler). Debian's libgrpc++-dev and protobuf-compiler-grpc.
cmake_minimum_required(VERSION 4.4)
project(flylight_bench_grpc LANGUAGES C CXX)

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_C_STANDARD 23)
set(CMAKE_C_FLAGS_RELEASE "-O2 -DNDEBUG")
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG")
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
get_filename_component(root ${CMAKE_CURRENT_SOURCE_DIR}/../../../.. ABSOLUTE)
get_filename_component(bench ${CMAKE_CURRENT_SOURCE_DIR}/.. ABSOLUTE)

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
pkg_check_modules(GRPC REQUIRED IMPORTED_TARGET grpc++)
pkg_check_modules(PROTOBUF REQUIRED IMPORTED_TARGET protobuf)
find_program(PROTOC protoc REQUIRED)
find_program(PLUGIN grpc_cpp_plugin REQUIRED)

set(generated ${CMAKE_BINARY_DIR}/gen)
file(MAKE_DIRECTORY ${generated})
add_custom_command(
    OUTPUT ${generated}/bench.pb.cc ${generated}/bench.pb.h ${generated}/bench.grpc.pb.cc
        ${generated}/bench.grpc.pb.h
    COMMAND ${PROTOC} --proto_path=${bench} --cpp_out=${generated} --grpc_out=${generated}
        --plugin=protoc-gen-grpc=${PLUGIN} bench.proto
    DEPENDS ${bench}/bench.proto
    VERBATIM)
add_library(bench_proto STATIC ${generated}/bench.pb.cc ${generated}/bench.grpc.pb.cc)
target_include_directories(bench_proto SYSTEM PUBLIC ${generated})
target_link_libraries(bench_proto PUBLIC PkgConfig::GRPC PkgConfig::PROTOBUF Threads::Threads)

foreach(program server client)
    file(GLOB sources CONFIGURE_DEPENDS ${program}*.cc)
    add_executable(bench_rpc_grpc_${program} ${sources})
    target_include_directories(bench_rpc_grpc_${program} PRIVATE ${root})
    target_compile_definitions(bench_rpc_grpc_${program} PRIVATE _GNU_SOURCE)
    target_compile_options(bench_rpc_grpc_${program} PRIVATE -Wall -Wextra)
    target_link_libraries(bench_rpc_grpc_${program} PRIVATE bench_proto)
endforeach()
target_sources(bench_rpc_grpc_client PRIVATE ${bench}/load.c ${bench}/load_main.c)

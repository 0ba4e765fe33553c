# The gRPC listener, and the parts of gRPC's standard services that it implements.
get_filename_component(root .. ABSOLUTE)
set(generated ${CMAKE_CURRENT_BINARY_DIR}/gen)
fly_proto_messages(messages ${generated} ROOT ${root} PROTOS grpc/standard.proto grpc/health/v1/health.proto)
fly_proto_services(services ${generated} ROOT ${root} PREFIX grpc PROTOS grpc/health/v1/health.proto)
add_library(fly_grpc_proto STATIC ${messages} ${services})
target_include_directories(fly_grpc_proto SYSTEM PUBLIC ${generated})
target_link_libraries(fly_grpc_proto PUBLIC fly_rpc PRIVATE fly_sanitize)
fly_library(fly_grpc GLOB *.c LINK fly_grpc_proto fly_door PkgConfig::NGHTTP2)

# fly_proto.cmake - makes C of .proto files: in this build, in a build that includes it (FetchContent), and
# behind find_package(flylight). Needs the targets flylight::rpc and protoc-gen-flyrpc, and the global
# property FLY_PROTO_ROOT: the folder that holds fly/v1/options.proto.

find_program(PROTOC_C protoc-c REQUIRED)
find_program(PROTOC protoc REQUIRED)
# descriptor.proto (libprotobuf-dev): what the method rules of options.proto extend, what reflection serves
find_path(PROTOBUF_INCLUDE google/protobuf/descriptor.proto REQUIRED)

# _fly_proto_generate(FOLDER MADE <files> DEPENDS <inputs> COMMAND <words>): the command writes to FOLDER/.new, and a
# file in FOLDER is replaced only if its content has changed. One changed .proto file thus compiles only its users.
function(_fly_proto_generate folder)
    cmake_parse_arguments(ARG "" "" "MADE;DEPENDS;COMMAND" ${ARGN})
    # Only Ninja remembers that a command has run although it left its outputs alone. Make would repeat it forever.
    set(copy copy)
    if(CMAKE_GENERATOR MATCHES Ninja)
        set(copy copy_if_different)
    endif()
    set(copies)
    string(LENGTH ${folder} length)
    foreach(file ${ARG_MADE})
        string(SUBSTRING ${file} ${length} -1 name)
        list(APPEND copies COMMAND ${CMAKE_COMMAND} -E ${copy} ${folder}/.new${name} ${file})
    endforeach()
    file(MAKE_DIRECTORY ${folder}/.new)
    add_custom_command(OUTPUT ${ARG_MADE} COMMAND ${ARG_COMMAND} ${copies} DEPENDS ${ARG_DEPENDS} VERBATIM)
endfunction()

# fly_proto_messages(OUT FOLDER ROOT <folder> PROTOS <names>): the names of what protoc-c makes in FOLDER
function(fly_proto_messages out folder)
    cmake_parse_arguments(ARG "" "ROOT" "PROTOS" ${ARGN})
    get_property(ours GLOBAL PROPERTY FLY_PROTO_ROOT)
    set(made)
    set(read)
    foreach(proto ${ARG_PROTOS})
        string(REGEX REPLACE "\\.proto$" ".pb-c" stem ${proto})
        list(APPEND made ${folder}/${stem}.c ${folder}/${stem}.h)
        if(EXISTS ${ARG_ROOT}/${proto})
            list(APPEND read ${ARG_ROOT}/${proto})
        endif()
    endforeach()
    _fly_proto_generate(${folder} MADE ${made} DEPENDS ${read}
        COMMAND ${PROTOC_C} --proto_path=${ARG_ROOT} --proto_path=${ours} --proto_path=${PROTOBUF_INCLUDE}
            --c_out=${folder}/.new ${ARG_PROTOS})
    set(${out} ${made} PARENT_SCOPE)
endfunction()

# fly_proto_services(OUT FOLDER ROOT <folder> [PREFIX <name>] PROTOS <names>): the same of protoc-gen-flyrpc
function(fly_proto_services out folder)
    cmake_parse_arguments(ARG "" "ROOT;PREFIX" "PROTOS" ${ARGN})
    get_property(ours GLOBAL PROPERTY FLY_PROTO_ROOT)
    set(made)
    set(read)
    foreach(proto ${ARG_PROTOS})
        string(REGEX REPLACE "\\.proto$" ".rpc" stem ${proto})
        list(APPEND made ${folder}/${stem}.c ${folder}/${stem}.h)
        if(EXISTS ${ARG_ROOT}/${proto})
            list(APPEND read ${ARG_ROOT}/${proto})
        endif()
    endforeach()
    set(parameter)
    if(ARG_PREFIX)
        set(parameter --flyrpc_opt=prefix=${ARG_PREFIX})
    endif()
    set(plugin $<TARGET_FILE:protoc-gen-flyrpc>)
    if(FLY_NATIVE)
        set(plugin ${FLY_NATIVE}/protoc-gen-flyrpc)
    endif()
    _fly_proto_generate(${folder} MADE ${made} DEPENDS ${read} protoc-gen-flyrpc
        COMMAND ${PROTOC} --plugin=protoc-gen-flyrpc=${plugin} --proto_path=${ARG_ROOT} --proto_path=${ours}
            --proto_path=${PROTOBUF_INCLUDE} --flyrpc_out=${folder}/.new ${parameter} ${ARG_PROTOS})
    set(${out} ${made} PARENT_SCOPE)
endfunction()

# fly_proto_library(NAME PROTOS <files> [PREFIX <name>] [LINK <libs>]): one archive of the messages and
# services of .proto files, named as they import each other from the current folder. Include
# "greeter.rpc.h" and link NAME: a server or a client of your own (proto/README.md).
function(fly_proto_library name)
    cmake_parse_arguments(ARG "" "PREFIX" "PROTOS;LINK" ${ARGN})
    set(folder ${CMAKE_CURRENT_BINARY_DIR}/${name}.gen)
    fly_proto_messages(messages ${folder} ROOT ${CMAKE_CURRENT_SOURCE_DIR} PROTOS ${ARG_PROTOS})
    fly_proto_services(services ${folder} ROOT ${CMAKE_CURRENT_SOURCE_DIR} PROTOS ${ARG_PROTOS}
        PREFIX ${ARG_PREFIX})
    add_library(${name} STATIC ${messages} ${services})
    target_include_directories(${name} SYSTEM PUBLIC ${folder})
    target_link_libraries(${name} PUBLIC flylight::rpc ${ARG_LINK})
    if(TARGET fly_sanitize)
        target_link_libraries(${name} PRIVATE fly_sanitize)
    endif()
endfunction()

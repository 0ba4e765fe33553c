cmake_minimum_required(VERSION 4.4)
project(flylight VERSION 0.21.0 LANGUAGES C)

# The whole build: a pure archive and a shell archive per room (DESIGN 12), two programs, the tests.
# A folder's sources are globbed: a file that is there is built. `tests/lint` proves the arrows.

set(FLY_SANITIZE "" CACHE STRING "address+undefined, thread, or empty")
option(FLY_FUZZ "build the fuzz targets with libFuzzer (clang)" OFF)
option(FLY_WERROR "warnings are errors" OFF)
option(FLY_QUICK_BUILD "optimize only the code whose speed matters (deploy/build_time.cmake)" OFF)
option(FLY_CLIENT_ONLY "build only flyrpc, which needs fewer libraries" OFF)
option(FLY_PORTABLE "depend on no library whose name differs between distributions (deploy/package)" OFF)
set(FLY_NATIVE "" CACHE PATH "for a cross build: the programs of a native one, to be run meanwhile")

# Clang builds the fuzzers, and packages for another architecture.
set(oldest_GNU 16)
set(oldest_Clang 22)
if(NOT CMAKE_C_COMPILER_VERSION VERSION_GREATER_EQUAL oldest_${CMAKE_C_COMPILER_ID})
    message(FATAL_ERROR "Flylight needs GCC ${oldest_GNU} or later, but ${CMAKE_C_COMPILER} is "
        "${CMAKE_C_COMPILER_ID} ${CMAKE_C_COMPILER_VERSION}. Delete ${CMAKE_BINARY_DIR}, and set CC or PATH.")
endif()

set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
# Only in this mode does Debian's ccache notice a change to a file behind #embed.
file(REAL_PATH ${CMAKE_C_COMPILER} compiler)
if(CMAKE_C_COMPILER_LAUNCHER OR compiler MATCHES "/ccache$")
    list(PREPEND CMAKE_C_COMPILER_LAUNCHER env CCACHE_DEPEND=1)
endif()
# Otherwise {0} clears only a union's first member, and protobuf-c initializes each oneof that way.
add_compile_options($<$<C_COMPILER_ID:GNU>:-fzero-init-padding-bits=unions>)
# Debian's GCC does this by itself. An unused library would slow each start, and become a dependency of the package.
if(NOT FLY_SANITIZE)
    add_link_options(LINKER:--as-needed,--build-id,--enable-new-dtags)
endif()
# what is installed does not know where it was built
add_compile_options(-ffile-prefix-map=${PROJECT_SOURCE_DIR}/=)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
set(CMAKE_ARCHIVE_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)

include(GNUInstallDirs)
find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
pkg_check_modules(PROTOBUF_C REQUIRED IMPORTED_TARGET GLOBAL libprotobuf-c)
pkg_check_modules(SODIUM REQUIRED IMPORTED_TARGET GLOBAL libsodium)
pkg_search_module(MSGPACK REQUIRED IMPORTED_TARGET GLOBAL msgpack-c msgpack)
# Debian 13's names the relative folder "include", which CMake refuses
list(FILTER MSGPACK_INCLUDE_DIRS INCLUDE REGEX ^/)
set_target_properties(PkgConfig::MSGPACK PROPERTIES INTERFACE_INCLUDE_DIRECTORIES "${MSGPACK_INCLUDE_DIRS}")
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET GLOBAL jansson)
pkg_check_modules(SSL REQUIRED IMPORTED_TARGET GLOBAL libssl libcrypto)
find_library(NNG_LIBRARY nng REQUIRED)

add_library(fly_options INTERFACE)
target_include_directories(fly_options INTERFACE ${PROJECT_SOURCE_DIR})
target_compile_definitions(fly_options INTERFACE _GNU_SOURCE FLY_VERSION="${PROJECT_VERSION}")
target_compile_options(fly_options INTERFACE -Wall -Wextra -Wpedantic -Wshadow -Wconversion
    -Wswitch-enum -Wmissing-prototypes -Wvla $<$<C_COMPILER_ID:GNU>:-Wno-format-truncation>
    -fno-omit-frame-pointer -fno-common -pipe
    $<$<BOOL:${FLY_WERROR}>:-Werror>)

add_library(fly_sanitize INTERFACE)
if(FLY_SANITIZE STREQUAL "address+undefined")
    set(sanitizers -fsanitize=address,undefined -fno-sanitize-recover=all)
elseif(FLY_SANITIZE STREQUAL "thread")
    set(sanitizers -fsanitize=thread)
endif()
if(FLY_FUZZ)
    list(APPEND sanitizers -fsanitize=fuzzer-no-link)
endif()
target_compile_options(fly_sanitize INTERFACE ${sanitizers})
target_link_options(fly_sanitize INTERFACE ${sanitizers})
if(FLY_SANITIZE AND NOT FLY_FUZZ)
    target_link_options(fly_sanitize INTERFACE -fuse-ld=gold) # in a third of the time
endif()

# fly_library(NAME GLOB <patterns> [EXCEPT <regexes>] LINK <libs>): one archive of what the patterns find
function(fly_library name)
    cmake_parse_arguments(ARG "" "" "GLOB;EXCEPT;LINK" ${ARGN})
    file(GLOB sources CONFIGURE_DEPENDS ${ARG_GLOB})
    foreach(pattern ${ARG_EXCEPT})
        list(FILTER sources EXCLUDE REGEX ${pattern})
    endforeach()
    if(NOT sources)
        add_library(${name} INTERFACE)
        target_link_libraries(${name} INTERFACE ${ARG_LINK})
        return()
    endif()
    add_library(${name} STATIC ${sources})
    target_link_libraries(${name} PUBLIC ${ARG_LINK} PRIVATE fly_options fly_sanitize)
    target_include_directories(${name} PUBLIC ${PROJECT_SOURCE_DIR})
endfunction()

add_subdirectory(proto)
# Inside another project (proto/README.md) that is all: fly_rpc, fly_proto_library.
if(NOT PROJECT_IS_TOP_LEVEL)
    return()
endif()

pkg_check_modules(ARCHIVE REQUIRED IMPORTED_TARGET libarchive)
pkg_check_modules(NCURSES REQUIRED IMPORTED_TARGET ncursesw)
pkg_check_modules(UTF8PROC REQUIRED IMPORTED_TARGET libutf8proc)
pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)
add_subdirectory(client)
if(FLY_CLIENT_ONLY)
    return()
endif()

pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv)
pkg_check_modules(RAFT REQUIRED IMPORTED_TARGET raft)
pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET libnghttp2)
pkg_check_modules(CMOCKA REQUIRED IMPORTED_TARGET cmocka)
pkg_check_modules(LWS REQUIRED IMPORTED_TARGET libwebsockets)
pkg_check_modules(ZLIB REQUIRED IMPORTED_TARGET zlib)
find_library(CSV_LIBRARY csv REQUIRED)
enable_testing()
add_subdirectory(proto/grpc)
add_subdirectory(gossip)
add_subdirectory(dash)
add_subdirectory(node)
include(deploy/build_time.cmake)
add_subdirectory(tests)
if(FLY_PORTABLE)
    include(deploy/portable.cmake)
endif()

# man pages and shell completion are what the built programs say of themselves
set(programs ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
if(FLY_NATIVE)
    set(programs ${FLY_NATIVE})
endif()
install(CODE "execute_process(COMMAND ${PROJECT_SOURCE_DIR}/deploy/manual ${programs}
    ${PROJECT_BINARY_DIR}/manual ${PROJECT_VERSION} COMMAND_ERROR_IS_FATAL ANY)" COMPONENT programs)
install(DIRECTORY ${PROJECT_BINARY_DIR}/manual/ DESTINATION ${CMAKE_INSTALL_DATADIR} COMPONENT programs)

# client/: libflyrpc (connect, call, mint, watch), the subcommands in rooms of their own, the program.

fly_library(fly_client GLOB lib/*.c lib/*/*.c LINK fly_rpc fly_nng fly_feed PkgConfig::JANSSON PkgConfig::UTF8PROC m)
# These read projects. A node links fly_client, and needs none of them.
fly_library(fly_project GLOB source/compose/*.c source/detect/*.c source/toml/*.c LINK fly_client PkgConfig::YAML)
fly_library(fly_commands GLOB */*.c */*/*.c EXCEPT /client/lib/ /client/examples/
    "/client/source/(compose|detect|toml)/"
    LINK fly_project fly_exec PkgConfig::ARCHIVE PkgConfig::JANSSON PkgConfig::NCURSES PkgConfig::SSL m)
add_executable(flyrpc flyrpc.c)
if(NOT FLY_SANITIZE) # a sanitizer calls sysconf before instrumented code may run
    target_sources(flyrpc PRIVATE flyrpc_cores.c)
endif()
target_link_libraries(flyrpc PRIVATE fly_commands fly_options fly_sanitize)
# See delay_load/delay_load.h. deploy/debian/control must name those that no other program links.
if(CMAKE_SYSTEM_PROCESSOR MATCHES "^(x86_64|aarch64)$")
    find_library(NCURSES_SHARED libncursesw.so.6 REQUIRED) # libncursesw.so is a linker script
    find_library(TINFO_SHARED libtinfo.so.6 REQUIRED)
    set(delayed ${SSL_LINK_LIBRARIES} ${ARCHIVE_LINK_LIBRARIES} ${YAML_LINK_LIBRARIES} ${NNG_LIBRARY}
        ${NCURSES_SHARED} ${TINFO_SHARED})
    set(write_stubs ${CMAKE_CURRENT_SOURCE_DIR}/delay_load/write_stubs)
    add_custom_command(OUTPUT stubs.c DEPENDS ${write_stubs} ${delayed}
        COMMAND ${write_stubs} stubs.c ${CMAKE_READELF} ${delayed})
    target_sources(flyrpc PRIVATE stubs.c)
    target_link_options(flyrpc PRIVATE LINKER:--as-needed,--gc-sections,--export-dynamic-symbol=sysconf)
endif()
install(TARGETS flyrpc RUNTIME COMPONENT programs)

# link_statically(TARGET LIBRARY...): links these libraries and all that they use, each as an archive
function(link_statically target)
    set(pending ${ARGN})
    set(seen "")
    set(archives "")
    while(pending)
        list(POP_FRONT pending library)
        if(library IN_LIST seen OR library MATCHES "^(\\$<|::@)")
            continue()
        endif()
        list(APPEND seen ${library})
        if(NOT TARGET ${library})
            string(REGEX REPLACE "\\.so$" ".a" library ${library})
            list(APPEND archives ${library})
            continue()
        endif()
        get_target_property(type ${library} TYPE)
        if(type STREQUAL "STATIC_LIBRARY")
            list(APPEND archives $<TARGET_FILE:${library}>)
            add_dependencies(${target} ${library})
        endif()
        get_property(used TARGET ${library} PROPERTY INTERFACE_LINK_LIBRARIES)
        list(APPEND pending ${used})
    endwhile()
    target_link_libraries(${target} PRIVATE -Wl,--start-group ${archives} -Wl,--end-group)
    target_link_options(${target} PRIVATE -static-pie)
endfunction()

# The same program for any Linux system. The libraries after libarchive are those that it and nng use.
add_executable(flyrpc-static EXCLUDE_FROM_ALL flyrpc.c flyrpc_cores.c flyrpc_static.c)
target_include_directories(flyrpc-static SYSTEM PRIVATE $<TARGET_PROPERTY:fly_commands,INCLUDE_DIRECTORIES>)
target_link_libraries(flyrpc-static PRIVATE fly_options)
link_statically(flyrpc-static fly_commands lzma zstd z mbedtls mbedx509 mbedcrypto)
target_link_options(flyrpc-static PRIVATE LINKER:--wrap=dlopen,--wrap=__libc_dlopen_mode
    LINKER:-Map=${CMAKE_BINARY_DIR}/flyrpc-static.map)

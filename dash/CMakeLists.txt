# dash/: the dashboard role. core is pure; the rest is the server toward browsers and curl.

option(FLY_UI "the dashboard's pages stand in the program" ON)
set(FLY_UI_DIR ${CMAKE_CURRENT_SOURCE_DIR}/web/dist CACHE PATH "built pages: manifest.txt and *.gz")

fly_library(fly_dash_core GLOB core/*.c LINK fly_wire PkgConfig::MSGPACK)
fly_library(fly_dash GLOB *.c api/*.c api/sharing/*.c http/*.c live/*.c LINK fly_dash_core fly_client fly_rpc PkgConfig::UV
    PkgConfig::JANSSON PkgConfig::LWS PkgConfig::ZLIB PkgConfig::SODIUM PkgConfig::SSL PkgConfig::MSGPACK m)
# The app platform's routes. The node plugs them in.
fly_library(fly_dash_platform GLOB platform/*.c platform/*/*.c LINK fly_dash)

# The pages are built by dash/web (npm) and committed: this needs no Node.
set(dist "")
set(dist_files "")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${FLY_UI_DIR}/manifest.txt)
if(FLY_UI AND EXISTS ${FLY_UI_DIR}/manifest.txt)
    set(dist ${FLY_UI_DIR})
    file(GLOB_RECURSE dist_files CONFIGURE_DEPENDS ${FLY_UI_DIR}/*)
endif()
set(pages ${CMAKE_CURRENT_BINARY_DIR}/assets_data.c)
add_custom_command(
    OUTPUT ${pages}
    COMMAND ${CMAKE_COMMAND} -DDIST=${dist} -DOUT=${pages} -P ${CMAKE_CURRENT_SOURCE_DIR}/assets.cmake
    DEPENDS ${dist_files} ${CMAKE_CURRENT_SOURCE_DIR}/assets.cmake
    VERBATIM)
target_sources(fly_dash PRIVATE ${pages})

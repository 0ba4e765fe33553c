# client/: libflyrpc (connect, call, mint, watch), the subcommands in rooms of their own, the program.

fly_library(fly_client GLOB lib/*.c lib/*/*.c source/compose/*.c source/detect/*.c source/toml/*.c
    LINK fly_rpc fly_feed PkgConfig::JANSSON PkgConfig::UTF8PROC PkgConfig::YAML m)
fly_library(fly_commands GLOB */*.c */*/*.c EXCEPT /client/lib/ "/client/source/(compose|detect|toml)/"
    LINK fly_client PkgConfig::JANSSON PkgConfig::NCURSES PkgConfig::SSL m)
add_executable(flyrpc flyrpc.c)
target_link_libraries(flyrpc PRIVATE fly_commands fly_options fly_sanitize)
install(TARGETS flyrpc RUNTIME COMPONENT programs)

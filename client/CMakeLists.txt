# client/: libflyrpc (connect, call, mint, watch), the subcommands in rooms of their own, the program.

fly_library(fly_client GLOB lib/*.c lib/*/*.c app/*.c compose/*.c
    LINK fly_rpc fly_feed PkgConfig::JANSSON PkgConfig::UTF8PROC PkgConfig::YAML m)
fly_library(fly_commands GLOB apps/*.c backup/*.c cli/*.c spec/*.c command/*/*.c deploy/*.c deploy/*/*.c image/*.c redeploy/*.c
    context/*.c dockerfile/*.c remote/*.c rpc/*.c stack/*.c standby/*.c top/*.c trash/*.c watch/*.c work/*.c
    LINK fly_client PkgConfig::JANSSON PkgConfig::NCURSES PkgConfig::SSL m)
add_executable(flyrpc flyrpc.c)
target_link_libraries(flyrpc PRIVATE fly_commands fly_options fly_sanitize)
install(TARGETS flyrpc RUNTIME COMPONENT programs)

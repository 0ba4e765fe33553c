# Benches print JSON lines; `tests/bench/run` starts what they need. Not in ctest. A bench_NAME.c is a
# program of its own; the other files are shared by bench_dev.
file(GLOB benches CONFIGURE_DEPENDS bench_*.c)
foreach(source ${benches})
    get_filename_component(name ${source} NAME_WE)
    add_executable(${name} ${source})
    target_link_libraries(${name} PRIVATE fly_everything)
endforeach()
target_sources(bench_dev PRIVATE control.c figure.c)
target_sources(bench_lasting PRIVATE figure.c)
target_sources(bench_line_waits PRIVATE ../sim/line/farm.c)
target_link_libraries(bench_line_waits PRIVATE m)
target_sources(bench_lookups PRIVATE figure.c)

add_library(fly_turns MODULE turns.c)
target_link_libraries(fly_turns PRIVATE fly_options)
set_target_properties(fly_turns PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)

add_subdirectory(rpc)
add_subdirectory(dash)
add_subdirectory(feed)
add_subdirectory(top)
add_subdirectory(vm)
add_subdirectory(work)

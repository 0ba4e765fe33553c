# The programs of tests/bench/dash/run.

function(bench_dash_program name)
    add_executable(${name} ${name}.c ${ARGN})
    target_link_libraries(${name} PRIVATE fly_everything)
endfunction()
bench_dash_program(bench_picture)
bench_dash_program(fly_dash_feed cluster.c publisher.c)
target_compile_definitions(fly_dash_feed PRIVATE FLY_SOURCE="${CMAKE_SOURCE_DIR}")
bench_dash_program(fly_dash_browsers process.c socket.c)
fly_test(NAME e2e.dash_load
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}
    NEEDS bench_picture fly_dash_feed fly_dash_browsers)
set_tests_properties(e2e.dash_load PROPERTIES LABELS e2e TIMEOUT 120
    ENVIRONMENT "TSAN_OPTIONS=suppressions=${CMAKE_SOURCE_DIR}/tests/tsan.supp")

# The line of waiters: a few seeds, many, and faults that the checks must find.

add_executable(sim_line main.c farm.c lab.c)
target_link_libraries(sim_line PRIVATE fly_line fly_options fly_sanitize)

fly_test(NAME sim.line COMMAND sim_line 1 12)
set_tests_properties(sim.line PROPERTIES LABELS sim)
if(NOT FLY_SANITIZE)
    fly_test(NAME sim.line_sweep COMMAND sim_line 13 300)
    fly_test(NAME sim.line_mutants # the runner builds by itself
        COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/mutants/run ${CMAKE_CURRENT_BINARY_DIR}/mutants NEEDS sim_line)
    set_tests_properties(sim.line_mutants PROPERTIES ENVIRONMENT FLY_BUILD=${CMAKE_BINARY_DIR})
    set_tests_properties(sim.line_sweep sim.line_mutants PROPERTIES LABELS "sim;slow")
endif()

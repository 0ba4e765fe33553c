# Rows, bids, cordons and the cluster's file in one simulated cluster: a few seeds, many, and the mutants.

file(GLOB simrows_sources CONFIGURE_DEPENDS *.c)
add_executable(sim_rows ${simrows_sources})
target_link_libraries(sim_rows PRIVATE fly_rows fly_agreement fly_options fly_sanitize)

if(FLY_SANITIZE)
    fly_test(NAME sim.rows COMMAND sim_rows --seeds 10)
    set_tests_properties(sim.rows PROPERTIES LABELS sim)
else()
    fly_test(NAME sim.rows COMMAND sim_rows --seeds 30)
    set_tests_properties(sim.rows PROPERTIES LABELS sim)
    fly_test(NAME sim.rows_sweep COMMAND sim_rows --seed 31 --seeds 600)
    fly_test(NAME sim.rows_mutants # the runner builds by itself
        COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/mutants/run ${CMAKE_CURRENT_BINARY_DIR}/mutants NEEDS sim_rows)
    set_tests_properties(sim.rows_mutants PROPERTIES ENVIRONMENT FLY_BUILD=${CMAKE_BINARY_DIR})
    set_tests_properties(sim.rows_sweep sim.rows_mutants PROPERTIES LABELS "sim;slow")
endif()

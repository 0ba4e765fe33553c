# The app reconciler in a simulated cluster: a few seeds, many seeds, and the simulator's mutants.

file(GLOB simapps_sources CONFIGURE_DEPENDS *.c)
add_executable(sim_apps ${simapps_sources})
target_link_libraries(sim_apps PRIVATE fly_apps fly_options fly_sanitize)

if(FLY_SANITIZE) # a seed takes ten times as long
    fly_test(NAME sim.apps COMMAND sim_apps --seeds 40)
    set_tests_properties(sim.apps PROPERTIES LABELS sim)
else()
    fly_test(NAME sim.apps COMMAND sim_apps --seeds 400 --cover)
    set_tests_properties(sim.apps PROPERTIES LABELS sim)
    fly_test(NAME sim.apps_sweep COMMAND sim_apps --seed 401 --seeds 5000)
    fly_test(NAME sim.apps_mutants # the runner builds by itself
        COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/mutants/run ${CMAKE_CURRENT_BINARY_DIR}/mutants NEEDS sim_apps)
    set_tests_properties(sim.apps_mutants PROPERTIES ENVIRONMENT FLY_BUILD=${CMAKE_BINARY_DIR})
    set_tests_properties(sim.apps_sweep sim.apps_mutants PROPERTIES LABELS "sim;slow" COST 40)
endif()

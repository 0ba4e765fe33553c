# Standby volumes in a simulated cluster: a few seeds, and many.

file(GLOB simstandby_sources CONFIGURE_DEPENDS *.c)
add_executable(sim_standby ${simstandby_sources})
target_link_libraries(sim_standby PRIVATE fly_standby fly_options fly_sanitize)

fly_test(NAME sim.standby COMMAND sim_standby --seeds 300)
set_tests_properties(sim.standby PROPERTIES LABELS sim)
if(NOT FLY_SANITIZE)
    fly_test(NAME sim.standby_sweep COMMAND sim_standby --seed 301 --seeds 4000)
    set_tests_properties(sim.standby_sweep PROPERTIES LABELS "sim;slow")
endif()

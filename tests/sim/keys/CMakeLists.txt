# Key rotation and node revocation in a simulated cluster: a few seeds, and many.

add_executable(sim_trust main.c)
target_link_libraries(sim_trust PRIVATE fly_trust fly_options fly_sanitize)

fly_test(NAME sim.trust COMMAND sim_trust --seeds 100)
set_tests_properties(sim.trust PROPERTIES LABELS sim)
if(NOT FLY_SANITIZE)
    fly_test(NAME sim.trust_sweep COMMAND sim_trust --seed 101 --seeds 3000)
    set_tests_properties(sim.trust_sweep PROPERTIES LABELS "sim;slow")
endif()

# etcd's membership, leases and the app reconciler in one simulated cluster: a few seeds, many, and the mutants.

file(GLOB simfailover_sources CONFIGURE_DEPENDS *.c)
add_executable(sim_failover ${simfailover_sources} ../standby/disk.c ../standby/nodes.c ../standby/writes.c)
target_link_libraries(sim_failover PRIVATE fly_apps fly_council fly_reach fly_options fly_sanitize)

if(FLY_SANITIZE) # a seed takes ten times as long
    fly_test(NAME sim.failover COMMAND sim_failover --seeds 10)
    set_tests_properties(sim.failover PROPERTIES LABELS sim)
else()
    fly_test(NAME sim.failover COMMAND sim_failover --seeds 80)
    set_tests_properties(sim.failover PROPERTIES LABELS sim)
    fly_test(NAME sim.failover_sweep COMMAND sim_failover --seed 81 --seeds 520)
    fly_test(NAME sim.failover_sync COMMAND sim_failover --sync --seeds 350)
    fly_test(NAME sim.failover_stops COMMAND sim_failover --stops --seeds 400)
    fly_test(NAME sim.failover_mutants # the runner builds by itself
        COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/mutants/run ${CMAKE_CURRENT_BINARY_DIR}/mutants NEEDS sim_failover)
    set_tests_properties(sim.failover_mutants PROPERTIES ENVIRONMENT FLY_BUILD=${CMAKE_BINARY_DIR})
    set_tests_properties(sim.failover_sweep sim.failover_sync sim.failover_stops sim.failover_mutants
        PROPERTIES LABELS "sim;slow")
endif()

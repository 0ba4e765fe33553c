# Replicas of a slice's log over one store, over fixed seeds and those of today, and the simulator's mutants.

file(GLOB simreplica_sources CONFIGURE_DEPENDS *.c)
add_executable(sim_replica ${simreplica_sources})
target_link_libraries(sim_replica PRIVATE fly_replica fly_options fly_sanitize)

if(FLY_SANITIZE) # a seed takes ten times as long
    fly_test(NAME sim.replica COMMAND sim_replica --seeds 20)
else()
    fly_test(NAME sim.replica COMMAND sim_replica --seeds 200 --cover)
    fly_test(NAME sim.replica_today COMMAND bash -c
        "exec $<TARGET_FILE:sim_replica> --seed $(date -u +%Y%m%d)000 --seeds 200")
    fly_test(NAME sim.replica_mutants # the runner builds by itself
        COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/mutants/run ${CMAKE_CURRENT_BINARY_DIR}/mutants)
    set_tests_properties(sim.replica_today sim.replica_mutants PROPERTIES LABELS "sim;slow")
endif()
set_tests_properties(sim.replica PROPERTIES LABELS sim)

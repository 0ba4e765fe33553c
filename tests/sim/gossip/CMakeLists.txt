# Gossip machines on a simulated LAN: every scenario over fixed seeds, and over those of today.

file(GLOB simgossip_sources CONFIGURE_DEPENDS *.c)
add_executable(sim_gossip ${simgossip_sources})
target_link_libraries(sim_gossip PRIVATE fly_gossip fly_options fly_sanitize)
target_link_options(sim_gossip PRIVATE -Wl,--wrap=crypto_sign_final_verify
    -Wl,--wrap=crypto_scalarmult -Wl,--wrap=crypto_sign_ed25519_pk_to_curve25519)

if(FLY_SANITIZE) # a seed takes ten times as long
    fly_test(NAME sim.gossip COMMAND sim_gossip --seed 1 --seeds 1)
else()
    fly_test(NAME sim.gossip COMMAND sim_gossip --seed 1 --seeds 4)
    fly_test(NAME sim.gossip_sweep COMMAND sim_gossip --seed 5 --seeds 16)
    set_tests_properties(sim.gossip_sweep PROPERTIES LABELS "sim;slow" COST 40)
    fly_test(NAME sim.gossip_replay COMMAND sim_gossip --seed 500 --seeds 1 --twice)
    fly_test(NAME sim.gossip_today COMMAND bash -c
        "exec $<TARGET_FILE:sim_gossip> --seed $(date -u +%Y%m%d)00 --seeds 4")
    fly_test(NAME sim.gossip_mutants # the runner builds by itself
        COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/mutants/run ${CMAKE_CURRENT_BINARY_DIR}/mutants)
    set_tests_properties(sim.gossip_replay sim.gossip_today sim.gossip_mutants PROPERTIES LABELS "sim;slow")
endif()
set_tests_properties(sim.gossip PROPERTIES LABELS sim COST 10)

# The simulator over fixed seeds, over the seeds of today, twice for determinism, and its mutants.

# under a sanitizer a seed takes ten times as long
if(FLY_SANITIZE)
    set(seeds 40)
    set(few 4)
else()
    set(seeds 150)
    set(few 20)
endif()
fly_test(NAME sim.seeds COMMAND sim_run --seed 2000 --seeds ${seeds})
fly_test(NAME sim.replay COMMAND sim_run --seed 5000 --seeds ${few} --twice)
fly_test(NAME sim.long COMMAND sim_run --seed 9000 --seeds ${few} --steps 30000)
fly_test(NAME sim.loss COMMAND sim_run --loss --seeds ${few}0 --cover)
fly_test(NAME sim.cleaning COMMAND sim_run --cleaning --seeds ${few}0 --cover)
fly_test(NAME sim.booking COMMAND sim_run --booking --seeds ${few}0 --cover)
fly_test(NAME sim.handover COMMAND sim_run --handover --seeds ${few}0 --cover)
fly_test(NAME sim.groups COMMAND sim_run --groups --seeds ${few}0 --cover)
fly_test(NAME sim.today COMMAND bash -c
    "exec $<TARGET_FILE:sim_run> --seed $(date -u +%Y%m%d)000 --seeds ${seeds}")
set_tests_properties(sim.seeds PROPERTIES LABELS sim COST 10)
set_tests_properties(sim.replay sim.long sim.loss sim.cleaning sim.booking sim.handover sim.groups sim.today
    PROPERTIES LABELS "sim;slow")
if(NOT FLY_SANITIZE)
    fly_test(NAME sim.cover COMMAND sim_run --seed 1 --seeds 1000 --cover) # of fewer, not every case is seen
    fly_test(NAME sim.mutants # the runner builds by itself
        COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/mutants/run ${CMAKE_CURRENT_BINARY_DIR}/mutants)
    set_tests_properties(sim.cover sim.mutants PROPERTIES LABELS "sim;slow" COST 100 PROCESSORS 2)
endif()

# The simulator over fixed seeds, over the seeds of today, twice for determinism, and its mutants.

# under a sanitizer a seed takes ten times as long
if(FLY_SANITIZE)
    set(seeds 60)
    set(few 4)
    set(today 20)
    set(cover) # of so few, not every case is seen
else()
    set(seeds 1000)
    set(few 20)
    set(today 150)
    set(cover --cover)
endif()
add_test(NAME sim.seeds COMMAND sim_run --seed 1 --seeds ${seeds} ${cover})
add_test(NAME sim.replay COMMAND sim_run --seed 5000 --seeds ${few} --twice)
add_test(NAME sim.long COMMAND sim_run --seed 9000 --seeds ${few} --steps 30000)
add_test(NAME sim.today COMMAND bash -c
    "exec $<TARGET_FILE:sim_run> --seed $(date -u +%Y%m%d)000 --seeds ${today}")
set_tests_properties(sim.seeds sim.replay sim.long sim.today PROPERTIES LABELS sim)
if(NOT FLY_SANITIZE) # the runner builds by itself
    add_test(NAME sim.mutants
        COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/mutants/run ${CMAKE_CURRENT_BINARY_DIR}/mutants)
    set_tests_properties(sim.mutants PROPERTIES LABELS sim COST 100)
endif()

# User operations on real nodes, compared with a reference model. `tests/run --long` plays many more.

# model_test(NAME LABELS ARGUMENT...)
function(model_test name labels)
    fly_test(NAME model.${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run ${ARGN} NEEDS ${product} fly_clock)
    set_tests_properties(model.${name} PROPERTIES LABELS "${labels}" COST 200
        ENVIRONMENT FLY_BIN=${CMAKE_BINARY_DIR}/bin)
endfunction()

if(TARGET flynode AND TARGET flyrpc AND NOT FLY_SANITIZE)
    file(GLOB regressions CONFIGURE_DEPENDS regressions/*.json)
    model_test(short model --seed 2 --length 12 --shrink 8)
    model_test(seeds "model;slow" --seed 3 --seeds 3 --length 20 --shrink 12)
    model_test(regressions "model;slow" --shrink 0 --replay ${regressions})
    model_test(volume_hosts "model;slow" --shrink 0 --replay ${CMAKE_CURRENT_SOURCE_DIR}/mutants/22.json)

    set(table ${CMAKE_CURRENT_SOURCE_DIR}/table/run)
    fly_test(NAME model.table_commands COMMAND ${table} --check)
    set_tests_properties(model.table_commands PROPERTIES LABELS model)
    fly_test(NAME model.table COMMAND ${table} --sample 5 --seed 1 NEEDS ${product})
    fly_test(NAME model.interruptions COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/table/interrupt --seed 1 NEEDS ${product})
    set_tests_properties(model.table model.interruptions PROPERTIES LABELS "model;slow" COST 200
        ENVIRONMENT FLY_BIN=${CMAKE_BINARY_DIR}/bin)
endif()

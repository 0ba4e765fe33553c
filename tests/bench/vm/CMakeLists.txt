# What a keeper takes is looked at in each release build; sanitizers would take most of it.
if(NOT FLY_SANITIZE AND TARGET flynode AND TARGET flyrpc)
    fly_test(NAME e2e.vm_costs COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run --quick --only 1,2 NEEDS ${product})
    set_tests_properties(e2e.vm_costs PROPERTIES LABELS "e2e;slow"
        ENVIRONMENT "FLY_BIN=${CMAKE_BINARY_DIR}/bin")
endif()

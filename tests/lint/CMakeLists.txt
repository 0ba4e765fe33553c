# Lints read the sources and the release archives, so they run in one build: without sanitizers.

if(NOT FLY_SANITIZE AND NOT FLY_FUZZ)
    set(calls_needs ${product})
    set(cli_needs ${product})
    set(core_node_needs fly_core_node)
    set(settings_needs fly_settings)
    set(subjects_needs ${product})
    set(purity_needs ${product})
    set(tidy_needs ${product} test_plugin test_rpc_interop) # for their generated headers
    foreach(lint arrows banned calls cli core_node dist dist_rebuild docs eslint folders format limits mutants older
            purity recursion scripts sentences settings shell size python subjects tidy types versions)
        fly_test(NAME lint.${lint}
            COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${lint} ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR} NEEDS ${${lint}_needs})
        set_tests_properties(lint.${lint} PROPERTIES LABELS lint)
    endforeach()
    fly_test(NAME lint.selftest COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/selftest ${CMAKE_BINARY_DIR}
        NEEDS ${product})
    set_tests_properties(lint.dist_rebuild PROPERTIES LABELS "lint;slow" COST 300)
    set_tests_properties(lint.calls lint.cli lint.purity PROPERTIES LABELS "lint;heavy")
    set_tests_properties(lint.format PROPERTIES LABELS "lint;slow")
    set_tests_properties(lint.eslint lint.selftest lint.shell lint.tidy lint.types PROPERTIES LABELS "lint;slow"
        COST 40 PROCESSORS 2)
    set_tests_properties(lint.eslint lint.selftest lint.types PROPERTIES DEPENDS lint.dist_rebuild) # makes build/web
endif()

# Each script in a subject's directory is a test of the real programs of this build. lib/ has what the scripts share,
# and tools/ the C programs that they run.

# Programs of the fault runs: the auditor, the load, the garbage.
add_executable(fly_audit tools/audit.c tools/audit_etcd.c tools/audit_history.c tools/audit_jobs.c
    tools/audit_ledger.c)
add_executable(fly_jobs tools/jobs.c)
add_executable(fly_chaos tools/chaos.c tools/chaos_client.c)
add_executable(fly_garbage tools/garbage.c)
add_executable(fly_garbage_lan tools/garbage_lan.c)
add_executable(fly_caller tools/caller.c)
add_executable(fly_watcher tools/watcher.c)
add_executable(fly_watch_check tools/watch_check.c)
add_executable(fly_liar tools/liar.c)
add_executable(fly_churn tools/churn.c)
add_executable(fly_halfclosed tools/halfclosed.c)
add_executable(fly_image tools/image.c)
add_executable(fly_release tools/release.c)
add_executable(fly_settings tools/settings.c)
foreach(program fly_audit fly_jobs fly_chaos fly_garbage fly_garbage_lan fly_caller fly_watcher
        fly_watch_check fly_liar fly_churn fly_halfclosed
        fly_image fly_release fly_settings)
    target_link_libraries(${program} PRIVATE fly_everything)
endforeach()

add_executable(fly_core_node tools/core_node.c)
target_link_libraries(fly_core_node PRIVATE fly_cluster fly_options fly_sanitize)

# What an image looks like from inside; images lack libraries.
add_executable(fly_tree tools/tree.c)
target_link_libraries(fly_tree PRIVATE fly_options)
target_link_options(fly_tree PRIVATE -static)
add_executable(fly_responder tools/responder.c)
target_link_libraries(fly_responder PRIVATE fly_options)
target_link_options(fly_responder PRIVATE -static)

# faults/descriptors.sh: those who come and go, and a preload
add_executable(fly_crowd tools/crowd.c)
target_link_libraries(fly_crowd PRIVATE fly_everything)
add_library(fly_slow_disk MODULE tools/slow_disk.c)

# faults/kills.sh, faults/clocks.sh
add_library(fly_killer MODULE tools/killer.c)
add_library(fly_clock MODULE tools/clock.c)
foreach(preload fly_slow_disk fly_killer fly_clock)
    target_link_libraries(${preload} PRIVATE fly_options)
    set_target_properties(${preload} PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
endforeach()

# long_test(NAME SCRIPT ARGUMENT... [SANITIZED_TOO]): runs alone, and makes its own namespaces, because it may first
# download what it needs.
function(long_test name script)
    cmake_parse_arguments(ARG SANITIZED_TOO "" "" ${ARGN})
    if(FLY_SANITIZE AND NOT ARG_SANITIZED_TOO)
        return()
    endif()
    list(TRANSFORM product REPLACE ".+" "$<TARGET_FILE:\\0>" OUTPUT_VARIABLE needs)
    add_test(NAME ${name} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
        COMMAND env -u FLY_ISOLATED bash ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${ARG_UNPARSED_ARGUMENTS})
    set_tests_properties(${name} PROPERTIES LABELS long RUN_SERIAL ON TIMEOUT 21600 SKIP_RETURN_CODE 77
        REQUIRED_FILES "${needs}" ENVIRONMENT FLY_BIN=${CMAKE_BINARY_DIR}/bin)
endfunction()

# long_script(NAME SCRIPT LABEL...): CI takes turns with the scripts that neither download software nor build an older
# release, nor are labelled no-ci.
function(long_script name script)
    file(STRINGS ${script} prepares REGEX "^ *(run_isolated|old_version) " LIMIT_COUNT 1)
    if(prepares)
        long_test(${name} ${script})
    elseif(NOT FLY_SANITIZE)
        fly_test(NAME ${name} COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/${script} NEEDS ${product})
        set_tests_properties(${name} PROPERTIES ENVIRONMENT FLY_BIN=${CMAKE_BINARY_DIR}/bin)
        if(no-ci IN_LIST ARGN)
            set_tests_properties(${name} PROPERTIES LABELS long RUN_SERIAL ON TIMEOUT 21600)
        else()
            set_tests_properties(${name} PROPERTIES LABELS "long;rotating" PROCESSORS 2)
        endif()
    endif()
endfunction()

# e2e_test(NAME SCRIPT [LABELS label...] [ENVIRONMENT variable=value...]). The script's line "# Labels:" adds labels;
# CONTRIBUTING.md explains them.
function(e2e_test name script)
    cmake_parse_arguments(ARG "" "" "LABELS;ENVIRONMENT" ${ARGN})
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${script})
    file(STRINGS ${script} line REGEX "^# Labels: " LIMIT_COUNT 1)
    string(REPLACE "# Labels: " "" line "${line}")
    separate_arguments(labels UNIX_COMMAND "${line}")
    if(long IN_LIST labels)
        long_script(e2e.${name} ${script} ${labels})
        return()
    endif()
    fly_test(NAME e2e.${name} COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/${script} NEEDS ${product})
    set_property(TEST e2e.${name} PROPERTY ENVIRONMENT FLY_BIN=${CMAKE_BINARY_DIR}/bin ${ARG_ENVIRONMENT})
    set_property(TEST e2e.${name} PROPERTY LABELS e2e)
    if(slow IN_LIST ARG_LABELS)
        list(REMOVE_ITEM labels heavy) # a slow variant of a heavy script is only slow
    endif()
    foreach(label ${labels} ${ARG_LABELS})
        if(label MATCHES "^cost=([0-9]+)$")
            set_property(TEST e2e.${name} PROPERTY COST ${CMAKE_MATCH_1})
        elseif(label STREQUAL browser)
            set_property(TEST e2e.${name} PROPERTY RESOURCE_LOCK browser)
        elseif(label MATCHES "^(heavy|slow|no-asan)$")
            set_property(TEST e2e.${name} APPEND PROPERTY LABELS ${label})
        else()
            message(FATAL_ERROR "${script}: unknown label ${label}")
        endif()
    endforeach()
    # --ci runs these only with ASan. A script that checks less under a sanitizer also needs the release build.
    file(STRINGS ${script} adapts REGEX "san_init|libasan|sanitizer" LIMIT_COUNT 1)
    if(slow IN_LIST labels AND NOT no-asan IN_LIST labels AND NOT no-asan IN_LIST ARG_LABELS AND NOT adapts)
        set_property(TEST e2e.${name} APPEND PROPERTY LABELS slow-asan)
    endif()
endfunction()

if(TARGET flynode AND TARGET flyrpc)
    file(GLOB scripts RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS */*.sh)
    list(FILTER scripts EXCLUDE REGEX ^lib/)
    foreach(script ${scripts})
        string(REGEX REPLACE "^(.*)/(.*)\\.sh$" "\\1.\\2" name ${script})
        e2e_test(${name} ${script})
    endforeach()
    e2e_test(runtime.container_runc runtime/container.sh LABELS slow no-asan ENVIRONMENT RUNTIME=runc)

    # The system tests have no suffix. Those named here are parts that another one starts.
    file(GLOB scripts RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS system/*)
    list(FILTER scripts EXCLUDE REGEX "\\.sh$|/guest_")
    foreach(script ${scripts})
        string(REPLACE / . name ${script})
        long_test(e2e.${name} ${script})
    endforeach()
    long_test(e2e.system.fresh_install system/fresh --install)
    cmake_host_system_information(RESULT own_suite QUERY DISTRIB_VERSION_CODENAME)
    foreach(suite bookworm trixie)
        if(NOT suite STREQUAL own_suite)
            long_test(e2e.system.fresh_${suite} system/fresh --suite ${suite} --tests)
        endif()
    endforeach()

    # The same scripts at their full size.
    foreach(name faults.chaos faults.garbage faults.garbage_cluster faults.chaos_cluster api.watch_cluster
            faults.descriptors dashboard.halfclosed faults.wire faults.kills apps.kills faults.limits)
        string(REPLACE . / script ${name})
        long_test(e2e.${name}_long ${script}.sh --long SANITIZED_TOO)
    endforeach()
    foreach(name runtime.image_same runtime.image_wire network.names_held jobs.work_kills dashboard.dash_cluster
            dashboard.web dashboard.web_live)
        string(REPLACE . / script ${name})
        long_test(e2e.${name}_long ${script}.sh --long)
    endforeach()
endif()

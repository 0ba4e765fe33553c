# e2e: every [a-z]_*.sh here is a test over the real programs of this build. ctest runs them in the
# order of their names, so the first failing one is the most basic.

# Programs of the fault runs (c_*.sh): the auditor, the load, the garbage.
add_executable(fly_audit audit.c audit_etcd.c audit_history.c audit_jobs.c audit_ledger.c)
add_executable(fly_jobs jobs.c)
add_executable(fly_chaos chaos.c chaos_client.c)
add_executable(fly_garbage garbage.c)
add_executable(fly_garbage_lan garbage_lan.c)
add_executable(fly_caller caller.c)
add_executable(fly_watcher watcher.c)
add_executable(fly_watch_check watch_check.c)
add_executable(fly_liar liar.c)
add_executable(fly_churn churn.c)
add_executable(fly_halfclosed halfclosed.c)
add_executable(fly_image image.c)
foreach(program fly_audit fly_jobs fly_chaos fly_garbage fly_garbage_lan fly_caller fly_watcher
        fly_watch_check fly_liar fly_churn fly_halfclosed
        fly_image)
    target_link_libraries(${program} PRIVATE fly_everything)
endforeach()

# What an image looks like from inside; images lack libraries.
add_executable(fly_tree tree.c)
target_link_libraries(fly_tree PRIVATE fly_options)
target_link_options(fly_tree PRIVATE -static)

# c_descriptors.sh: those who come and go, and a preload
add_executable(fly_crowd crowd.c)
target_link_libraries(fly_crowd PRIVATE fly_everything)
add_library(fly_slow_disk MODULE slow_disk.c)

# d_kills.sh, d_clocks.sh
add_library(fly_killer MODULE killer.c)
add_library(fly_clock MODULE clock.c)
foreach(preload fly_slow_disk fly_killer fly_clock)
    target_link_libraries(${preload} PRIVATE fly_options)
    set_target_properties(${preload} PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
endforeach()

if(TARGET flynode AND TARGET flyrpc)
    file(GLOB scripts CONFIGURE_DEPENDS [a-z]_*.sh)
    foreach(script ${scripts})
        get_filename_component(name ${script} NAME_WE)
        fly_test(NAME e2e.${name} COMMAND bash ${script} NEEDS ${product})
        set_tests_properties(e2e.${name} PROPERTIES LABELS e2e
            ENVIRONMENT "FLY_BIN=${CMAKE_BINARY_DIR}/bin")
    endforeach()
    fly_test(NAME e2e.d_chaos_members_60 COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/d_chaos_members.sh NEEDS ${product})
    set_tests_properties(e2e.d_chaos_members_60 PROPERTIES LABELS "e2e;slow" COST 200
        ENVIRONMENT "FLY_BIN=${CMAKE_BINARY_DIR}/bin;CHAOS_FAULTS=60")
    set_tests_properties(e2e.d_app_builds PROPERTIES LABELS "e2e;slow" COST 50)
    set_tests_properties(e2e.d_app_neighbours PROPERTIES LABELS "e2e;slow" COST 50)
    set_tests_properties(e2e.d_etcd_size e2e.d_lone_host_agent PROPERTIES LABELS "e2e;slow" COST 150)
    set_tests_properties(e2e.d_domains e2e.d_domain_renewal PROPERTIES LABELS "e2e;slow" COST 90)
    set_tests_properties(e2e.d_backup_restore PROPERTIES LABELS "e2e;slow" COST 90)
    set_tests_properties(e2e.d_founder_lost PROPERTIES LABELS "e2e;slow" COST 90)
    set_tests_properties(e2e.d_host_access PROPERTIES LABELS "e2e;slow" COST 40)
    fly_test(NAME e2e.b_container_runc COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/b_container.sh NEEDS ${product})
    set_tests_properties(e2e.b_container_runc PROPERTIES LABELS "e2e;slow"
        ENVIRONMENT "FLY_BIN=${CMAKE_BINARY_DIR}/bin;RUNTIME=runc")
    set_tests_properties(e2e.d_dockerfile PROPERTIES LABELS "e2e;slow" COST 40)
    set_tests_properties(e2e.d_app_metrics PROPERTIES LABELS "e2e;slow" COST 60)
    set_tests_properties(e2e.d_compose_project e2e.d_compose_shop PROPERTIES LABELS "e2e;slow" COST 70)
    set_tests_properties(e2e.d_compose_volumes e2e.d_volume_transfer PROPERTIES LABELS "e2e;slow" COST 50)
    set_tests_properties(e2e.d_ports PROPERTIES LABELS "e2e;slow" COST 100)
    set_tests_properties(e2e.d_private_network PROPERTIES LABELS "e2e;slow" COST 100)
    set_tests_properties(e2e.d_volume_promote e2e.d_volume_standby PROPERTIES LABELS "e2e;slow" COST 100)
    set_tests_properties(e2e.d_sleep_links PROPERTIES LABELS "e2e;slow" COST 60)
    set_tests_properties(e2e.d_services PROPERTIES LABELS "e2e;slow" COST 100)
    set_tests_properties(e2e.e_web_compose PROPERTIES LABELS "e2e;slow")
    # the longest first: they would be waited for at the end
    foreach(name b_keeper c_halfclosed c_image_full d_alerts d_app_changes d_app_failover d_app_heals d_app_kills d_chaos
            d_chaos_members d_forget d_garbage d_kills d_limits d_lone_host
            d_members d_real_software d_replicas d_rescue d_revoke d_silent d_watch)
        set_tests_properties(e2e.${name} PROPERTIES COST 50)
    endforeach()
    foreach(name e_web e_web_apps e_web_compose e_web_live e_web_restart e_web_run e_web_work)
        set_tests_properties(e2e.${name} PROPERTIES COST 60 RESOURCE_LOCK browser)
    endforeach()
endif()

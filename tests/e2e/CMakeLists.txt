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

# e2e_test(NAME SCRIPT [VARIABLE=VALUE]...)
function(e2e_test name script)
    fly_test(NAME e2e.${name} COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/${script} NEEDS ${product})
    set_property(TEST e2e.${name} PROPERTY LABELS e2e)
    set_property(TEST e2e.${name} PROPERTY ENVIRONMENT FLY_BIN=${CMAKE_BINARY_DIR}/bin ${ARGN})
endfunction()

# e2e_set(PROPERTY VALUE NAME...)
function(e2e_set property value)
    list(TRANSFORM ARGN PREPEND e2e.)
    set_property(TEST ${ARGN} PROPERTY ${property} "${value}")
endfunction()

if(TARGET flynode AND TARGET flyrpc)
    file(GLOB scripts RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS [a-z]_*.sh)
    foreach(script ${scripts})
        get_filename_component(name ${script} NAME_WE)
        e2e_test(${name} ${script})
    endforeach()
    e2e_test(d_chaos_members_60 d_chaos_members.sh CHAOS_FAULTS=60)
    e2e_test(b_container_runc b_container.sh RUNTIME=runc)

    # The default run has the cheap scripts, and one for each thing that users do. The others are for --ci.
    e2e_set(LABELS "e2e;slow"
        a_manifests a_options b_app_cron_hangs b_container_runc b_demo b_down b_image b_image_same b_install b_keeper
        b_keeper_network b_keeper_sleep b_lasting b_stored c_chaos c_eio c_faults c_garbage c_halfclosed c_image_full
        c_sessions c_thin_disks d_access_ends d_alerts d_app d_app_builds d_app_changes d_app_cron d_app_cron_outage
        d_app_full_host d_app_heals d_app_health d_app_keeps d_app_kills d_app_logs d_app_lost d_app_metrics
        d_app_moves d_app_neighbours d_app_processes d_app_refused d_app_shares d_app_shutdown d_app_sleep d_app_undo
        d_app_watch d_backup_moment d_backup_restore d_chaos d_chaos_etcd d_chaos_members d_chaos_members_60 d_clocks
        d_compose_secrets d_compose_shop d_compose_volumes d_database_rescue d_database_starts d_deploys d_dockerfile
        d_domain_renewal d_etcd d_etcd_size d_floating d_folder d_follow d_forget d_founder_lost d_garbage
        d_getting_started d_health d_history_files d_host_access d_hosts d_image_volumes d_image_wire d_keys d_kills
        d_large_variables d_limits d_links d_lone_host d_lone_host_agent d_mdns d_members d_names d_names_held d_netns
        d_ports d_private_network d_protect d_quarantine d_queue_homes d_quota d_real_software d_replicas d_rescue
        d_revoke d_rolling d_services d_silent d_sleep_links d_standby d_summary d_traffic d_upgrade_undo
        d_volume_guards d_volume_standby d_volume_transfer d_watch d_wire d_work d_work_kills e_clients e_web
        e_web_apps e_web_compose e_web_live e_web_run e_web_story e_web_work)

    # The longest start first, because the run would otherwise wait for them at its end.
    e2e_set(COST 200
        b_keeper d_app d_app_failover d_app_keeps d_app_sleep d_backup_restore d_backup_resume d_chaos_members
        d_chaos_members_60 d_compose_project d_compose_shop d_domains d_etcd_size d_getting_started d_real_software
        d_volume_promote d_volume_standby e_web)
    e2e_set(COST 100
        b_install c_image_full d_alerts d_app_builds d_app_changes d_app_heals d_app_kills d_app_metrics
        d_compose_volumes d_database_starts d_domain_renewal d_founder_lost d_kills d_limits d_lone_host
        d_lone_host_agent d_members d_ports d_private_network d_replicas d_rescue d_services d_volume_transfer
        e_web_apps e_web_compose e_web_live e_web_restart e_web_run e_web_work)
    e2e_set(COST 20
        a_cli b_deploy b_down b_keeper_sleep b_ports b_stored b_watch c_thin_disks d_app_logs d_app_lost d_app_moves
        d_app_processes d_app_restart d_app_undo d_exec d_hosts d_mdns d_names d_queue_homes d_quota d_standby d_stop
        d_trash e_http_apps e_http_settings)
    e2e_set(RESOURCE_LOCK browser e_web e_web_apps e_web_compose e_web_live e_web_restart e_web_run e_web_story
        e_web_work)
endif()

# Released versions installed these headers in proto/wire. A generated header keeps each include path working.

set(moved_headers
    model/app_cron model/archive model/cron model/env model/failover model/host_facts model/key model/machine
    model/placement model/region_list model/vmid model/word_list model/workload auth/base64 auth/cluster
    auth/credential auth/hello auth/invite auth/jointoken auth/keyfile auth/seal auth/token auth/token_chain
    auth/token_claims auth/token_json events/cursors events/event events/event_parts events/flush events/follow
    events/history_blocks events/mp events/past events/retain)
foreach(header ${moved_headers})
    get_filename_component(name ${header} NAME)
    file(CONFIGURE OUTPUT ${generated}/proto/wire/${name}.h CONTENT "#include \"proto/${header}.h\"\n")
endforeach()

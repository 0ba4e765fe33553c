# Released versions installed some headers at other paths. A generated header keeps each include path working.

# forward(OLD NEW): paths below proto/, without .h
function(forward old new)
    file(CONFIGURE OUTPUT ${generated}/proto/${old}.h CONTENT "#include \"proto/${new}.h\"\n")
endfunction()

foreach(header
    model/app_cron model/archive model/cron model/env model/failover model/host_facts model/invite model/key
    model/machine model/placement model/region_list model/vmid model/word_list model/workload auth/base64 auth/cluster
    auth/credential auth/hello auth/jointoken auth/keyfile auth/seal auth/token auth/token_chain
    auth/token_claims auth/token_json events/cursors events/event events/event_parts events/flush events/follow
    events/history_blocks events/mp events/past events/retain)
    get_filename_component(name ${header} NAME)
    forward(wire/${name} ${header})
endforeach()
foreach(header auth/invite model/candidates/placing model/service/service model/volume/image_stream model/volume/mounts
    model/volume/seed_attributes)
    get_filename_component(name ${header} NAME)
    forward(${header} model/${name})
endforeach()

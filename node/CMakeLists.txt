# node/: the peer. slice, replica, catalog, edge, apps, names and agent_core are pure; the journal and the loop are
# shells.

fly_library(fly_slice GLOB slice/*/*.c journal/segment/*.c LINK fly_wire)
fly_library(fly_replica GLOB replica/*.c LINK fly_base PkgConfig::SODIUM)
fly_library(fly_catalog GLOB catalog/*.c LINK fly_base)
fly_library(fly_council GLOB council/council.c council/upkeep_plan.c LINK fly_wire)
fly_library(fly_edge GLOB edge/*.c LINK fly_wire)
fly_library(fly_standby GLOB standby/*.c LINK fly_wire)
fly_library(fly_apps GLOB apps/*.c apps/*/*.c LINK fly_standby)
fly_library(fly_domains GLOB domains/*.c LINK fly_wire)
fly_library(fly_trust GLOB trust/*.c LINK fly_wire)
fly_library(fly_agent_core GLOB agent/agent_core.c agent/agent_core_cache.c LINK fly_wire)
fly_library(fly_names GLOB names/names.c names/plan.c LINK fly_wire)
set(lan_core lan/mdns.c lan/mdns_packet.c lan/mdns_receive.c lan/mdns_send.c lan/floating.c)
fly_library(fly_lan_core GLOB ${lan_core} LINK fly_base)
fly_library(fly_floating GLOB lan/floating_link.c lan/floating_service.c lan/interface.c
    LINK fly_lan_core fly_log Threads::Threads)
fly_library(fly_journal GLOB journal/*.c LINK fly_slice fly_log PkgConfig::RAFT PkgConfig::UV)
fly_library(fly_images GLOB images/sources.c LINK fly_wire)
# A slice's log in etcd.
fly_proto_messages(etcd_messages ${CMAKE_CURRENT_BINARY_DIR}/gen ROOT ${CMAKE_CURRENT_SOURCE_DIR}/etcd
    PROTOS kv.proto)
add_library(fly_etcd_proto STATIC ${etcd_messages})
target_include_directories(fly_etcd_proto SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR}/gen)
target_link_libraries(fly_etcd_proto PUBLIC PkgConfig::PROTOBUF_C PRIVATE fly_sanitize)
fly_library(fly_etcd GLOB etcd/*.c LINK fly_replica fly_log fly_etcd_proto PkgConfig::NGHTTP2 PkgConfig::SSL
    PkgConfig::UV)
fly_library(fly_trash GLOB trash/*.c LINK fly_base)
# What flynode with root and flyagent have both.
fly_library(fly_agent GLOB agent/*.c agent/access/*.c agent/pressure/*.c agent/service/*.c agent/trash/*.c agent/usage/*.c agent/volume/*.c standby/files/layout.c folder/folder.c
    EXCEPT agent/agent_core.c agent/agent_core_cache.c agent/main.c
    LINK fly_agent_core fly_keeper fly_trash Threads::Threads)
fly_library(fly_node
    GLOB *.c backup/*.c notify/*.c config/*.c council/*.c folder/*.c front/*.c front/*/*.c host/*.c images/fetch.c inventory/*.c
        history/*.c join/*.c keys/*.c lan/floating_client.c lan/lan.c lan/responder_socket.c lan/responder.c
        links/*.c loop/*.c exec/*.c names/*.c ports/*.c tunnel/*.c volumes/*.c
    EXCEPT node/main.c council/council.c council/upkeep_plan.c folder/folder.c names/names.c names/plan.c
    LINK fly_trust fly_floating fly_apps fly_domains fly_slice fly_catalog fly_council fly_edge fly_images fly_names fly_agent fly_etcd fly_journal fly_rpc fly_feed fly_nng fly_door
        fly_grpc fly_gossip_io fly_dash PkgConfig::UV PkgConfig::JANSSON PkgConfig::SSL ${CSV_LIBRARY})

if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/main.c)
    add_executable(flynode main.c)
    target_link_libraries(flynode PRIVATE fly_node fly_options fly_sanitize)
endif()

add_executable(flyagent agent/main.c)
target_link_libraries(flyagent PRIVATE fly_agent fly_floating fly_options fly_sanitize)

# One process for each VM, and the VM's process 1.
fly_library(fly_keeper GLOB keeper/*.c keeper/*/*.c guest/user.c EXCEPT keeper/main.c
    LINK fly_log PkgConfig::JANSSON PkgConfig::SODIUM)
add_executable(flykeeper keeper/main.c)
target_link_libraries(flykeeper PRIVATE fly_keeper fly_options fly_sanitize)
add_executable(flyinit guest/init.c guest/env.c guest/guard.c guest/options.c guest/session.c guest/told.c
    guest/user.c)
target_link_libraries(flyinit PRIVATE fly_options)
target_link_options(flyinit PRIVATE -static-pie)

# Unpacks the layers of images: no other program reads archives of strangers.
pkg_check_modules(ARCHIVE REQUIRED IMPORTED_TARGET libarchive)
pkg_check_modules(CRYPTO REQUIRED IMPORTED_TARGET libcrypto)
fly_library(fly_volume_tool GLOB images/volume/*.c images/confine/confine.c
    LINK fly_wire fly_log fly_trash PkgConfig::ARCHIVE Threads::Threads)
add_executable(flylayer images/layer.c)
target_link_libraries(flylayer PRIVATE fly_volume_tool fly_base fly_options fly_sanitize PkgConfig::ARCHIVE
    PkgConfig::CRYPTO)

# Tracks, copies and switches the volumes that have a standby.
pkg_check_modules(NBD REQUIRED IMPORTED_TARGET libnbd)
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)
fly_library(fly_round_file GLOB standby/files/round_file.c LINK fly_base PkgConfig::SODIUM PkgConfig::ZSTD)
fly_library(fly_standby_tool GLOB standby/tool/*.c standby/files/layout.c EXCEPT standby/tool/main.c
    LINK fly_standby fly_round_file fly_keeper fly_trash PkgConfig::NBD)
add_executable(flyvolume standby/tool/main.c)
target_link_libraries(flyvolume PRIVATE fly_standby_tool fly_options fly_sanitize)

# The program of useless machines.
pkg_check_modules(MICROHTTPD REQUIRED IMPORTED_TARGET libmicrohttpd)
set(page ${CMAKE_CURRENT_SOURCE_DIR}/guest/useless.html)
add_executable(flyuseless guest/useless.c)
target_link_libraries(flyuseless PRIVATE fly_options PkgConfig::MICROHTTPD)
set_source_files_properties(guest/useless.c PROPERTIES
    COMPILE_DEFINITIONS FLY_USELESS_PAGE="${page}" OBJECT_DEPENDS ${page})

# What serves a folder that has no program.
add_executable(flysite guest/site.c)
target_link_libraries(flysite PRIVATE fly_options PkgConfig::MICROHTTPD)

set(script ${CMAKE_CURRENT_SOURCE_DIR}/agent/volume/volumes.sh)
set(upgrades ${CMAKE_CURRENT_SOURCE_DIR}/agent/volume/upgrades.sh)
set_source_files_properties(agent/volume/script.c PROPERTIES
    COMPILE_DEFINITIONS "FLY_VOLUMES_SCRIPT=\"${script}\";FLY_UPGRADES_SCRIPT=\"${upgrades}\""
    OBJECT_DEPENDS "${script};${upgrades}")

set(data ${CMAKE_SOURCE_DIR}/data)
set_source_files_properties(inventory/inventory_shipped.c PROPERTIES
    COMPILE_DEFINITIONS FLY_DATA_DIR="${data}"
    OBJECT_DEPENDS "${data}/regions.csv;${data}/machines.csv")
install(TARGETS flynode RUNTIME COMPONENT programs)
install(TARGETS flyagent flykeeper flyinit flylayer flyuseless flysite flyvolume
    RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/flylight COMPONENT programs)
install(FILES ${data}/regions.csv ${data}/machines.csv
    DESTINATION ${CMAKE_INSTALL_DATADIR}/flylight COMPONENT programs)

# ccache does not see the files behind .incbin, so their checksums go on the command line.
function(embeds source)
    foreach(file ${ARGN})
        file(MD5 ${file} sum)
        set_property(SOURCE ${source} APPEND PROPERTY COMPILE_OPTIONS -DFLY_EMBEDS_${sum})
        set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
    endforeach()
endfunction()
file(GLOB volume_scripts agent/volume/*.sh)
embeds(agent/volume/script.c ${volume_scripts})
embeds(inventory/inventory_shipped.c ${data}/regions.csv ${data}/machines.csv)

# node/: flynode, and the programs in platform/runtime/.
# The libraries above fly_floating are pure; tests/lint/purity checks them.

fly_library(fly_slice GLOB slice/core/*/*.c slice/journal/segment/*.c LINK fly_wire)
fly_library(fly_replica GLOB etcd/core/*.c LINK fly_base PkgConfig::SODIUM)
fly_library(fly_catalog GLOB cluster/core/catalog/*.c LINK fly_wire)
fly_library(fly_reach GLOB cluster/core/*.c LINK fly_base)
set(council_core cluster/managed_etcd/council.c cluster/managed_etcd/council_era.c cluster/managed_etcd/council_logs.c
    cluster/managed_etcd/council_name.c cluster/managed_etcd/upkeep_plan.c)
fly_library(fly_council GLOB ${council_core} LINK fly_wire)
fly_library(fly_edge GLOB auth/core/*.c events/core/*.c placement/core/*.c LINK fly_wire)
fly_library(fly_line GLOB line/core/*.c LINK fly_catalog)
fly_library(fly_notices GLOB notices/core/*.c LINK fly_wire)
fly_library(fly_standby GLOB platform/standby/core/*.c LINK fly_wire)
fly_library(fly_apps GLOB platform/apps/core/*.c platform/apps/core/*/*.c LINK fly_standby)
fly_library(fly_domains GLOB platform/domains/core/*.c LINK fly_wire)
fly_library(fly_schedules GLOB platform/backup/core/*.c platform/monitoring/core/*.c LINK fly_wire)
fly_library(fly_agreement GLOB cluster_file/core/*.c LINK fly_wire)
fly_library(fly_ledger GLOB ledger/core/*.c LINK fly_wire)
fly_library(fly_volume_table GLOB platform/storage/core/*.c LINK fly_ledger)
set(rows_core inventory/assign.c inventory/fences.c inventory/inventory_parts.c inventory/inventory_match.c
    inventory/row_authors.c inventory/row_wait.c slice/bids.c slice/cookie.c slice/credit.c slice/moves.c
    slice/publish.c slice/reconcile.c slice/rounds.c)
fly_library(fly_rows GLOB ${rows_core} LINK fly_ledger fly_slice fly_catalog fly_log)
fly_library(fly_trust GLOB cluster/core/trust/*.c LINK fly_wire)
fly_library(fly_images GLOB platform/images/core/*.c LINK fly_wire)
set(agent_core platform/runtime/agent/agent_core.c platform/runtime/agent/agent_core_cache.c)
fly_library(fly_agent_core GLOB ${agent_core} LINK fly_wire)
set(proxy_core platform/net/proxy/names.c platform/net/proxy/plan.c)
fly_library(fly_names GLOB ${proxy_core} LINK fly_wire)
set(private_core platform/net/tunnel/choose.c platform/net/tunnel/replicas.c platform/net/tunnel/scope.c
    platform/net/tunnel/view.c platform/net/private/flows.c platform/net/private/packet.c)
fly_library(fly_private_core GLOB ${private_core} LINK fly_apps fly_names)
set(lan_core platform/net/lan/mdns.c platform/net/lan/mdns_packet.c platform/net/lan/mdns_receive.c
    platform/net/lan/mdns_send.c platform/net/lan/floating.c)
fly_library(fly_lan_core GLOB ${lan_core} LINK fly_base)

set(floating platform/net/lan/floating_link.c platform/net/lan/floating_service.c platform/net/lan/interface.c)
fly_library(fly_floating GLOB ${floating} LINK fly_lan_core fly_log Threads::Threads)
fly_library(fly_journal GLOB slice/journal/*.c LINK fly_slice fly_log PkgConfig::RAFT PkgConfig::UV)
# A slice's log in etcd.
fly_proto_messages(etcd_messages ${CMAKE_CURRENT_BINARY_DIR}/gen ROOT ${CMAKE_CURRENT_SOURCE_DIR}/etcd
    PROTOS kv.proto)
add_library(fly_etcd_proto STATIC ${etcd_messages})
target_include_directories(fly_etcd_proto SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR}/gen)
target_link_libraries(fly_etcd_proto PUBLIC PkgConfig::PROTOBUF_C PRIVATE fly_sanitize)
fly_library(fly_etcd GLOB etcd/*.c LINK fly_replica fly_log fly_etcd_proto PkgConfig::NGHTTP2 PkgConfig::SSL
    PkgConfig::UV)
fly_library(fly_trash GLOB platform/runtime/trash/*.c LINK fly_log)
fly_library(fly_psk GLOB platform/runtime/psk/*.c LINK fly_base PkgConfig::SSL)
fly_library(fly_stream GLOB platform/runtime/standby/stream/*.c LINK fly_psk fly_standby fly_keeper Threads::Threads)
set(standby_files platform/runtime/standby/ballast.c platform/runtime/standby/layout.c)
fly_library(fly_folder GLOB statedir/folder.c LINK fly_wire fly_log)
# What flynode with root and flyagent have both.
fly_library(fly_agent GLOB platform/runtime/agent/*.c platform/runtime/agent/*/*.c ${standby_files}
    EXCEPT ${agent_core} LINK fly_agent_core fly_folder fly_keeper fly_stream fly_trash Threads::Threads)
# Every other source of a subject belongs to the RPC cluster, or to the app platform above it.
set(elsewhere node/flynode.c node/flyagent.c ${council_core} ${proxy_core} ${private_core} ${lan_core} ${floating}
    ${rows_core} statedir/folder.c)
list(TRANSFORM elsewhere APPEND $)
list(APPEND elsewhere "/node/(platform/)?[a-z_]+/core/" /node/platform/runtime/ /node/etcd/ /node/slice/journal/)
fly_library(fly_cluster GLOB *.c */*.c */*/*.c EXCEPT ${elsewhere} /node/platform/
    LINK fly_trust fly_slice fly_catalog fly_council fly_edge fly_folder fly_etcd fly_journal fly_rpc fly_feed fly_nng
        fly_door fly_reach fly_grpc fly_gossip_io fly_dash fly_agreement fly_line fly_notices fly_rows
        PkgConfig::UV PkgConfig::JANSSON PkgConfig::SSL ${CSV_LIBRARY})
fly_library(fly_platform GLOB platform/*.c platform/*/*.c platform/*/*/*.c EXCEPT ${elsewhere}
    LINK fly_cluster fly_floating fly_apps fly_domains fly_schedules fly_images fly_names fly_private_core fly_agent
        fly_exec fly_volume_table fly_dash_platform)

add_executable(flynode flynode.c)
target_link_libraries(flynode PRIVATE fly_platform fly_options fly_sanitize)

add_executable(flyagent flyagent.c)
target_link_libraries(flyagent PRIVATE fly_agent fly_floating fly_options fly_sanitize)

# One process for each VM, and the VM's process 1.
fly_library(fly_keeper GLOB platform/runtime/keeper/*.c platform/runtime/keeper/*/*.c platform/runtime/guest/user.c
    EXCEPT platform/runtime/keeper/main.c LINK fly_log PkgConfig::JANSSON PkgConfig::SODIUM)
add_executable(flykeeper platform/runtime/keeper/main.c)
target_link_libraries(flykeeper PRIVATE fly_keeper fly_options fly_sanitize)
add_executable(flyinit platform/runtime/guest/init.c platform/runtime/guest/env.c platform/runtime/guest/guard.c
    platform/runtime/guest/stop.c platform/runtime/guest/options.c platform/runtime/guest/session.c
    platform/runtime/guest/told.c platform/runtime/guest/user.c platform/runtime/guest/helper.c
    platform/runtime/guest/terminal.c ../proto/exec/copy.c ../proto/exec/copy_receive.c ../proto/exec/copy_send.c)
target_link_libraries(flyinit PRIVATE fly_options)
target_link_options(flyinit PRIVATE -static-pie)

# Unpacks the layers of images: no other program reads archives of strangers.
pkg_check_modules(ARCHIVE REQUIRED IMPORTED_TARGET libarchive)
pkg_check_modules(CRYPTO REQUIRED IMPORTED_TARGET libcrypto)
fly_library(fly_volume_tool GLOB platform/runtime/layer/volume/*.c platform/runtime/layer/confine/confine.c
    platform/runtime/keeper/fs/image_blocks.c platform/runtime/keeper/fs/volume_image.c
    LINK fly_wire fly_log fly_trash PkgConfig::ARCHIVE Threads::Threads)
add_executable(flylayer platform/runtime/layer/layer.c)
target_link_libraries(flylayer PRIVATE fly_volume_tool fly_base fly_options fly_sanitize PkgConfig::ARCHIVE
    PkgConfig::CRYPTO)

# Tracks, copies and switches the volumes that have a standby.
pkg_check_modules(NBD REQUIRED IMPORTED_TARGET libnbd)
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)
fly_library(fly_round_file GLOB platform/runtime/standby/round_file.c LINK fly_base PkgConfig::SODIUM PkgConfig::ZSTD)
fly_library(fly_standby_tool GLOB platform/runtime/standby/tool/*.c ${standby_files}
    EXCEPT platform/runtime/standby/tool/main.c LINK fly_stream fly_round_file fly_keeper fly_trash PkgConfig::NBD)
add_executable(flyvolume platform/runtime/standby/tool/main.c)
target_link_libraries(flyvolume PRIVATE fly_standby_tool fly_options fly_sanitize)

# The program of useless machines.
pkg_check_modules(MICROHTTPD REQUIRED IMPORTED_TARGET libmicrohttpd)
add_executable(flyuseless platform/runtime/guest/useless.c)
target_link_libraries(flyuseless PRIVATE fly_options PkgConfig::MICROHTTPD)

# What serves a folder that has no program.
add_executable(flysite platform/runtime/guest/site.c platform/runtime/guest/site_cache.c
    platform/runtime/guest/site_tags.c)
target_link_libraries(flysite PRIVATE fly_options PkgConfig::MICROHTTPD)

set(data ${CMAKE_SOURCE_DIR}/data)
install(TARGETS flynode RUNTIME COMPONENT programs)
install(TARGETS flyagent flykeeper flyinit flylayer flyuseless flysite flyvolume
    RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/flylight COMPONENT programs)
install(FILES ${data}/regions.csv ${data}/machines.csv
    DESTINATION ${CMAKE_INSTALL_DATADIR}/flylight COMPONENT programs)

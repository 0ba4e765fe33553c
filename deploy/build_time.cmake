# Shortens the build, which every new user waits for.

# Most sources are far shorter than the headers that they include, above all the generated ones.
set(system_headers <errno.h> <fcntl.h> <limits.h> <stdbool.h> <stdint.h> <stdio.h> <stdlib.h> <string.h>
    <sys/stat.h> <jansson.h>)
set(api_headers ${system_headers} <sodium.h> <fly/v1/admin.pb-c.h> <fly/v1/apps.pb-c.h> <fly/v1/edge.pb-c.h>)
target_precompile_headers(fly_keeper PRIVATE ${system_headers} <netinet/in.h> <unistd.h>)
target_precompile_headers(fly_volume_tool PRIVATE ${system_headers} <unistd.h>)
target_precompile_headers(fly_wire PRIVATE ${system_headers} <sodium.h> <fly/v1/common.pb-c.h>)
target_precompile_headers(fly_rpc PRIVATE <pthread.h> <stdlib.h> <string.h> <fly/v1/common.pb-c.h>)
target_precompile_headers(fly_apps PRIVATE <stdio.h> <string.h> <fly/v1/app_nodes.pb-c.h>)
target_precompile_headers(fly_client PRIVATE ${api_headers})
target_precompile_headers(fly_project REUSE_FROM fly_client)
target_precompile_headers(fly_commands PRIVATE ${api_headers} <argp.h>)
target_precompile_headers(fly_agent PRIVATE ${api_headers} <pthread.h> <unistd.h>)
target_precompile_headers(fly_dash PRIVATE ${api_headers} <pthread.h>)
target_precompile_headers(fly_dash_platform REUSE_FROM fly_dash)
set(node_headers ${api_headers} <uv.h> <fly/v1/keys.pb-c.h> <fly/v1/slice.pb-c.h>)
target_precompile_headers(fly_cluster PRIVATE ${node_headers})
target_precompile_headers(fly_platform PRIVATE ${node_headers} <fly/v1/app_nodes.pb-c.h>)

set(light_options -Og)
if(CMAKE_C_COMPILER_ID STREQUAL GNU AND CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64 AND NOT CMAKE_BUILD_TYPE STREQUAL Debug)
    # -O2 implies these, and GCC uses a precompiled header only with the same ones.
    list(APPEND light_options -munroll-only-small-loops -mvzeroupper)
endif()

# optimize_lightly(TARGET REGEX): for the target's sources whose path in the repository matches
function(optimize_lightly target pattern)
    get_target_property(sources ${target} SOURCES)
    foreach(source ${sources})
        file(RELATIVE_PATH path ${PROJECT_SOURCE_DIR} ${source})
        if(path MATCHES "^(${pattern})/")
            set_property(SOURCE ${source} TARGET_DIRECTORY ${target} APPEND PROPERTY COMPILE_OPTIONS ${light_options})
        endif()
    endforeach()
endfunction()

# This code runs once for a command or a timer, and mostly waits. Calls, launches, events, jobs, packets and disk blocks
# pass through other code, which keeps the build type's optimization.
if(FLY_QUICK_BUILD)
    optimize_lightly(fly_commands "client/(apps|backup|cli|deploy|machines|source|worker|workload)")
    optimize_lightly(fly_commands "client/command/(apps|auth|backup|cluster|database|doctor|domains|machines_file)")
    optimize_lightly(fly_commands "client/command/(reserve|rollback|rpc|trash|vm|volume)")
    optimize_lightly(fly_client "client/lib/(app_output|change|config|input|output|release)")
    optimize_lightly(fly_project "client/source")
    optimize_lightly(fly_dash_platform "dash/platform/(apps|git)")
    optimize_lightly(fly_wire "proto/model/(app|container|ports|summary)")
    optimize_lightly(fly_cluster "node/(admin|cluster_file|cluster/(join|keys|managed_etcd)|config|inventory|ledger|statedir|telemetry)")
    optimize_lightly(fly_platform "node/platform/(apps|backup|domains|monitoring|net/lan|storage)")
    optimize_lightly(fly_agent "node/platform/runtime/agent/(access|disk|trash|volume)")
    optimize_lightly(fly_keeper "node/platform/runtime/keeper/(fs|oci)")
    target_compile_options(protoc-gen-flyrpc PRIVATE -Og)
endif()

/* flyrpc cluster - the table of the commands that administer the cluster as a whole. */
#include "client/cli/dispatch.h"
#include "proto/base/check.h"

command_main command_audience, command_destroy_policy, command_join_token, command_keys,
    command_members, command_members_list, command_replicas, command_slice;

COMMAND_MAIN(command_cluster)
{
    static const struct command_entry commands[] = {
        {"keys key", command_keys, "Show, share or rotate the cluster's keys", NULL},
        {"join-token join-tokens", command_join_token, "Manage the tokens that let new nodes join",
         NULL},
        {"audience", command_audience, "Limit the automatic ports of apps to the LAN", NULL},
        {"destroy-policy", command_destroy_policy, "Show or set who may destroy an allocation",
         NULL},
        {"store stores", command_replicas, "Show the etcd members, and which nodes may fail", NULL},
        {"slice slices", command_slice, "List, move or forget slices (shards of cluster state)",
         NULL},
        {"members member", command_members, NULL, NULL},
        {"list", command_members_list, NULL, NULL},
    };

    return command_dispatch("flyrpc cluster", "Administers the cluster as a whole.", commands,
                            FLY_ARRAY_COUNT(commands), argc, argv);
}

/*
 * flyrpc - the client: a table of subcommands, one file each, over libflyrpc (client/lib).
 *
 * Exit codes: client/lib/output/exits.h. An interrupt ends the call under way; the command then
 * says what is known about it and leaves with 130.
 */
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/command/auth/commands.h"
#include "client/command/cluster/commands.h"
#include "client/command/vm/commands.h"
#include "client/deploy/commands.h"
#include "client/rpc/commands.h"
#include "client/top/commands.h"
#include "client/watch/commands.h"
#include "client/work/work.h"
#include "proto/base/check.h"
#include "proto/base/program.h"

const char *argp_program_version = "flyrpc " FLY_VERSION;

static const struct command_entry commands[] = {
    {.name = "Apps:"},
    {"deploy", command_deploy, "Deploy a directory, git repository or image as an app", "./shop"},
    {"apps", command_apps, "List or destroy apps", NULL},
    {"ps", command_ps, "List the replicas of an app", "shop"},
    {"releases", command_releases, "List the releases of an app", "shop"},
    {"rollback", command_rollback, "Roll an app back to an earlier release", "shop"},
    {"scale", command_scale, "Change the number or size of an app's replicas",
     "shop 3 --memory 512MB"},
    {"secrets", command_secrets, "Manage an app's secret environment variables", NULL},
    {"run", command_run, "Run a one-off program with an app's files", "shop -- ./migrate"},
    {.name = "VMs:"},
    {"launch", command_launch, "Launch a VM (a container) and run a program in it",
     "--region SIN --memory 6 --cores 4 -- sleep 60"},
    {"list", command_list, "List VMs", "--region SIN"},
    {"ls", command_list, NULL, NULL},
    {"status", command_status, "Show a VM", "web"},
    {"stop", command_stop, "Stop the program in a VM", "web"},
    {"start", command_start, "Start the program in a VM", "web"},
    {"restart", command_restart, "Restart the program in a VM", "web"},
    {"destroy", command_destroy, "Permanently destroy a VM", "web"},
    {"cancel", command_cancel, "Cancel a launch whose outcome is unknown", "order-17"},
    {.name = "Inside VMs:"},
    {"open", command_open, "Show and open the URL of a VM", "web"},
    {"logs", command_logs, "Show the output of a VM", "web --follow"},
    {"exec", command_exec, "Run a program or a shell in a running VM",
     "web -- tar x -C /data <files.tar"},
    {"stats", command_stats, "Show the CPU, memory, process and disk usage of VMs", NULL},
    {"volume", command_volume, "Manage persistent volumes and their snapshots", NULL},
    {"images", command_images, "List cached images, or remove unused images", NULL},
    {.name = "Jobs:"},
    {"work", command_work, "Manage job queues and run workers", NULL},
    {.name = "Room:"},
    {"regions", command_regions, "List regions with their machines and free capacity", NULL},
    {"region", command_region_change, "Add a custom region", NULL},
    {"machines", command_machines, "List machines and their free capacity", "--region SIN"},
    {"place", command_place_vm, "Preview where a launch would go, and how many VMs fit",
     "--region SIN --memory 6 --cores 4"},
    {"why", command_why, "Explain why machines cannot take a VM",
     "--region SIN --memory 600 --cores 4"},
    {"quota", command_quota, "Manage per-user resource limits", NULL},
    {.name = "Events:"},
    {"watch", command_watch, "Stream cluster events", "--for name=web"},
    {"top", command_top, "Show a live view of regions, machines and members", NULL},
    {"dash", command_dash, "Show the address of the dashboard", "--open"},
    {"history", command_history, "List past events and who caused them", "--since 24h"},
    {"trace", command_trace, "Show the calls that a request caused on each node", "web"},
    {.name = "Nodes:"},
    {"doctor", command_doctor, "Check the cluster for problems and suggest fixes", NULL},
    {"members", command_members, "List the nodes of the cluster", NULL},
    {"store", command_replicas, "Show the etcd members, and which nodes may fail", NULL},
    {"replicas", command_replicas, NULL, NULL},
    {"slice", command_slice, "List, move or forget slices (shards of cluster state)", NULL},
    {"cordon", command_cordon, "Stop placing new VMs on a node or machine", "beta"},
    {"uncordon", command_uncordon, "Allow new VMs on a node or machine again", "beta"},
    {"drain", command_drain, "Cordon a node or machine and move its VMs elsewhere", "beta"},
    {"join-token", command_join_token, "Manage the tokens that let new nodes join", NULL},
    {.name = "Signing in:"},
    {"login", command_login, "Sign in with an invite code", "fly-invite-1.…"},
    {"context", command_context, "Manage the clusters that you are signed in to", NULL},
    {"invite", command_invite, "Create a one-time invite code for a user", "ada"},
    {"token", command_token, "Manage access tokens", NULL},
    {.name = "Others:"},
    {"rpc", command_rpc, "List, describe and call RPC methods; show metrics and health", NULL},
    {"version", command_version, "Show the versions of flyrpc and the edge", NULL},
};

/* "flyrpc --vm-region SIN --vm-memory 6 --vm-cores 4", as fly-light had it: it knew one command. */
static bool is_launch(int argc, char **argv)
{
    for (int i = 1; i < argc && argv[1][0] == '-' && strcmp(argv[i], "--") != 0; i++) {
        if (strncmp(argv[i], "--vm-", 5) == 0) {
            return true;
        }
    }
    return false;
}

static void on_signal(int number)
{
    static volatile sig_atomic_t seen;

    (void)number;
    /* the second time, or while nothing is on its way: there is nothing to say */
    if (seen != 0 || session_idle()) {
        _exit(EXIT_INTERRUPTED);
    }
    seen = 1;
    session_interrupt();
}

int main(int argc, char **argv)
{
    struct sigaction action = {.sa_handler = on_signal};

    fly_program_begin("flyrpc");
    (void)sigaction(SIGINT, &action, NULL);
    (void)sigaction(SIGTERM, &action, NULL);
    if (argc >= 2 && (strcmp(argv[1], "--version") == 0 || strcmp(argv[1], "-V") == 0)) {
        argv[1] = (char *)(uintptr_t) "version";
    }
    if (is_launch(argc, argv)) {
        /* its name may stand behind its options */
        bool named = strcmp(argv[argc - 1], "launch") == 0 && argv[argc - 2][0] != '-';
        argv[argc - named] = NULL;
        return command_launch(argc - named, argv);
    }
    return command_dispatch("flyrpc", "The command-line client for a Flylight cluster.", commands,
                            FLY_ARRAY_COUNT(commands), argc, argv);
}

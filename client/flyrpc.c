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
    {"deploy", command_deploy, "A folder, git repository or image, as an app that runs", "./shop"},
    {"apps", command_apps, "What was deployed: list it; destroy an app", NULL},
    {"ps", command_ps, "The copies of an app", "shop"},
    {"releases", command_releases, "Releases of an app that can come back", "shop"},
    {"rollback", command_rollback, "Go back to one of them", "shop"},
    {"scale", command_scale, "More, fewer, larger or smaller copies of an app",
     "shop 3 --memory 512MB"},
    {"secrets", command_secrets, "Variables that all releases of an app have", NULL},
    {"run", command_run, "One more program with an app's files, once", "shop -- ./migrate"},
    {.name = "VMs:"},
    {"launch", command_launch, "Launch a VM, durably and once, and run a program in it",
     "--region SIN --memory 6 --cores 4 -- sleep 60"},
    {"list", command_list, "VMs", "--region SIN"},
    {"ls", command_list, NULL, NULL},
    {"status", command_status, "One VM", "web"},
    {"stop", command_stop, "Stop the program in a VM", "web"},
    {"start", command_start, "Start it again", "web"},
    {"restart", command_restart, "Stop and start it", "web"},
    {"destroy", command_destroy, "Destroy a VM for good", "web"},
    {"cancel", command_cancel, "Settle a launch whose outcome is not known", "order-17"},
    {.name = "Inside VMs:"},
    {"open", command_open, "Where the program in a VM answers", "web"},
    {"logs", command_logs, "What the program in a VM prints", "web --follow"},
    {"exec", command_exec, "One more program in a VM, or a shell",
     "web -- tar x -C /data <files.tar"},
    {"stats", command_stats, "What VMs take: cores, memory, processes, disk", NULL},
    {"volume", command_volume, "Disks that outlive VMs: list, snapshot, restore, remove", NULL},
    {"images", command_images, "Images that hosts keep; remove what no VM uses", NULL},
    {.name = "Jobs:"},
    {"work", command_work, "Queues of jobs: put them, be a worker, see what came of them", NULL},
    {.name = "Room:"},
    {"regions", command_regions, "Regions with their machines and what is free", NULL},
    {"region", command_region_change, "Add a site of your own", NULL},
    {"machines", command_machines, "Machines with what is free on each", "--region SIN"},
    {"place", command_place_vm, "Where a launch would go now, and how many more fit",
     "--region SIN --memory 6 --cores 4"},
    {"why", command_why, "Why machines do not take a VM", "--region SIN --memory 600 --cores 4"},
    {"quota", command_quota, "What people may have: list, set, remove", NULL},
    {.name = "Events:"},
    {"watch", command_watch, "Every change, as it happens, once", "--for name=web"},
    {"top", command_top, "The cluster on the terminal, live: regions, machines, members", NULL},
    {"dash", command_dash, "Where the dashboard is", "--open"},
    {"history", command_history, "What happened, and who asked for it", "--since 24h"},
    {"trace", command_trace, "What a request, or those of a VM, led to at each node", "web"},
    {.name = "Nodes:"},
    {"doctor", command_doctor, "What is wrong, and the line that mends it", NULL},
    {"members", command_members, "The nodes of the cluster", NULL},
    {"store", command_replicas, "The etcd members, and which nodes may fail", NULL},
    {"replicas", command_replicas, NULL, NULL},
    {"slice", command_slice, "Slices: list, move, forget one that is lost", NULL},
    {"cordon", command_cordon, "Give no new VM to a node or a machine", "beta"},
    {"uncordon", command_uncordon, "Give it VMs again", "beta"},
    {"drain", command_drain, "Cordon it, and move its VMs elsewhere", "beta"},
    {"join-token", command_join_token, "Let new nodes in: create, list or revoke join tokens",
     NULL},
    {.name = "Signing in:"},
    {"login", command_login, "Sign in with an invite", "fly-invite-1.…"},
    {"context", command_context, "The clusters you signed in to: list, use, remove", NULL},
    {"invite", command_invite, "Let a person in: one word to sign in with, once", "ada"},
    {"token", command_token, "Access tokens: create, narrow, list, revoke, inspect", NULL},
    {.name = "Others:"},
    {"rpc", command_rpc, "Any method of any server: list, describe, call; metrics, health", NULL},
    {"version", command_version, "Version of this program and of the edge", NULL},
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
    return command_dispatch("flyrpc", "The client of a Flylight cluster.", commands,
                            FLY_ARRAY_COUNT(commands), argc, argv);
}

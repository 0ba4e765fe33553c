/*
 * flyrpc - the client: a table of subcommands, one file each, over libflyrpc (client/lib).
 *
 * Exit codes: client/lib/exits.h. An interrupt ends the call under way; the command then says what
 * is known about it and leaves with 130.
 */
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "client/command/command.h"
#include "client/work/work.h"
#include "proto/base/check.h"
#include "proto/base/program.h"

const char *argp_program_version = "flyrpc " FLY_VERSION;

static const struct command_entry commands[] = {
    {"regions", command_regions, "Regions with their machines and what is free"},
    {"region", command_region_change, "Add a site of your own"},
    {"machines", command_machines, "Machines with what is free on each"},
    {"deploy", command_deploy, "A folder, git repository or image, as an app that runs"},
    {"apps", command_apps, "What was deployed: list it; destroy an app"},
    {"ps", command_ps, "The copies of an app"},
    {"releases", command_releases, "Releases of an app that can come back"},
    {"rollback", command_rollback, "Go back to one of them"},
    {"scale", command_scale, "More, fewer, larger or smaller copies of an app"},
    {"secrets", command_secrets, "Variables that all releases of an app have"},
    {"run", command_run, "One more program with an app's files, once"},
    {"launch", command_launch, "Launch a VM, durably and once, and run a program in it"},
    {"place", command_place_vm, "Where a launch would go now, and how many more fit"},
    {"why", command_why, "Why machines do not take a VM"},
    {"list", command_list, "VMs"},
    {"ls", command_list, NULL},
    {"status", command_status, "One VM"},
    {"logs", command_logs, "What the program in a VM prints"},
    {"exec", command_exec, "One more program in a VM, or a shell"},
    {"stats", command_stats, "What VMs take: cores, memory, processes, disk"},
    {"images", command_images, "Images that hosts keep; remove what no VM uses"},
    {"volume", command_volume, "Disks that outlive VMs: list, snapshot, restore, remove"},
    {"stop", command_stop, "Stop the program in a VM"},
    {"start", command_start, "Start it again"},
    {"restart", command_restart, "Stop and start it"},
    {"open", command_open, "Where the program in a VM answers"},
    {"destroy", command_destroy, "Destroy a VM for good"},
    {"cancel", command_cancel, "Settle a launch whose outcome is not known"},
    {"work", command_work, "Queues of jobs: put them, be a worker, see what came of them"},
    {"history", command_history, "What happened, and who asked for it"},
    {"trace", command_trace, "What a request, or those of a VM, led to at each node"},
    {"watch", command_watch, "Every change, as it happens, once"},
    {"top", command_top, "The cluster on the terminal, live: regions, machines, members"},
    {"cordon", command_cordon, "Give no new VM to a node or a machine"},
    {"uncordon", command_uncordon, "Give it VMs again"},
    {"drain", command_drain, "Cordon it, and move its VMs elsewhere"},
    {"doctor", command_doctor, "What is wrong, and the line that mends it"},
    {"members", command_members, "The nodes of the cluster"},
    {"dash", command_dash, "Where the dashboard is"},
    {"slice", command_slice, "Slices: list them; forget one that is lost"},
    {"replicas", command_replicas, "Copies of slices: who keeps them, what may die"},
    {"join-token", command_join_token, "Let new nodes in: create, list or revoke join tokens"},
    {"invite", command_invite, "Let a person in: one word to sign in with, once"},
    {"login", command_login, "Sign in with such a word"},
    {"context", command_context, "The clusters you signed in to: list, use, remove"},
    {"token", command_token, "Access tokens: create, narrow, list, revoke, inspect"},
    {"quota", command_quota, "What people may have: list, set, remove"},
    {"rpc", command_rpc, "Any method of any server: list, describe, call; metrics, health"},
    {"version", command_version, "Version of this program and of the edge"},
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

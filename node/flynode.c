/* flynode - the daemon: the RPC cluster with the app platform plugged in. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/cluster/join/founding.h"
#include "node/command_line.h"
#include "node/loop/features.h"
#include "node/platform/hooks.h"
#include "node/platform/host_probe.h"
#include "node/platform/net/private/control.h"
#include "node/platform/net/private/daemon.h"
#include "node/platform/runtime/agent/probe.h"
#include "node/slice/accept_loss.h"
#include "proto/base/program.h"

static int run_probe(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"runtime", OPTION_FIRST, "PATH", 0, "OCI runtime for VM containers [crun]", 0},
        {0},
    };
    struct node_config config;
    struct config_agent agent;
    struct fly_error error;

    if (config_load_run(&config, &error) != FLY_OK) {
        command_line_die(&error);
    }
    command_line_settings(
        argc, argv, &config, options, (struct fly_help){.example = "--runtime /usr/sbin/runc"},
        "Tests whether this machine can run containers, and changes nothing.\vExit "
        "code 0: it can. 1: it cannot, and the cause is printed.");
    if (config_take_agent(&config, &agent, &error) != FLY_OK) {
        command_line_die(&error);
    }
    const enum runtime_obstacle obstacle = node_runtime_obstacle(&config);
    if (obstacle != RUNTIME_NO_OBSTACLE) {
        (void)puts(runtime_obstacle_text(obstacle));
        return EXIT_FAILURE;
    }
    (void)puts("this machine can run containers");
    (void)fflush(stdout);
    const Fly__V1__DatabaseGuard guard = probe_database_guard();
    if (guard != FLY__V1__DATABASE_GUARD__DATABASE_GUARD_UNKNOWN) {
        (void)fprintf(stderr, "%s\n",
                      guard == FLY__V1__DATABASE_GUARD__DATABASE_GUARD_PERMISSION
                          ? "fanotify's permission events stop a second database server"
                          : "mounts stop a second database server, because the kernel has no "
                            "permission events");
    }
    return EXIT_SUCCESS;
}

static const struct node_command commands[] = {
    {"dev", command_line_dev, "run everything in one process, on loopback"},
    {"init", init_run, "create a cluster, its keys and a join token"},
    {"join", join_run, "join this machine to a cluster"},
    {"run", command_line_run, "run a cluster node"},
    {"reload", command_line_reload, "make a running node read its machines file again"},
    {"probe", run_probe, "test whether this machine can run containers"},
    {"check", command_line_check, "verify the logs in a state directory"},
    {"accept-loss", accept_loss_run, "resume a quarantined slice without its lost events"},
    {"version", command_line_version, "print the version"},
    {NULL, NULL, NULL},
};

int main(int argc, char **argv)
{
    fly_program_begin("flynode");
    if (argc > 1 && strcmp(argv[1], CARRIER_COMMAND) == 0) {
        return carrier_daemon_main();
    }
    node_add_platform(&app_platform);
    return command_line_main(commands, argc, argv);
}

/*
 * core_node - a node that consists of the RPC cluster alone. It links none of the app platform, so
 * its build fails as soon as the cluster uses the platform directly.
 */
#include "node/cluster/join/founding.h"
#include "node/command_line.h"
#include "proto/base/program.h"

int main(int argc, char **argv)
{
    static const struct node_command commands[] = {
        {"init", init_run, "create a cluster"},
        {"join", join_run, "join a cluster"},
        {"run", command_line_run, "run a node without apps"},
        {NULL, NULL, NULL},
    };

    fly_program_begin("fly_core_node");
    return command_line_main(commands, argc, argv);
}

/*
 * dev_next - what `flynode dev` says when it serves: lines for another shell, ready to paste.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/cluster/join/founding.h"
#include "node/cluster/join/founding_parts.h"
#include "proto/base/clock.h"

/* "export PATH=…" unless the programs are found already. */
static void say_path(void)
{
    const char *path = getenv("PATH");
    char program[4096];
    ssize_t size = readlink("/proc/self/exe", program, sizeof program - 1);

    program[size > 0 ? size : 0] = '\0';
    char *name = strrchr(program, '/');
    if (name != NULL) {
        *name = '\0';
        if (path == NULL || strstr(path, program) == NULL) {
            (void)fprintf(stderr, "  export PATH='%s':\"$PATH\"\n", program);
        }
    }
}

/* For a shell, or a machine, that cannot read the folder. The node holds it meanwhile. */
static void say_invite(const char *state, const char *rpc)
{
    static struct identity identity;
    char text[CLUSTER_FILE_MAX];
    char invite[INVITE_TEXT_MAX];
    ssize_t size = -1;
    struct fly_error error;

    identity.folder = folder_part(state);
    if (folder_read(&identity.folder, CLUSTER_RECORD_FILE, text, sizeof text, &size, &error) ==
            FLY_OK &&
        size > 0 && cluster_record_decode(text, (size_t)size, &identity.record, &error) == FLY_OK &&
        founding_invite(&identity, rpc, fly_clock_wall_ms(), invite, &error) == FLY_OK) {
        (void)fprintf(stderr, "Or sign in once for all shells:\n\n  flyrpc login %s\n\n", invite);
    }
    folder_close(&identity.folder);
}

void founding_say_dev(const char *state, const char *rpc, const char *dashboard,
                      const char *runtime_obstacle)
{
    char *whole = realpath(state, NULL);
    const bool can_deploy = runtime_obstacle[0] == '\0';

    (void)fputs("\nPress Ctrl-C to stop the node. In another shell:\n\n", stderr);
    say_path();
    (void)fprintf(stderr,
                  "  export FLYRPC_EDGE=%s\n"
                  "  export FLYRPC_TOKEN=$(flyrpc token create --state '%s' --ttl 30d \\\n"
                  "    --scope regions,launch,run,exec,read,destroy,watch,admin)\n"
                  "%s"
                  "  flyrpc regions\n"
                  "  flyrpc launch --region SIN --memory 6 --cores 4\n"
                  "  flyrpc top\n\n",
                  rpc, whole != NULL ? whole : state,
                  can_deploy ? "  flyrpc deploy DIRECTORY\n" : "");
    if (!can_deploy) {
        (void)fprintf(stderr, "VMs only reserve capacity here, and apps cannot be deployed: %s\n\n",
                      runtime_obstacle);
    }
    say_invite(state, rpc);
    if (dashboard != NULL) {
        (void)fprintf(stderr,
                      "The dashboard is at %s. Sign in with the token: echo \"$FLYRPC_TOKEN\"\n\n",
                      dashboard);
    }
    free(whole);
}

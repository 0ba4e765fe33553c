/* script - runs volumes.sh, which with upgrades.sh is part of this program. */
#include <stdio.h>
#include <string.h>

#include "node/platform/runtime/agent/volume/volume.h"
#include "proto/base/sibling.h"
#include "proto/base/text.h"

enum { FIXED_ARGUMENTS = 6, MORE_MAX = 4, PATH_SIZE = PATH_MAX + VOLUME_PATH_SIZE };

static const char fly_volumes_script[] = {
#embed "upgrades.sh" suffix(, )
#embed "volumes.sh" suffix(, )
    '\0'};

const char *volumes_script(void)
{
    return fly_volumes_script;
}

void volumes_find_tool(char out[static PATH_MAX])
{
    if (!fly_find_sibling("flylayer", out)) {
        (void)snprintf(out, PATH_MAX, "flylayer"); /* the shell then reports it as missing */
    }
}

bool volume_script_run(struct agent *a, struct child_run *child, const char *verb,
                       const char *directory, const char *const *more, const char *words,
                       int stream)
{
    char tool[PATH_MAX];
    char path[PATH_SIZE];
    const char *argv[FIXED_ARGUMENTS + MORE_MAX + 1] = {"sh", "-c", volumes_script(),
                                                        tool, verb, path};

    volumes_find_tool(tool);
    (void)snprintf(path, sizeof path, "%s/volumes%s%s", a->dir, directory[0] != '\0' ? "/" : "",
                   directory);
    for (size_t i = 0; i < MORE_MAX && more[i] != NULL; i++) {
        argv[FIXED_ARGUMENTS + i] = more[i];
    }
    return child_run_stream(child, argv, words, stream);
}

void volume_script_error(char *words, char out[static VOLUME_FAILED_SIZE])
{
    words[strcspn(words, "\n")] = '\0';
    const char *prefix = strstr(words, ": ");
    fly_text_copy(prefix != NULL ? prefix + 2 : words, out, VOLUME_FAILED_SIZE, FLY_TEXT_LINE);
}

static void on_cleaned(struct child_run *child, int status)
{
    (void)child;
    (void)status;
}

void volumes_begin(struct agent *a)
{
    const char *const none[] = {NULL};
    char tool[PATH_MAX];

    volumes_find_tool(tool);
    volume_usage_watch(a, tool);
    if (a->volumes.cleans.watch.fd < 0) {
        a->volumes.cleans.ended = on_cleaned;
        (void)volume_script_run(a, &a->volumes.cleans, "clean", "", none, "/dev/null", -1);
    }
}

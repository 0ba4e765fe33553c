#include "node/platform/runtime/guest/options.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "node/platform/runtime/guest/env.h"
#include "node/platform/runtime/guest/told.h"

/* NULL: it is another option. */
static const char *value_of(const char *argument, const char *option)
{
    return strncmp(argument, option, strlen(option)) == 0 ? argument + strlen(option) : NULL;
}

static void add_group(const char *name, int index, struct user *user)
{
    FILE *file = fopen("/etc/group", "re");
    const bool found = user_add_group(name, file, user);

    if (file != NULL) {
        (void)fclose(file);
    }
    if (!found) {
        (void)fprintf(stderr, "the image has no group '%s'\n", name);
        told_no_group(index);
    }
}

/* runc sets this limit from outside while its Go runtime changes it, and sometimes loses the race.
 */
static void limit_files(const char *pair)
{
    char *rest = NULL;
    struct rlimit limit = {.rlim_cur = strtoull(pair, &rest, 10)};

    limit.rlim_max = strtoull(rest + (*rest == ':'), NULL, 10);
    if (setrlimit(RLIMIT_NOFILE, &limit) != 0) {
        (void)fprintf(stderr, "cannot set the limit of open files: %s\n", strerror(errno));
    }
}

void options_take(char **arguments, struct options *out)
{
    const char *user = arguments[1] != NULL ? value_of(arguments[0], "--user=") : NULL;
    const bool container = user != NULL && strcmp(arguments[1], "--container") == 0;
    int groups = 0;

    /* a session's TERM describes the caller's terminal */
    if (!env_take(user != NULL ? ENV_FILE_IN_DEV : ENV_FILE, getpid() != 1, arguments)) {
        told_refuse(errno);
    }
    out->command = arguments;
    if (user == NULL) {
        return;
    }
    if (!user_take(user, &out->found)) {
        (void)fprintf(stderr, "the image has no user '%s'\n", user);
        told_no_user();
    }
    out->user = &out->found;
    out->command = arguments + 1;
    while (container && out->command[1] != NULL) {
        const char *option = *out->command++;
        const char *group = value_of(option, "--group=");
        const char *surplus = value_of(option, "--surplus=");
        const char *files = value_of(option, "--files=");
        if (strcmp(option, "--") == 0) {
            return;
        }
        if (group != NULL) {
            add_group(group, groups++, &out->found);
        }
        if (surplus != NULL) {
            out->found.surplus = strtoull(surplus, NULL, 16);
        }
        if (files != NULL) {
            limit_files(files);
        }
        out->pid1 = out->pid1 || strcmp(option, "--pid1") == 0;
        out->null_input = out->null_input || strcmp(option, "--null-input") == 0;
    }
}

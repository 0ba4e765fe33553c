#include "client/command/lab/ssh_link.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/command/lab/held_env.h"
#include "client/command/reserve/guard.h"
#include "proto/base/check.h"
#include "proto/base/program.h"

#define PROXY_VARIABLE "FLY_SSH_PROGRAM" /* what a proxy's `ssh` really is */
#define DEPTH_VARIABLE "FLY_SSH_DEPTH"   /* a character for each proxy above this one */

enum { DEPTH_MAX = 16 };

static const char *search_path(void)
{
    const char *path = getenv("PATH");

    return path != NULL ? path : "/usr/local/bin:/usr/bin:/bin";
}

bool ssh_link_enter_path(char directory[static SCRATCH_PATH_SIZE],
                         void (*put)(const char *name, const char *value))
{
    char program[32];
    char link[SCRATCH_PATH_SIZE + sizeof "/ssh"];
    char *path = NULL;

    if (!scratch_folder(directory)) {
        return false;
    }
    /* Unlike the program's own path, this one outlasts an upgrade. */
    (void)snprintf(program, sizeof program, "/proc/%d/exe", (int)getpid());
    char *absolute = realpath(directory, NULL);
    (void)snprintf(link, sizeof link, "%s/ssh", directory);
    const bool is_linked = absolute != NULL && symlink(program, link) == 0;
    const int error = errno;
    if (is_linked) {
        FLY_CHECK(asprintf(&path, "%s:%s", absolute, search_path()) > 0);
        put("PATH", path);
    } else {
        scratch_remove(directory);
    }
    free(path);
    free(absolute);
    errno = error;
    return is_linked;
}

static bool links_here(const char *directory)
{
    char link[SCRATCH_PATH_SIZE + sizeof "/ssh"];
    struct stat its;
    struct stat ours;

    (void)snprintf(link, sizeof link, "%s/ssh", directory[0] != '\0' ? directory : ".");
    return stat(link, &its) == 0 && stat("/proc/self/exe", &ours) == 0 &&
           its.st_dev == ours.st_dev && its.st_ino == ours.st_ino;
}

void ssh_link_leave_path(void)
{
    char *all = strdup(search_path());
    char *kept = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&kept, &size);
    const char *gap = "";

    FLY_CHECK(all != NULL && out != NULL);
    for (char *rest = all; rest != NULL;) {
        const char *directory = strsep(&rest, ":");
        if (!links_here(directory)) {
            (void)fprintf(out, "%s%s", gap, directory);
            gap = ":";
        }
    }
    FLY_CHECK(fclose(out) == 0);
    held_env_set("PATH", kept);
    free(kept);
    free(all);
}

bool ssh_link_is_called(void)
{
    return strcmp(program_invocation_short_name, "ssh") == 0;
}

static char *find_ssh(void)
{
    for (const char *at = search_path();; at++) {
        const int size = (int)strcspn(at, ":");
        char *program = NULL;
        struct stat info;
        FLY_CHECK(asprintf(&program, "%.*s%sssh", size, at, size > 0 ? "/" : "./") > 0);
        if (stat(program, &info) == 0 && S_ISREG(info.st_mode) && access(program, X_OK) == 0) {
            return program;
        }
        free(program);
        at += size;
        if (*at == '\0') {
            return NULL;
        }
    }
}

char *ssh_link_enter_for_proxies(char directory[static SCRATCH_PATH_SIZE])
{
    char *program = find_ssh();

    if (program == NULL || !ssh_link_enter_path(directory, held_env_set)) {
        fly_program_say("warning: the connection to a jump host may be shared: %s",
                        strerror(errno));
        free(program);
        return NULL;
    }
    held_env_set(PROXY_VARIABLE, program);
    return program;
}

void ssh_link_become_proxy(int argc, char **argv)
{
    const char *program = getenv(PROXY_VARIABLE);
    const char *above = getenv(DEPTH_VARIABLE);
    char depth[DEPTH_MAX + 1];

    if (program == NULL) {
        return;
    }
    const char **words = calloc((size_t)argc + 2, sizeof *words);
    FLY_CHECK(words != NULL);
    words[0] = "ssh"; /* OpenSSH starts the next proxy by this name */
    words[1] = SSH_UNSHARED;
    memcpy((void *)(words + 2), (const void *)(argv + 1), (size_t)(argc - 1) * sizeof *words);
    /* A wrapper of ssh that looks for the real one in PATH would find the link for ever. */
    if (snprintf(depth, sizeof depth, "%s+", above != NULL ? above : "") >= DEPTH_MAX) {
        ssh_link_leave_path();
    }
    held_env_set(DEPTH_VARIABLE, depth);
    (void)execv(program, (char *const *)(uintptr_t)words);
    fly_program_say("cannot run %s: %s", program, strerror(errno));
    _exit(GUARD_CANNOT_RUN);
}

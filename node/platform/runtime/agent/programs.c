/*
 * programs - where the programs are that an agent needs, and whether the host has those that users
 * want to run.
 */
#include "node/platform/runtime/agent/programs.h"

#include <fcntl.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "node/platform/runtime/agent/agent_parts.h"
#include "node/platform/runtime/agent/probe.h"
#include "node/platform/runtime/agent/remote.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/sibling.h"
#include "proto/model/container/host_access.h"
#include "proto/model/workload.h"

static bool can_run(const char *path)
{
    return access(path, X_OK) == 0;
}

/* Of the host, VMs see /usr, and not where links lead out of it. */
static bool vm_can_run(const char *path)
{
    char real[PATH_MAX];

    return realpath(path, real) != NULL && strncmp(real, "/usr/", 5) == 0 && can_run(real);
}

static bool in_path(const char *program, bool (*suits)(const char *path))
{
    static const char standard[] = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
    char path[PATH_MAX];

    for (const char *at = standard; at[0] != '\0';) { /* as flykeeper looks for it */
        size_t size = strcspn(at, ":");
        (void)snprintf(path, sizeof path, "%.*s/%s", (int)size, at, program);
        if (suits(path)) {
            return true;
        }
        at += size + (at[size] == ':');
    }
    return false;
}

enum runtime_obstacle agent_obstacle(const char *runtime, const char *host_access)
{
    if (geteuid() != 0) {
        if (access(AGENT_SOCKET, W_OK) != 0) {
            return RUNTIME_NEEDS_ROOT;
        }
        return runtime == NULL ? RUNTIME_NO_OBSTACLE : RUNTIME_SET_WITHOUT_ROOT;
    }
    const enum runtime_obstacle obstacle = probe_kernel(); /* first: no package would help then */
    /* That file may grant containers the host's own IDs. */
    const bool is_avoidable =
        obstacle == RUNTIME_USER_IDS_DENIED &&
        access(host_access != NULL ? host_access : HOST_ACCESS_FILE, F_OK) == 0;
    if (obstacle != RUNTIME_NO_OBSTACLE && !is_avoidable) {
        return obstacle;
    }
    if (runtime != NULL) {
        return can_run(runtime) ? RUNTIME_NO_OBSTACLE : RUNTIME_NOT_EXECUTABLE;
    }
    return in_path("crun", can_run) ? RUNTIME_NO_OBSTACLE : RUNTIME_CRUN_MISSING;
}

uint8_t agent_database_guard(struct agent *a)
{
    return a == NULL ? 0 : a->remote != NULL ? remote_database_guard(a->remote) : a->database_guard;
}

enum runtime_obstacle agent_reported_obstacle(struct agent *a)
{
    return a->remote != NULL ? remote_obstacle(a->remote) : RUNTIME_NO_OBSTACLE;
}

/* --- what users want to run --- */

/* Whether VMs find it; what is not the host's counts as there. */
static bool is_there(const char *program)
{
    static const char *const of_host[] = {"/usr/", "/bin/", "/sbin/"};

    if (strchr(program, '/') == NULL) {
        return in_path(program, vm_can_run);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(of_host); i++) {
        if (strncmp(program, of_host[i], strlen(of_host[i])) == 0) {
            return vm_can_run(program);
        }
    }
    return true;
}

/* The next word of a line; "": there is none. */
static const char *take_word(const char *at, char out[static NAME_MAX + 1])
{
    at += strspn(at, " \t");
    size_t size = strcspn(at, " \t\r\n");

    (void)snprintf(out, NAME_MAX + 1, "%.*s", (int)size, at);
    return at + size;
}

struct user_folder {
    struct agent *agent;
    ProtobufCBinaryData digest;
};

/* The beginning of a file in a user's folder, and of nothing outside. False: there is none. */
static bool read_beginning(void *user, const char *path, char *out, size_t max)
{
    const struct user_folder *folder = user;
    struct open_how how = {.flags = O_RDONLY | O_CLOEXEC | O_NONBLOCK,
                           .resolve = RESOLVE_BENEATH | RESOLVE_NO_MAGICLINKS};
    char name[2 * FLY_WORKLOAD_SIZE + 1];

    if (folder->digest.len != FLY_WORKLOAD_SIZE) {
        return false;
    }
    fly_hex_encode(folder->digest.data, folder->digest.len, name);
    int dir = openat(folder->agent->folders.dir.fd, name, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int fd = dir >= 0 ? (int)syscall(SYS_openat2, dir, path, &how, sizeof how) : -1;
    ssize_t size = fd >= 0 ? read(fd, out, max - 1) : -1;
    out[size > 0 ? size : 0] = '\0';
    if (fd >= 0) {
        (void)close(fd);
    }
    if (dir >= 0) {
        (void)close(dir);
    }
    return size >= 0;
}

/* What runs a script of the folder: of "#!/usr/bin/env node" that is node. False: it is none. */
static bool read_interpreter(struct agent *a, const Fly__V1__Workload *w,
                             char out[static NAME_MAX + 1])
{
    static const char app[] = "/app/";
    const char *script = w->command[0];
    char line[NAME_MAX + 1];

    script += strncmp(script, app, sizeof app - 1) == 0 ? sizeof app - 1 : 0;
    if (strchr(w->command[0], '/') == NULL ||
        !read_beginning(&(struct user_folder){a, w->folder}, script, line, sizeof line) ||
        strncmp(line, "#!", 2) != 0) {
        return false;
    }
    const char *at = take_word(line + 2, out);
    while (strcmp(out, "/usr/bin/env") == 0 || out[0] == '-' || strchr(out, '=') != NULL) {
        at = take_word(at, out);
    }
    return out[0] != '\0';
}

enum fly_status programs_check(struct agent *a, struct fly_bytes description,
                               struct fly_error *error)
{
    uint8_t memory[WORKLOAD_ARENA_SIZE] __attribute__((aligned(16)));
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    const Fly__V1__Workload *w = NULL;
    char interpreter[NAME_MAX + 1];
    enum fly_status status = workload_check(description, &arena, &w, NULL, error);

    if (status == FLY_OK && w->subnet != 0 && !is_there("nft")) {
        return fly_error_set(error, FLY_UNIMPLEMENTED, "nft");
    }
    if (status != FLY_OK || w->n_command == 0 || w->image != NULL) {
        return status;
    }
    const char *program = read_interpreter(a, w, interpreter) ? interpreter : w->command[0];
    return is_there(program) ? FLY_OK : fly_error_set(error, FLY_UNIMPLEMENTED, "%s", program);
}

uint32_t programs_needed_runtimes(struct agent *a, const Fly__V1__Workload *w)
{
    struct user_folder folder = {a, w->folder};

    return runtimes_of_workload(w, &(struct runtimes_files){read_beginning, &folder});
}

uint32_t programs_missing_runtimes(void)
{
    uint32_t missing = 0;

    for (size_t i = 0; i < RUNTIMES_COUNT; i++) {
        missing |= is_there(runtimes_programs[i]) ? 0 : UINT32_C(1) << i;
    }
    return missing;
}

enum fly_status programs_find(struct agent *a, const struct agent_config *given,
                              struct fly_error *error)
{
    const enum runtime_obstacle obstacle = agent_obstacle(given->runtime, given->host_access);
    char useless[PATH_MAX];

    if (obstacle != RUNTIME_NO_OBSTACLE) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION, "%s", runtime_obstacle_text(obstacle));
    }
    if (given->useless == NULL && fly_find_sibling("flyuseless", useless)) {
        a->config.useless = strdup(useless);
        FLY_CHECK(a->config.useless != NULL);
    }
    if (given->keeper != NULL) {
        return fly_copy_string(a->keeper, sizeof a->keeper, given->keeper)
                   ? FLY_OK
                   : fly_error_set(error, FLY_INVALID_ARGUMENT,
                                   "the path to flykeeper is too long");
    }
    return fly_find_sibling("flykeeper", a->keeper)
               ? FLY_OK
               : fly_error_set(error, FLY_FAILED_PRECONDITION,
                               "flykeeper, which runs VMs, is missing: install it beside flynode");
}

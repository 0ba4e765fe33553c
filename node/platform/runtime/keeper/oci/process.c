#include "node/platform/runtime/keeper/oci/process.h"

#include <ctype.h>
#include <inttypes.h>
#include <linux/capability.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>

#include "node/platform/runtime/guest/user.h"
#include "node/platform/runtime/keeper/fs/installed.h"
#include "node/platform/runtime/keeper/oci/shares.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/file.h"
#include "proto/base/start_script.h"

/* The user's own come last: they win. An image may not have the host's language. */
static json_t *environment(const struct vm *vm, const char *terminal)
{
    json_t *all =
        json_pack("{s:s, s:s, s:s*, s:s}", "PATH",
                  "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME",
                  vm->layers != NULL ? USER_HOME : "/data", "LANG",
                  vm->layers != NULL ? NULL : "C.UTF-8", "HOSTNAME", vm->container.hostname);
    json_t *out = json_array();
    const char *name = NULL;
    json_t *value = NULL;

    if (vm->port != 0 && vm->container.port_variable) {
        (void)json_object_set_new(all, "PORT", json_sprintf("%u", vm->port));
    }
    if (vm->env != NULL) {
        (void)json_object_update(all, (json_t *)vm->env);
    }
    if (terminal != NULL) {
        (void)json_object_set_new(all, "TERM", json_string(terminal));
    }
    json_object_foreach(all, name, value)
    {
        (void)json_array_append_new(out, json_sprintf("%s=%s", name, json_string_value(value)));
    }
    json_decref(all);
    return out;
}

/* --- capabilities --- */

/* An image gets Docker's defaults. In a user namespace they apply only to the VM's own ids. */
json_t *process_capabilities(const struct vm *vm)
{
    if (vm->container.capabilities != NULL) {
        return json_deep_copy(vm->container.capabilities);
    }
    const char *script = json_string_value(json_array_get(vm->command, 2));
    if (vm->layers == NULL && script != NULL &&
        strncmp(script, START_SCRIPT_BUILD, strlen(START_SCRIPT_BUILD)) == 0) {
        return json_pack("[sssss]", "CAP_CHOWN", "CAP_DAC_OVERRIDE", "CAP_KILL", "CAP_SETGID",
                         "CAP_SETUID");
    }
    if (vm->layers == NULL && !vm->builder) {
        return json_array();
    }
    return json_pack("[sssssssssssssss*]", "CAP_CHOWN", "CAP_DAC_OVERRIDE", "CAP_FOWNER",
                     "CAP_FSETID", "CAP_KILL", "CAP_SETGID", "CAP_SETUID", "CAP_SETPCAP",
                     "CAP_NET_BIND_SERVICE", "CAP_NET_RAW", "CAP_SYS_CHROOT", "CAP_MKNOD",
                     "CAP_AUDIT_WRITE", "CAP_SETFCAP", vm->builder ? "CAP_SYS_ADMIN" : NULL);
}

/* Adds what flyinit needs to become the image's user, and returns the added ones as bits. */
static uint64_t add_surplus(json_t *capabilities)
{
    static const struct {
        const char *name;
        unsigned number;
    } needed[] = {{"CAP_CHOWN", CAP_CHOWN},     {"CAP_DAC_OVERRIDE", CAP_DAC_OVERRIDE},
                  {"CAP_SETGID", CAP_SETGID},   {"CAP_SETUID", CAP_SETUID},
                  {"CAP_SETPCAP", CAP_SETPCAP}, {"CAP_KILL", CAP_KILL}};
    uint64_t surplus = 0;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(needed); i++) {
        bool has = false;
        for (size_t k = 0; k < json_array_size(capabilities); k++) {
            has = has ||
                  strcmp(json_string_value(json_array_get(capabilities, k)), needed[i].name) == 0;
        }
        if (!has) {
            (void)json_array_append_new(capabilities, json_string(needed[i].name));
            surplus |= UINT64_C(1) << needed[i].number;
        }
    }
    return surplus;
}

/* --- resource limits --- */

static const char *const limit_names[] = {[RLIMIT_AS] = "as",
                                          [RLIMIT_CORE] = "core",
                                          [RLIMIT_CPU] = "cpu",
                                          [RLIMIT_DATA] = "data",
                                          [RLIMIT_FSIZE] = "fsize",
                                          [RLIMIT_LOCKS] = "locks",
                                          [RLIMIT_MEMLOCK] = "memlock",
                                          [RLIMIT_MSGQUEUE] = "msgqueue",
                                          [RLIMIT_NICE] = "nice",
                                          [RLIMIT_NOFILE] = "nofile",
                                          [RLIMIT_NPROC] = "nproc",
                                          [RLIMIT_RSS] = "rss",
                                          [RLIMIT_RTPRIO] = "rtprio",
                                          [RLIMIT_RTTIME] = "rttime",
                                          [RLIMIT_SIGPENDING] = "sigpending",
                                          [RLIMIT_STACK] = "stack"};

static json_int_t open_files_max(void)
{
    char text[32];
    const bool known =
        fly_file_read_text(AT_FDCWD, "/proc/sys/fs/nr_open", FILE_FOLLOW, text, sizeof text) > 0;

    return known ? strtoll(text, NULL, 10) : 1 << 20;
}

/* The highest value that the runtime can set. */
static json_int_t ceiling(size_t resource)
{
    struct rlimit own = {RLIM_INFINITY, RLIM_INFINITY};

    if (prctl(PR_CAPBSET_READ, CAP_SYS_RESOURCE) != 1) {
        (void)getrlimit((__rlimit_resource_t)resource, &own);
    } else if (resource == RLIMIT_NOFILE) {
        return open_files_max();
    }
    return own.rlim_max > PROCESS_UNLIMITED ? PROCESS_UNLIMITED : (json_int_t)own.rlim_max;
}

/* `which`: 0 for the soft limit, 1 for the hard one. */
static json_int_t requested(const json_t *pair, size_t which)
{
    const json_int_t value = json_integer_value(json_array_get(pair, which));

    return value < 0 ? PROCESS_UNLIMITED : value;
}

static json_int_t granted(const json_t *pair, size_t resource, size_t which)
{
    const json_int_t most = ceiling(resource);

    return requested(pair, which) < most ? requested(pair, which) : most;
}

static json_t *limits(const struct vm *vm)
{
    json_t *list = json_array();

    for (size_t i = 0; i < FLY_ARRAY_COUNT(limit_names); i++) {
        const json_t *pair = json_object_get(vm->container.ulimits, limit_names[i]);
        char type[32];
        if (pair == NULL) {
            continue;
        }
        (void)snprintf(type, sizeof type, "RLIMIT_%s", limit_names[i]);
        for (char *at = type; *at != '\0'; at++) {
            *at = (char)toupper((unsigned char)*at);
        }
        (void)json_array_append_new(list,
                                    json_pack("{s:s, s:I, s:I}", "type", type, "soft",
                                              granted(pair, i, 0), "hard", granted(pair, i, 1)));
    }
    return list;
}

bool process_limits_lowered(const struct vm *vm, char *note, size_t size)
{
    size_t used = 0;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(limit_names); i++) {
        const json_t *pair = json_object_get(vm->container.ulimits, limit_names[i]);
        if (pair != NULL && requested(pair, 1) > ceiling(i)) {
            fly_text_append(note, size, &used, "%s %s %lld",
                            used == 0 ? "ulimits lowered to this host's maximum:" : ",",
                            limit_names[i], ceiling(i));
        }
    }
    return used > 0;
}

/* --- the command line --- */

const char *process_init_path(const struct vm *vm)
{
    return vm->layers != NULL ? "/dev/.fly/init" : "/run/flyinit";
}

static const char *begins_in(const struct vm *vm)
{
    return vm->folder != NULL           ? "/app"
           : vm->layers == NULL         ? "/data"
           : vm->image_start[0] != '\0' ? vm->image_start
                                        : "/";
}

static void add_container_options(json_t *args, const struct vm_container *c, uint64_t surplus)
{
    const json_t *files = json_object_get(c->ulimits, limit_names[RLIMIT_NOFILE]);

    (void)json_array_append_new(args, json_string("--container"));
    for (size_t i = 0; i < json_array_size(c->groups); i++) {
        (void)json_array_append_new(
            args, json_sprintf("--group=%s", json_string_value(json_array_get(c->groups, i))));
    }
    if (surplus != 0) {
        (void)json_array_append_new(args, json_sprintf("--surplus=%" PRIx64, surplus));
    }
    if (files != NULL) {
        (void)json_array_append_new(args, json_sprintf("--files=%lld:%lld",
                                                       granted(files, RLIMIT_NOFILE, 0),
                                                       granted(files, RLIMIT_NOFILE, 1)));
    }
    if (c->pid1) {
        (void)json_array_append_new(args, json_string("--pid1"));
    }
    if (!c->tty && !c->stdin_open) {
        (void)json_array_append_new(args, json_string("--null-input"));
    }
    (void)json_array_append_new(args, json_string("--"));
}

/* flyinit becomes the image's user, whom only the image knows. */
static json_t *arguments(const struct vm *vm, const json_t *command, uint64_t surplus)
{
    json_t *args = json_pack("[s]", process_init_path(vm));

    if (vm->layers != NULL) {
        (void)json_array_append_new(args, json_sprintf("--user=%s", vm->user));
    }
    if (vm->container.given) {
        add_container_options(args, &vm->container, surplus);
    }
    (void)json_array_extend(args, (json_t *)command);
    if (vm->layers != NULL || json_array_size(command) < 3) {
        return args;
    }
    const size_t script = json_array_size(args) - json_array_size(command) + 2;
    /* stored releases and old clients still bring a copy step that would erase volumes */
    const char *rest = start_script_after_old_copy(json_string_value(json_array_get(args, script)));
    if (rest != NULL) {
        (void)json_array_set_new(args, script, json_sprintf("%s%s", start_script_copy, rest));
    }
    json_t *listing = installed_add_listing(vm, json_string_value(json_array_get(args, script)));
    if (listing != NULL) {
        (void)json_array_set_new(args, script, listing);
    }
    return args;
}

json_t *process_describe(const struct vm *vm, const json_t *command, const char *terminal)
{
    json_t *set = process_capabilities(vm);
    const uint64_t surplus = vm->container.given ? add_surplus(set) : 0;
    json_t *all =
        json_pack("{s:b, s:{s:i, s:i}, s:o, s:o, s:s, s:b, s:{s:O, s:O, s:o, s:[], s:[]}}",
                  "terminal", terminal != NULL, "user", "uid", 0, "gid", 0, "args",
                  arguments(vm, command, surplus), "env", environment(vm, terminal), "cwd",
                  begins_in(vm), "noNewPrivileges", vm->container.no_new_privileges, "capabilities",
                  "bounding", set, "effective", set, "permitted", set, "inheritable", "ambient");

    if (json_object_size(vm->container.ulimits) > 0) {
        (void)json_object_set_new(all, "rlimits", limits(vm));
    }
    if (shares_memory(vm)) {
        (void)json_object_set_new(all, "oomScoreAdj", json_integer(OOM_SCORE_SHARED));
    }
    return all;
}

#include "node/keeper/oci/bundle.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/guest/env.h"
#include "node/guest/user.h"
#include "node/keeper/fs/app_mounts.h"
#include "node/keeper/fs/app_share.h"
#include "node/keeper/fs/root.h"
#include "node/keeper/oci/seccomp.h"
#include "node/keeper/oci/shares.h"
#include "proto/base/check.h"
#include "proto/base/start_script.h"

static json_t *strings(const char *const *list)
{
    json_t *out = json_array();

    for (; *list != NULL; list++) {
        (void)json_array_append_new(out, json_string(*list));
    }
    return out;
}

/* --- process --- */

/* The user's own come last: they win. An image may not have the host's language. */
static json_t *environment(const struct vm *vm)
{
    json_t *all = json_pack("{s:s, s:s, s:s*, s:s}", "PATH",
                            "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME",
                            vm->layers != NULL ? USER_HOME : "/data", "LANG",
                            vm->layers != NULL ? NULL : "C.UTF-8", "HOSTNAME", vm->name);
    json_t *out = json_array();
    const char *name = NULL;
    json_t *value = NULL;

    if (vm->port != 0) {
        (void)json_object_set_new(all, "PORT", json_sprintf("%u", vm->port));
    }
    if (vm->env != NULL) {
        (void)json_object_update(all, (json_t *)vm->env);
    }
    json_object_foreach(all, name, value)
    {
        (void)json_array_append_new(out, json_sprintf("%s=%s", name, json_string_value(value)));
    }
    json_decref(all);
    return out;
}

/* What images expect of their root: it prepares folders, and becomes another user. All of it ends
 * at the VM's own ids. Of what Docker gives besides, raw sockets are left out for the kernel's
 * sake; the rest is refused by seccomp.h, or means nothing in a user namespace. */
static json_t *capabilities(const struct vm *vm)
{
    static const char *const none[] = {NULL};
    static const char *const of_images[] = {
        "CAP_CHOWN",  "CAP_DAC_OVERRIDE", "CAP_FOWNER",  "CAP_FSETID",           "CAP_KILL",
        "CAP_SETGID", "CAP_SETUID",       "CAP_SETPCAP", "CAP_NET_BIND_SERVICE", NULL};
    const char *const *list = vm->layers != NULL ? of_images : none;

    return json_pack("{s:o, s:o, s:o, s:[], s:[]}", "bounding", strings(list), "effective",
                     strings(list), "permitted", strings(list), "inheritable", "ambient");
}

static const char *begins_in(const struct vm *vm)
{
    return vm->folder != NULL           ? "/app"
           : vm->layers == NULL         ? "/data"
           : vm->image_start[0] != '\0' ? vm->image_start
                                        : "/";
}

/* flyinit becomes the image's user, whom only the image knows. */
static json_t *arguments(const struct vm *vm, const json_t *command)
{
    json_t *args = json_pack("[s]", "/run/flyinit");

    if (vm->layers != NULL) {
        (void)json_array_append_new(args, json_sprintf("--user=%s", vm->user));
    }
    (void)json_array_extend(args, (json_t *)command);
    /* stored releases and old clients still bring a copy step that would erase volumes */
    const char *rest = start_script_after_old_copy(json_string_value(json_array_get(command, 2)));
    if (rest != NULL && vm->layers == NULL) {
        (void)json_array_set_new(args, json_array_size(args) - json_array_size(command) + 2,
                                 json_sprintf("%s%s", start_script_copy, rest));
    }
    return args;
}

static json_t *process(const struct vm *vm, const json_t *command, json_t *env, bool terminal)
{
    json_t *all =
        json_pack("{s:b, s:{s:i, s:i}, s:o, s:o, s:s, s:b, s:o}", "terminal", (int)terminal, "user",
                  "uid", 0, "gid", 0, "args", arguments(vm, command), "env", env, "cwd",
                  begins_in(vm), "noNewPrivileges", 1, "capabilities", capabilities(vm));

    if (shares_memory(vm)) {
        (void)json_object_set_new(all, "oomScoreAdj", json_integer(OOM_SCORE_SHARED));
    }
    return all;
}

static char *text_of(json_t *all)
{
    FLY_CHECK(all != NULL);
    char *text = json_dumps(all, JSON_INDENT(1));

    json_decref(all);
    FLY_CHECK(text != NULL);
    return text;
}

char *bundle_process(const struct vm *vm, const json_t *command, const char *terminal)
{
    json_t *env = environment(vm);

    if (terminal != NULL) {
        (void)json_array_append_new(env, json_sprintf("TERM=%s", terminal));
    }
    return text_of(process(vm, command, env, terminal != NULL));
}

/* --- mounts --- */

static void add_mount(json_t *mounts, const char *type, const char *source, const char *target,
                      const char *options)
{
    json_t *list = json_array();

    for (size_t size = 0; *options != '\0'; options += size + (options[size] == ',')) {
        size = strcspn(options, ",");
        (void)json_array_append_new(list, json_stringn(options, size));
    }
    (void)json_array_append_new(mounts, json_pack("{s:s, s:s, s:s, s:o}", "destination", target,
                                                  "type", type, "source", source, "options", list));
}

static const char *const bind_read_only = "rbind,ro,nosuid,nodev";

/* What a VM without an image finds: the host's programs, and places of its own. */
static void add_host(json_t *mounts, const struct bundle_host *host)
{
    char path[PATH_MAX];

    if (host->site != NULL) {
        add_mount(mounts, "bind", host->site, "/run/flysite", bind_read_only);
    }
    add_mount(mounts, "bind", "/usr", "/usr", bind_read_only);
    for (size_t i = 0; host->etc[i] != NULL; i++) {
        add_mount(mounts, "bind", host->etc[i], host->etc[i], bind_read_only);
    }
    (void)snprintf(path, sizeof path, "%s/%s", host->folder,
                   host->shared_app ? APP_SHARE_DATA : "data");
    add_mount(mounts, "bind", path, "/data", "bind,rw,nosuid,nodev");
}

/* Inserts a bind mount at `first` or later: an outer directory before those that it would cover. */
static void insert_bind(json_t *mounts, size_t first, const char *source, const char *target,
                        const char *mode)
{
    size_t at = json_array_size(mounts);

    while (at > first && json_string_length(json_object_get(json_array_get(mounts, at - 1),
                                                            "destination")) > strlen(target)) {
        at--;
    }
    (void)json_array_insert_new(mounts, at,
                                json_pack("{s:s, s:s, s:s, s:[s, s, s, s]}", "destination", target,
                                          "type", "bind", "source", source, "options", "bind", mode,
                                          "nosuid", "nodev"));
}

/* A volume below /app also appears in the start script's copy of /app. */
static void add_volumes(json_t *mounts, const struct vm *vm, const struct bundle_host *host)
{
    const size_t first = json_array_size(mounts);
    char source[PATH_MAX + 64];
    char in_copy[PATH_MAX];

    if (host->private_home) {
        (void)snprintf(source, sizeof source, "%s/bundle/" APP_MOUNTS_HOME, host->folder);
        insert_bind(mounts, first, source, START_SCRIPT_HOME_VIEW, "rw");
        insert_bind(mounts, first, source, START_SCRIPT_HOME, "rw");
    } else if (host->shared_app) {
        (void)snprintf(source, sizeof source, "%s/" APP_SHARE_HOME, host->folder);
        insert_bind(mounts, first, source, START_SCRIPT_HOME, "rw");
    }
    if (host->shared_app) {
        (void)snprintf(source, sizeof source, "%s/" APP_SHARE_APP, host->folder);
        insert_bind(mounts, first, source, START_SCRIPT_HOME "/app", "rw");
        if (host->private_home) {
            insert_bind(mounts, first, source, START_SCRIPT_HOME_VIEW "/app", "rw");
        }
    }
    for (size_t i = 0; i < json_array_size(vm->volumes); i++) {
        const json_t *volume = json_array_get(vm->volumes, i);
        const char *path = json_string_value(json_object_get(volume, "path"));
        const char *mode = json_is_true(json_object_get(volume, "read_only")) ? "ro" : "rw";
        (void)snprintf(source, sizeof source, "%s/bundle/" ROOT_VOLUME, host->folder, i);
        insert_bind(mounts, first, source, path, mode);
        if (host->private_home && start_script_path_below(path, "/app")) {
            (void)snprintf(in_copy, sizeof in_copy, START_SCRIPT_HOME "%s", path);
            insert_bind(mounts, first, source, in_copy, mode);
        }
    }
}

static void add_app(json_t *mounts, const struct vm *vm, const struct bundle_host *host)
{
    char source[PATH_MAX + 64];

    (void)snprintf(source, sizeof source, "%s/bundle/" APP_MOUNTS_SOURCE, host->folder);
    add_mount(mounts, "bind", json_array_size(vm->volumes) > 0 ? source : vm->folder, "/app",
              bind_read_only);
    if (host->private_home) {
        add_mount(mounts, "bind", source, START_SCRIPT_SOURCE_VIEW, bind_read_only);
    }
}

static json_t *mounts_of(const struct vm *vm, const struct bundle_host *host)
{
    static const struct {
        const char *type;
        const char *target;
        const char *options;
    } fresh[] = {
        {"proc", "/proc", "nosuid,noexec,nodev"},
        {"sysfs", "/sys", "nosuid,noexec,nodev,ro"},
        /* The JVM, Node, .NET and others size their heaps by the limits that they find here. */
        {"cgroup", "/sys/fs/cgroup", "nosuid,noexec,nodev,ro"},
        {"tmpfs", "/dev", "nosuid,strictatime,mode=755,size=65536k"},
        {"devpts", "/dev/pts", "nosuid,noexec,newinstance,ptmxmode=0666,mode=0620"},
        {"mqueue", "/dev/mqueue", "nosuid,noexec,nodev"},
    };
    /* what is in them counts as memory, where the kernel counts it */
    static const struct {
        const char *target;
        const char *options;
    } writable[] = {{"/dev/shm", "noexec,mode=1777"}, {"/tmp", "mode=1777"}, {"/run", "mode=755"}};
    size_t writable_count = vm->layers != NULL ? 1 : FLY_ARRAY_COUNT(writable);
    json_t *mounts = json_array();
    char options[128];

    for (size_t i = 0; i < FLY_ARRAY_COUNT(fresh); i++) {
        add_mount(mounts, fresh[i].type, fresh[i].type, fresh[i].target, fresh[i].options);
    }
    for (size_t i = 0; i < writable_count; i++) {
        (void)snprintf(options, sizeof options, "nosuid,nodev,%s,size=%llu", writable[i].options,
                       (unsigned long long)vm->memory_bytes);
        add_mount(mounts, "tmpfs", "tmpfs", writable[i].target, options);
    }
    add_mount(mounts, "bind", host->init, "/run/flyinit", bind_read_only);
    if (vm->env_file != NULL) {
        add_mount(mounts, "bind", vm->env_file, ENV_FILE, bind_read_only);
    }
    if (vm->layers == NULL) {
        add_host(mounts, host);
    }
    if (vm->folder != NULL) {
        add_app(mounts, vm, host);
    }
    add_volumes(mounts, vm, host);
    return mounts;
}

/* --- linux --- */

/* Only what this kernel can do: an OCI runtime refuses the rest, and the keeper has said so. */
static json_t *resources(const struct vm *vm, const struct bundle_host *host)
{
    const struct cgroup_limits *can = &host->limits;
    json_t *out = json_object();

    if (can->cores) {
        (void)json_object_set_new(out, "cpu", shares_cpu(vm, host->oom_group));
    }
    if (can->memory) {
        json_t *memory = json_pack("{s:I}", "limit", (json_int_t)vm->memory_bytes);
        if (can->swap) { /* memory and swap together: none */
            (void)json_object_set_new(memory, "swap", json_integer((json_int_t)vm->memory_bytes));
        }
        (void)json_object_set_new(out, "memory", memory);
        if (host->oom_group) {
            (void)json_object_set_new(out, "unified", json_pack("{s:s}", "memory.oom.group", "1"));
        }
    }
    if (can->processes) {
        (void)json_object_set_new(out, "pids",
                                  json_pack("{s:I}", "limit", (json_int_t)vm->processes_max));
    }
    return out;
}

static json_t *ids(const struct vm *vm)
{
    return json_pack("[{s:i, s:I, s:i}]", "containerID", 0, "hostID", (json_int_t)vm->ids, "size",
                     VM_IDS);
}

static json_t *linux_part(const struct vm *vm, const struct bundle_host *host)
{
    static const char *const masked[] = {"/proc/acpi",
                                         "/proc/asound",
                                         "/proc/kcore",
                                         "/proc/keys",
                                         "/proc/latency_stats",
                                         "/proc/scsi",
                                         "/proc/sched_debug",
                                         "/proc/timer_list",
                                         "/proc/timer_stats",
                                         "/sys/firmware",
                                         NULL};
    static const char *const read_only[] = {
        "/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys", "/proc/sysrq-trigger", NULL};

    return json_pack("{s:[{s:s}, {s:s}, {s:s}, {s:s}, {s:s}, {s:s}, {s:s}], s:o, s:o, s:s, s:o, "
                     "s:o, s:o, s:o, s:{s:s}}",
                     "namespaces", "type", "pid", "type", "ipc", "type", "uts", "type", "mount",
                     "type", "network", "type", "user", "type", "cgroup", "uidMappings", ids(vm),
                     "gidMappings", ids(vm), "cgroupsPath", host->cgroup, "resources",
                     resources(vm, host), "seccomp", seccomp_profile(), "maskedPaths",
                     strings(masked), "readonlyPaths", strings(read_only),
                     /* port 80 needs no capability: the network is the VM's own */
                     "sysctl", "net.ipv4.ip_unprivileged_port_start", "0");
}

char *bundle_config(const struct vm *vm, const struct bundle_host *host)
{
    bool image = vm->layers != NULL;
    json_t *command = host->shared_app ? app_share_command(vm) : json_deep_copy(vm->command);
    json_t *program = process(vm, command, environment(vm), false);

    json_decref(command);
    return text_of(json_pack("{s:s, s:{s:s, s:b}, s:s, s:o, s:o, s:o}", "ociVersion", "1.0.0",
                             "root", "path", image ? ROOT_FOLDER : "root", "readonly", (int)!image,
                             "hostname", vm->name, "process", program, "mounts",
                             mounts_of(vm, host), "linux", linux_part(vm, host)));
}

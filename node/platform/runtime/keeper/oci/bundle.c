#include "node/platform/runtime/keeper/oci/bundle.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/platform/runtime/guest/env.h"
#include "node/platform/runtime/keeper/fs/app_mounts.h"
#include "node/platform/runtime/keeper/fs/app_share.h"
#include "node/platform/runtime/keeper/fs/root.h"
#include "node/platform/runtime/keeper/fs/tmp_disk.h"
#include "node/platform/runtime/keeper/oci/process.h"
#include "node/platform/runtime/keeper/oci/public_root.h"
#include "node/platform/runtime/keeper/oci/seccomp.h"
#include "node/platform/runtime/keeper/oci/shares.h"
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

/* Jansson has no unsigned 64-bit numbers, so this edits the text. `member` cannot match inside a
 * JSON string, where its quotes would be escaped. Frees `text`. */
static char *with_unlimited(char *text, const char *member)
{
    char stand_in[64];
    const char *at = NULL;

    (void)snprintf(stand_in, sizeof stand_in, "%s%" PRId64, member, PROCESS_UNLIMITED);
    while ((at = strstr(text, stand_in)) != NULL) {
        char *next = NULL;
        FLY_CHECK(asprintf(&next, "%.*s%s%" PRIu64 "%s", (int)(at - text), text, member, UINT64_MAX,
                           at + strlen(stand_in)) > 0);
        free(text);
        text = next;
    }
    return text;
}

static char *text_of(json_t *all)
{
    FLY_CHECK(all != NULL);
    char *text = json_dumps(all, JSON_INDENT(1));

    json_decref(all);
    FLY_CHECK(text != NULL);
    return with_unlimited(with_unlimited(text, "\"soft\": "), "\"hard\": ");
}

char *bundle_process(const struct vm *vm, const json_t *command)
{
    return text_of(process_describe(vm, command, NULL));
}

/* --- mounts --- */

static json_t *mount_of(const char *type, const char *source, const char *target,
                        const char *options)
{
    json_t *list = json_array();

    for (size_t size = 0; *options != '\0'; options += size + (options[size] == ',')) {
        size = strcspn(options, ",");
        (void)json_array_append_new(list, json_stringn(options, size));
    }
    return json_pack("{s:s, s:s, s:s, s:o}", "destination", target, "type", type, "source", source,
                     "options", list);
}

static void add_mount(json_t *mounts, const char *type, const char *source, const char *target,
                      const char *options)
{
    (void)json_array_append_new(mounts, mount_of(type, source, target, options));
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

static size_t destination_length(const json_t *mount)
{
    return json_string_length(json_object_get(mount, "destination"));
}

/* Inserts at `first` or later: an outer directory before those that it would cover. */
static void insert_mount(json_t *mounts, size_t first, json_t *mount)
{
    size_t at = json_array_size(mounts);

    while (at > first &&
           destination_length(json_array_get(mounts, at - 1)) > destination_length(mount)) {
        at--;
    }
    (void)json_array_insert_new(mounts, at, mount);
}

static void insert_bind(json_t *mounts, size_t first, const char *source, const char *target,
                        const char *mode)
{
    char options[32];

    (void)snprintf(options, sizeof options, "bind,%s,nosuid,nodev", mode);
    insert_mount(mounts, first, mount_of("bind", source, target, options));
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

/* Among the volumes, which begin at `first`. The host's mounts already have their attributes. */
static void add_container(json_t *mounts, size_t first, const struct vm *vm,
                          const struct bundle_host *host)
{
    const json_t *binds = json_object_get(host->access, "binds");
    char text[PATH_MAX + 64];

    for (size_t i = 0; i < json_array_size(vm->container.tmpfs); i++) {
        const json_t *tmpfs = json_array_get(vm->container.tmpfs, i);
        (void)snprintf(text, sizeof text, "noexec,nosuid,nodev,%s",
                       json_string_value(json_object_get(tmpfs, "options")));
        insert_mount(
            mounts, first,
            mount_of("tmpfs", "tmpfs", json_string_value(json_object_get(tmpfs, "path")), text));
    }
    for (size_t i = 0; i < json_array_size(binds); i++) {
        const json_t *bind = json_array_get(binds, i);
        (void)snprintf(text, sizeof text, "%s/%s", host->folder,
                       json_string_value(json_object_get(bind, "source")));
        insert_mount(
            mounts, first,
            mount_of("bind", text, json_string_value(json_object_get(bind, "path")), "rbind"));
    }
}

static void add_kernel(json_t *mounts, const struct vm *vm)
{
    const char *const sys =
        vm->container.privileged ? "nosuid,noexec,nodev" : "nosuid,noexec,nodev,ro";
    const struct {
        const char *type;
        const char *target;
        const char *options;
    } fresh[] = {
        {"proc", "/proc", "nosuid,noexec,nodev"},
        {"sysfs", "/sys", sys},
        /* The JVM, Node, .NET and others size their heaps by the limits that they find here. */
        {"cgroup", "/sys/fs/cgroup", sys},
        {"tmpfs", "/dev", "nosuid,strictatime,mode=755,size=65536k"},
        {"devpts", "/dev/pts", "nosuid,noexec,newinstance,ptmxmode=0666,mode=0620,gid=5"},
        {"mqueue", "/dev/mqueue", "nosuid,noexec,nodev"},
    };

    for (size_t i = 0; i < FLY_ARRAY_COUNT(fresh); i++) {
        add_mount(mounts, fresh[i].type, fresh[i].type, fresh[i].target, fresh[i].options);
    }
}

static json_t *mounts_of(const struct vm *vm, const struct bundle_host *host)
{
    /* what is in them counts as memory, where the kernel counts it */
    static const struct {
        const char *target;
        const char *options;
    } writable[] = {{"/dev/shm", "noexec,mode=1777"}, {"/tmp", "mode=1777"}, {"/run", "mode=755"}};
    const size_t writable_count = vm->layers != NULL ? 1 : FLY_ARRAY_COUNT(writable);
    const uint64_t size =
        vm->container.shm_bytes > 0 ? (uint64_t)vm->container.shm_bytes : vm->memory_bytes;
    json_t *mounts = json_array();
    char options[128];

    add_kernel(mounts, vm);
    for (size_t i = 0; i < writable_count; i++) {
        if (vm->tmp_on_disk && strcmp(writable[i].target, "/tmp") == 0) {
            char source[PATH_MAX + sizeof TMP_DISK_MOUNT];
            (void)snprintf(source, sizeof source, "%s/" TMP_DISK_MOUNT, host->folder);
            add_mount(mounts, "bind", source, "/tmp", "bind,rw,nosuid,nodev");
            continue;
        }
        (void)snprintf(options, sizeof options, "nosuid,nodev,%s,size=%" PRIu64,
                       writable[i].options, size);
        add_mount(mounts, "tmpfs", "tmpfs", writable[i].target, options);
    }
    add_mount(mounts, "bind", host->init, process_init_path(vm), bind_read_only);
    if (vm->env_file != NULL) { /* a remount must keep the noexec of the host's /run */
        add_mount(mounts, "bind", vm->env_file, vm->layers != NULL ? ENV_FILE_IN_DEV : ENV_FILE,
                  "rbind,ro,nosuid,nodev,noexec");
    }
    if (vm->layers == NULL) {
        add_host(mounts, host);
    }
    if (vm->folder != NULL) {
        add_app(mounts, vm, host);
    }
    const size_t first = json_array_size(mounts);
    add_volumes(mounts, vm, host);
    add_container(mounts, first, vm, host);
    return mounts;
}

/* --- linux --- */

/* Only what this kernel can do: an OCI runtime refuses the rest, and the keeper has said so. */
static json_t *resources(const struct vm *vm, const struct bundle_host *host)
{
    const struct cgroup_limits *can = &host->limits;
    json_t *out = json_object();

    if (can->cores) {
        (void)json_object_set_new(out, "cpu", shares_cpu(vm, host->v2));
    }
    if (can->memory) {
        json_t *memory = json_pack("{s:I}", "limit", (json_int_t)vm->memory_bytes);
        if (can->swap) { /* memory and swap together: none */
            (void)json_object_set_new(memory, "swap", json_integer((json_int_t)vm->memory_bytes));
        }
        (void)json_object_set_new(out, "memory", memory);
    }
    if (vm->container.host_ids || json_array_size(vm->container.devices) > 0) {
        /* Without a user namespace, only this keeps a VM from making and opening a disk's node.
         * Runtimes add the standard devices. */
        json_t *rules =
            json_pack("[{s:b, s:s}]", "allow", vm->container.privileged, "access", "rwm");
        if (!vm->container.privileged) {
            (void)json_array_extend(rules, json_object_get(host->access, "devices"));
        }
        (void)json_object_set_new(out, "devices", rules);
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

static json_t *namespaces(const struct vm *vm, const struct bundle_host *host)
{
    const json_t *joined = json_object_get(host->access, "namespaces");
    const char *const types[] = {"pid",
                                 "ipc",
                                 "uts",
                                 "mount",
                                 vm->container.host_network ? NULL : "network",
                                 vm->container.host_ids ? NULL : "user",
                                 "cgroup"};
    json_t *list = json_array();

    for (size_t i = 0; i < FLY_ARRAY_COUNT(types); i++) {
        if (types[i] != NULL) {
            (void)json_array_append_new(list, json_pack("{s:s, s:O*}", "type", types[i], "path",
                                                        json_object_get(joined, types[i])));
        }
    }
    return list;
}

/* In the VM's own network, port 80 and ping need no capability. */
static json_t *sysctls(const struct vm *vm)
{
    json_t *all = vm_container_borrows_network(&vm->container)
                      ? json_object()
                      : json_pack("{s:s, s:s}", "net.ipv4.ip_unprivileged_port_start", "0",
                                  "net.ipv4.ping_group_range", "0 65535");

    for (size_t i = 0; i < json_array_size(vm->container.sysctls); i++) {
        const char *text = json_string_value(json_array_get(vm->container.sysctls, i));
        const size_t size = strcspn(text, "=");
        (void)json_object_setn_new(all, text, size, json_string(text + size + 1));
    }
    return all;
}

/* What a privileged container goes without. */
static json_t *confinement(const struct vm *vm)
{
    static const char *const masked[] = {"/proc/acpi",
                                         "/proc/asound",
                                         "/proc/interrupts",
                                         "/proc/kcore",
                                         "/proc/keys",
                                         "/proc/latency_stats",
                                         "/proc/scsi",
                                         "/proc/sched_debug",
                                         "/proc/timer_list",
                                         "/proc/timer_stats",
                                         "/sys/devices/virtual/powercap",
                                         "/sys/firmware",
                                         NULL};
    static const char *const read_only[] = {
        "/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys", "/proc/sysrq-trigger", NULL};
    json_t *capabilities = process_capabilities(vm);
    json_t *all =
        json_pack("{s:o, s:o, s:o}", "seccomp", seccomp_profile(capabilities, vm->builder),
                  "maskedPaths", strings(masked), "readonlyPaths", strings(read_only));

    json_decref(capabilities);
    return all;
}

static json_t *linux_part(const struct vm *vm, const struct bundle_host *host)
{
    json_t *all =
        json_pack("{s:o, s:s, s:o, s:o}", "namespaces", namespaces(vm, host), "cgroupsPath",
                  host->cgroup, "resources", resources(vm, host), "sysctl", sysctls(vm));

    if (!vm->container.host_ids) {
        (void)json_object_update_new(
            all, json_pack("{s:o, s:o}", "uidMappings", ids(vm), "gidMappings", ids(vm)));
    }
    if (!vm->container.privileged) {
        (void)json_object_update_new(all, confinement(vm));
    }
    return all;
}

char *bundle_config(const struct vm *vm, const struct bundle_host *host)
{
    const bool image = vm->layers != NULL;
    json_t *command =
        host->shared_app ? app_share_command(vm->command) : json_deep_copy(vm->command);
    json_t *program = process_describe(vm, command, vm->container.tty ? "xterm" : NULL);
    const char *root = !vm_uses_crun(vm) ? PUBLIC_ROOT : image ? ROOT_FOLDER : "root";

    json_decref(command);
    return text_of(json_pack("{s:s, s:{s:s, s:b}, s:s, s:o, s:o, s:o}", "ociVersion", "1.0.0",
                             "root", "path", root, "readonly", !image || vm->container.read_only,
                             "hostname", vm->container.hostname, "process", program, "mounts",
                             mounts_of(vm, host), "linux", linux_part(vm, host)));
}

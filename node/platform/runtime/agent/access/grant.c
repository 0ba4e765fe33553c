#include "node/platform/runtime/agent/access/grant.h"

#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>

#include "node/platform/runtime/agent/access/grant_path.h"
#include "node/platform/runtime/agent/access/policy.h"
#include "proto/base/check.h"
#include "proto/model/container/capability.h"
#include "proto/model/workload.h"

enum { MISSING_SIZE = 170 }; /* leaves room in a refusal for the machine and the file */

/* The kernel ignores these capabilities, wholly or for their usual purpose, in a user namespace. */
static bool needs_host_ids(uint64_t set)
{
    static const char *const names[] = {"LINUX_IMMUTABLE",
                                        "IPC_LOCK",
                                        "SYS_MODULE",
                                        "SYS_RAWIO",
                                        "SYS_PACCT",
                                        "SYS_NICE",
                                        "SYS_RESOURCE",
                                        "SYS_TIME",
                                        "SYS_TTY_CONFIG",
                                        "LEASE",
                                        "AUDIT_CONTROL",
                                        "AUDIT_READ",
                                        "MAC_OVERRIDE",
                                        "MAC_ADMIN",
                                        "SYSLOG",
                                        "WAKE_ALARM",
                                        "BLOCK_SUSPEND",
                                        "PERFMON",
                                        "BPF"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(names); i++) {
        if ((set & capability_parse(names[i])) != 0) {
            return true;
        }
    }
    return false;
}

/* Without a user namespace, a VM can have only the capabilities that the agent has. */
static enum fly_status limit_capabilities(uint64_t *set, struct fly_error *error)
{
    const bool all = *set == CAPABILITY_ALL;

    for (unsigned i = 0; i < CAPABILITY_COUNT; i++) {
        const uint64_t bit = UINT64_C(1) << i;
        if ((*set & bit) == 0 || prctl(PR_CAPBSET_READ, (unsigned long)i) == 1) {
            continue;
        }
        if (!all && (capability_defaults() & bit) == 0) {
            return fly_error_set(error, FLY_PERMISSION_DENIED,
                                 "the agent itself lacks the capability %s: add "
                                 "CapabilityBoundingSet=CAP_%s with `systemctl edit flyagent`",
                                 capability_name(i), capability_name(i));
        }
        *set &= ~bit;
    }
    return FLY_OK;
}

/* A broken policy file does not affect the containers that need no permission. */
static enum fly_status read_and_match(struct grant *g, const Fly__V1__Container *c,
                                      struct fly_error *error)
{
    void *memory = aligned_alloc(16, HOST_ACCESS_ARENA_SIZE);
    struct host_access wanted;
    char missing[MISSING_SIZE];

    FLY_CHECK(memory != NULL);
    struct fly_arena arena = fly_arena_over(memory, HOST_ACCESS_ARENA_SIZE);
    FLY_CHECK(host_access_wanted(c, &arena, &wanted));
    enum fly_status status = wanted.count > 0 ? policy_read(g->file, &g->policy, error) : FLY_OK;
    if (status == FLY_OK && !host_access_allows(g->policy, wanted, missing, sizeof missing)) {
        status = fly_error_set(error, FLY_PERMISSION_DENIED, "add %s to %s",
                               strcmp(missing, "{}") != 0 ? missing : "the path", g->file);
    }
    free(memory);
    return status;
}

static json_t *encode_strings(char *const *strings, size_t count)
{
    json_t *list = json_array();

    for (size_t i = 0; i < count; i++) {
        (void)json_array_append_new(list, json_string(strings[i]));
    }
    return list;
}

static json_t *encode_capabilities(uint64_t set)
{
    json_t *list = json_array();

    for (unsigned i = 0; i < CAPABILITY_COUNT; i++) {
        if ((set >> i & 1) != 0) {
            (void)json_array_append_new(list, json_sprintf("CAP_%s", capability_name(i)));
        }
    }
    return list;
}

/* The settings that need no permission. */
static json_t *encode_settings(const Fly__V1__Container *c)
{
    json_t *tmpfs = json_array();
    json_t *ulimits = json_object();

    for (size_t i = 0; i < c->n_tmpfs; i++) {
        (void)json_array_append_new(tmpfs, json_pack("{s:s, s:s}", "path", c->tmpfs[i]->path,
                                                     "options", c->tmpfs[i]->options));
    }
    for (size_t i = 0; i < c->n_ulimits; i++) {
        const Fly__V1__Ulimit *u = c->ulimits[i];
        (void)json_object_set_new(ulimits, u->name,
                                  json_pack("[I, I]", (json_int_t)u->soft, (json_int_t)u->hard));
    }
    json_t *all = json_pack(
        "{s:b, s:o, s:s, s:o, s:I, s:b, s:o, s:I, s:b, s:b, s:b, s:o, s:o, s:b, s:I}", "pid1",
        c->pid1, "groups", encode_strings(c->groups, c->n_groups), "hostname", c->hostname, "tmpfs",
        tmpfs, "shm_bytes", (json_int_t)c->shm_bytes, "read_only", c->read_only, "ulimits", ulimits,
        "pids_limit", (json_int_t)c->pids_limit, "no_new_privileges", c->no_new_privileges, "tty",
        c->tty, "stdin_open", c->stdin_open, "sysctls", encode_strings(c->sysctls, c->n_sysctls),
        "extra_hosts", encode_strings(c->extra_hosts, c->n_extra_hosts), "port_variable",
        c->port_variable, "limit_millicores", (json_int_t)c->limit_millicores);
    FLY_CHECK(all != NULL);
    (void)json_object_update_new(
        all, json_pack("{s:o, s:o, s:o}", "dns", encode_strings(c->dns, c->n_dns), "dns_search",
                       encode_strings(c->dns_search, c->n_dns_search), "dns_options",
                       encode_strings(c->dns_options, c->n_dns_options)));
    return all;
}

enum fly_status grant_container(const char *file, const char *state, const Fly__V1__Container *c,
                                json_t **out, struct fly_error *error)
{
    uint64_t set = capability_set(c);

    *out = NULL;
    if (c == NULL) {
        return FLY_OK;
    }
    struct grant g = {.file = file != NULL ? file : HOST_ACCESS_FILE,
                      .state = state,
                      .host_ids = c->host_network || needs_host_ids(set)};
    json_t *paths = json_array();
    json_t *devices = json_array();
    enum fly_status status = read_and_match(&g, c, error);
    for (size_t i = 0; status == FLY_OK && i < c->n_host_paths; i++) {
        grant_path_choose_ids(&g, c->host_paths[i]);
    }
    for (size_t i = 0; status == FLY_OK && i < c->n_host_paths; i++) {
        status = grant_path(&g, c->host_paths[i], false, paths, error);
    }
    for (size_t i = 0; status == FLY_OK && i < c->n_devices; i++) {
        status = grant_path(&g, c->devices[i], true, devices, error);
    }
    status = status == FLY_OK && g.host_ids ? limit_capabilities(&set, error) : status;
    if (status == FLY_OK) {
        *out = encode_settings(c);
        (void)json_object_update_new(*out, json_pack("{s:o, s:O, s:O, s:b, s:b, s:b}",
                                                     "capabilities", encode_capabilities(set),
                                                     "host_paths", paths, "devices", devices,
                                                     "privileged", c->privileged, "host_network",
                                                     c->host_network, "host_ids", g.host_ids));
    }
    json_decref(paths);
    json_decref(devices);
    policy_free(&g.policy);
    return status;
}

enum fly_status grant_check_packed(const char *file, const char *state, struct fly_bytes workload,
                                   struct fly_error *error)
{
    uint8_t memory[WORKLOAD_ARENA_SIZE] __attribute__((aligned(16)));
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    const Fly__V1__Workload *w = NULL;
    json_t *granted = NULL;
    enum fly_status status = workload_check(workload, &arena, &w, NULL, error);

    status =
        status == FLY_OK ? grant_container(file, state, w->container, &granted, error) : status;
    json_decref(granted);
    return status;
}

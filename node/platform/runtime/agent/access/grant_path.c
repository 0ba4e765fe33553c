#include "node/platform/runtime/agent/access/grant_path.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/agent/access/real_path.h"
#include "node/platform/runtime/keeper/base/vm.h"
#include "node/platform/runtime/keeper/fs/idmap.h"
#include "proto/base/check.h"

#define REFUSE(...) fly_error_set(error, FLY_PERMISSION_DENIED, __VA_ARGS__)

/* What the rules that cover a real path allow together. */
struct coverage {
    bool allowed;
    bool writable;
    bool mapped; /* the VM's users act as the host's users with the same numbers */
    bool host_ids;
};

static bool contains(const char *outer, const char *inner)
{
    return host_access_contains(outer, strlen(outer), inner, strlen(inner));
}

static bool resolve_rule(const struct host_access_path *rule, real_path_trust *trust,
                         const struct grant *g, char out[static PATH_MAX])
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "%.*s", (int)rule->size, rule->path);
    return real_path(path, trust, g, out);
}

/* A link in a rule's own path counts only if neither a VM nor a user can have made it. */
static bool only_root_writes(const char *directory, const void *user)
{
    const struct grant *g = user;
    struct host_access_path rule;
    char real[PATH_MAX];
    struct stat info;

    for (size_t i = 0; i < g->policy.count; i++) {
        if (host_access_parse_path(g->policy.items[i], &rule) && !rule.device && !rule.read_only &&
            resolve_rule(&rule, NULL, g, real) && contains(real, directory)) {
            return false;
        }
    }
    return stat(directory, &info) == 0 && info.st_uid == 0 &&
           (info.st_mode & (S_IWGRP | S_IWOTH)) == 0;
}

/* Root's view of such a directory would give a VM the host, or the keys of the cluster. */
static bool holds_secrets(const struct grant *g, const char *directory)
{
    const char *const secrets[] = {
        "/etc/shadow", "/run/docker.sock", "/var/lib/flylight", "/proc", g->file, g->state};
    char real[PATH_MAX];

    for (size_t i = 0; i < FLY_ARRAY_COUNT(secrets); i++) {
        if (real_path(secrets[i], NULL, NULL, real) && contains(directory, real)) {
            return true;
        }
    }
    return false;
}

static struct coverage cover(const struct grant *g, const char *real, bool device, bool read_only)
{
    struct coverage c = {.allowed = false};
    struct host_access_path rule;
    char root[PATH_MAX];

    for (size_t i = 0; i < g->policy.count; i++) {
        if (host_access_parse_path(g->policy.items[i], &rule) && rule.device == device &&
            (read_only || !rule.read_only) && resolve_rule(&rule, only_root_writes, g, root) &&
            contains(root, real)) {
            c.allowed = true;
            c.writable = c.writable || !rule.read_only;
            c.mapped = c.mapped || !holds_secrets(g, root);
            c.host_ids = c.host_ids || rule.host_ids;
        }
    }
    return c;
}

/* Asks the file system of the path, or of its nearest existing parent. */
static bool can_map(const char *real)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "%s", real);
    while (access(path, F_OK) != 0 && strrchr(path, '/') != path) {
        *strrchr(path, '/') = '\0';
    }
    const int ids = idmap_open(VM_IDS);
    const bool ok = ids >= 0 && idmap_mount(access(path, F_OK) == 0 ? path : "/", NULL, ids, 0);
    if (ids >= 0) {
        (void)close(ids);
    }
    return ok;
}

void grant_path_choose_ids(struct grant *g, const Fly__V1__HostPath *p)
{
    char real[PATH_MAX];

    if (!host_access_is_harmless(p) && real_path(p->source, NULL, NULL, real)) {
        g->host_ids = g->host_ids || cover(g, real, false, p->read_only).host_ids;
    }
}

static enum fly_status check_existing(const char *real, bool device, const struct coverage *c,
                                      struct fly_error *error)
{
    struct stat info;

    if (stat(real, &info) != 0) {
        return errno == ENOENT && !device && c->writable
                   ? FLY_OK
                   : REFUSE("%.150s: %s", real, strerror(errno));
    }
    if (device && !S_ISCHR(info.st_mode) && !S_ISBLK(info.st_mode) && !S_ISDIR(info.st_mode)) {
        return REFUSE("%.150s is not a device", real);
    }
    return FLY_OK;
}

static enum fly_status check_writable(const struct grant *g, const char *real,
                                      const struct coverage *c, struct fly_error *error)
{
    const bool mappable = can_map(real);

    if (mappable && c->mapped) {
        return FLY_OK;
    }
    return REFUSE("add {\"paths\": [\"%.100s%s\"]} to %.80s, because %s", real,
                  mappable && !holds_secrets(g, real) ? "" : ":host-ids", g->file,
                  mappable ? "the listed directory contains system files"
                           : "this file system cannot map user IDs");
}

enum fly_status grant_path(struct grant *g, const Fly__V1__HostPath *p, bool device, json_t *list,
                           struct fly_error *error)
{
    const bool harmless = host_access_is_harmless(p);
    struct coverage c = {.allowed = true};
    char real[PATH_MAX];

    if (!real_path(p->source, NULL, NULL, real)) {
        return REFUSE("%.150s: %s", p->source, strerror(errno));
    }
    if (strcmp(strrchr(real, '/'), "/docker.sock") == 0) {
        return REFUSE("%.100s is Docker's socket, which would give the container root access to "
                      "the host",
                      p->source);
    }
    if (!harmless) {
        c = cover(g, real, device, p->read_only);
        if (!c.allowed) {
            return REFUSE("add {\"%s\": [\"%.100s%s\"]} to %.80s, because a symbolic link leads "
                          "there from the listed path",
                          device ? "devices" : "paths", real, p->read_only && !device ? ":ro" : "",
                          g->file);
        }
        if (check_existing(real, device, &c, error) != FLY_OK ||
            (!device && !p->read_only && !g->host_ids &&
             check_writable(g, real, &c, error) != FLY_OK)) {
            return error->status;
        }
    }
    json_t *entry = json_pack("{s:s, s:s, s:b, s:b, s:b, s:b}", "source", real, "path", p->path,
                              "read_only", p->read_only || (harmless && !device), "mapped",
                              c.mapped && !g->host_ids, "create", c.writable, "harmless", harmless);
    return json_array_append_new(list, entry) == 0
               ? FLY_OK
               : REFUSE("%.150s leads to a path that is not valid UTF-8", p->source);
}

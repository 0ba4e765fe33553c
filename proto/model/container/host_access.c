#include "proto/model/container/host_access.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/model/container/capability.h"

enum { NICE_LIMIT_NORMAL = 20 }; /* a higher RLIMIT_NICE allows a negative nice value */

static const char *const settings[] = {"paths=", "devices=", "capabilities=", "privileged",
                                       "host_network"};

static bool starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

bool host_access_is_harmless(const Fly__V1__HostPath *p)
{
    static const char *const sources[] = {"/etc/localtime", "/etc/timezone", "/usr/share/zoneinfo",
                                          "/dev/null",      "/dev/zero",     "/dev/full",
                                          "/dev/random",    "/dev/urandom"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(sources); i++) {
        if (strcmp(p->source, sources[i]) == 0) {
            return true;
        }
    }
    return false;
}

/* --- what a container wants --- */

static bool add(struct host_access *list, struct fly_arena *arena, const char *setting,
                const char *value, const char *suffix)
{
    const size_t size = strlen(setting) + strlen(value) + strlen(suffix) + 1;
    char *item = fly_arena_alloc(arena, size);

    if (item == NULL) {
        return false;
    }
    (void)snprintf(item, size, "%s%s%s", setting, value, suffix);
    for (size_t i = 0; i < list->count; i++) {
        if (strcmp(list->items[i], item) == 0) {
            return true;
        }
    }
    list->items[list->count++] = item;
    return true;
}

/* These limits let a program take the processor from other VMs, as SYS_NICE does. */
static bool raises_priority(const Fly__V1__Container *c)
{
    for (size_t i = 0; i < c->n_ulimits; i++) {
        const uint64_t hard = (uint64_t)c->ulimits[i]->hard;
        if ((strcmp(c->ulimits[i]->name, "rtprio") == 0 && hard > 0) ||
            (strcmp(c->ulimits[i]->name, "nice") == 0 && hard > NICE_LIMIT_NORMAL)) {
            return true;
        }
    }
    return false;
}

static bool add_capabilities(struct host_access *list, struct fly_arena *arena,
                             const Fly__V1__Container *c)
{
    const uint64_t set =
        capability_set(c) | (raises_priority(c) ? capability_parse("SYS_NICE") : 0);
    const uint64_t added = set & ~capability_defaults();
    bool ok = true;

    if (c->privileged) {
        return add(list, arena, "privileged", "", "");
    }
    if (set == CAPABILITY_ALL) {
        return add(list, arena, "capabilities=", "ALL", "");
    }
    for (unsigned i = 0; ok && i < CAPABILITY_COUNT; i++) {
        ok = (added >> i & 1) == 0 || add(list, arena, "capabilities=", capability_name(i), "");
    }
    return ok;
}

bool host_access_wanted(const Fly__V1__Container *c, struct fly_arena *arena,
                        struct host_access *out)
{
    *out = (struct host_access){.count = 0};
    if (c == NULL) {
        return true;
    }
    out->items = fly_arena_alloc(arena, (c->n_host_paths + c->n_devices + CAPABILITY_COUNT + 1) *
                                            sizeof *out->items);
    bool ok = out->items != NULL;
    for (size_t i = 0; ok && i < c->n_host_paths; i++) {
        const Fly__V1__HostPath *p = c->host_paths[i];
        ok = host_access_is_harmless(p) ||
             add(out, arena, "paths=", p->source, p->read_only ? ":ro" : "");
    }
    for (size_t i = 0; ok && i < c->n_devices; i++) {
        ok = host_access_is_harmless(c->devices[i]) ||
             add(out, arena, "devices=", c->devices[i]->source, "");
    }
    return ok && add_capabilities(out, arena, c) &&
           (!c->host_network || add(out, arena, "host_network", "", ""));
}

/* --- matching --- */

static bool cut_suffix(struct host_access_path *p, const char *suffix)
{
    const size_t size = strlen(suffix);
    const bool found = p->size > size && memcmp(p->path + p->size - size, suffix, size) == 0;

    p->size -= found ? size : 0;
    return found;
}

bool host_access_parse_path(const char *item, struct host_access_path *out)
{
    *out = (struct host_access_path){.device = starts_with(item, "devices=")};
    if (!out->device && !starts_with(item, "paths=")) {
        return false;
    }
    out->path = strchr(item, '=') + 1;
    out->size = strlen(out->path);
    if (!out->device) {
        out->host_ids = cut_suffix(out, ":host-ids");
        out->read_only = cut_suffix(out, ":ro");
    }
    return true;
}

bool host_access_contains(const char *outer, size_t outer_size, const char *inner,
                          size_t inner_size)
{
    return outer_size > 0 && inner_size >= outer_size && memcmp(outer, inner, outer_size) == 0 &&
           (inner_size == outer_size || outer_size == 1 || inner[outer_size] == '/');
}

static bool item_allows(const char *allowed, const char *wanted)
{
    struct host_access_path a;
    struct host_access_path w;

    if (host_access_parse_path(allowed, &a) && host_access_parse_path(wanted, &w)) {
        return a.device == w.device && (w.read_only || !a.read_only) &&
               host_access_contains(a.path, a.size, w.path, w.size);
    }
    return strcmp(allowed, wanted) == 0 ||
           (strcmp(allowed, "capabilities=ALL") == 0 && starts_with(wanted, "capabilities="));
}

static bool list_allows(struct host_access allowed, const char *wanted)
{
    for (size_t i = 0; i < allowed.count; i++) {
        if (item_allows(allowed.items[i], wanted)) {
            return true;
        }
    }
    return false;
}

/* --- the missing settings, as JSON --- */

struct text {
    char *data;
    size_t size;
    size_t used; /* may exceed `size` */
};

static void put(struct text *t, const char *piece, size_t size, bool escape)
{
    for (size_t i = 0; i < size; i++) {
        if (escape && (piece[i] == '"' || piece[i] == '\\') && t->used++ < t->size) {
            t->data[t->used - 1] = '\\';
        }
        if (t->used++ < t->size) {
            t->data[t->used - 1] = piece[i];
        }
    }
}

static void put_text(struct text *t, const char *piece)
{
    put(t, piece, strlen(piece), false);
}

/* Leaves room for "]}" and the terminator. False: the item does not fit, and nothing was added. */
static bool put_item(struct text *t, const char *item, bool first_of_setting)
{
    const size_t before = t->used;
    const size_t name = strcspn(item, "=");

    put_text(t, before > 1 ? ", " : "");
    if (first_of_setting) {
        put_text(t, "\"");
        put(t, item, name, false);
        put_text(t, item[name] == '=' ? "\": [" : "\": true");
    }
    if (item[name] == '=') {
        put_text(t, "\"");
        put(t, item + name + 1, strlen(item + name + 1), true);
        put_text(t, "\"");
    }
    const bool fits = t->used + sizeof "]}" <= t->size;
    t->used = fits ? t->used : before;
    return fits;
}

static void describe(struct host_access allowed, struct host_access wanted, struct text *t)
{
    put_text(t, "{");
    for (size_t s = 0; s < FLY_ARRAY_COUNT(settings); s++) {
        bool any = false;
        for (size_t i = 0; i < wanted.count; i++) {
            if (starts_with(wanted.items[i], settings[s]) &&
                !list_allows(allowed, wanted.items[i])) {
                any = put_item(t, wanted.items[i], !any) || any;
            }
        }
        put_text(t, any && strchr(settings[s], '=') != NULL ? "]" : "");
    }
    put_text(t, "}");
    t->data[t->used < t->size ? t->used : t->size - 1] = '\0';
}

bool host_access_allows(struct host_access allowed, struct host_access wanted, char *missing,
                        size_t size)
{
    for (size_t i = 0; i < wanted.count; i++) {
        if (list_allows(allowed, wanted.items[i])) {
            continue;
        }
        if (missing != NULL && size > 0) {
            missing[0] = '\0';
            describe(allowed, wanted, &(struct text){.data = missing, .size = size});
        }
        return false;
    }
    return true;
}

#include "client/deploy/kept/service_additions.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/model/ports/published.h"

/* Workloads borrow these lists of pointers, which stay reachable. */
static void *allocate_list(size_t count)
{
    static void **last;
    void **block = (void **)calloc(count + 2, sizeof *block);

    FLY_CHECK(block != NULL);
    block[0] = (void *)last;
    last = block;
    return (void *)(block + 1);
}

static void name_port(const Fly__V1__PublishedPort *port, char out[static PUBLISHED_TEXT_SIZE])
{
    (void)snprintf(out, PUBLISHED_TEXT_SIZE, "%u/%s", port->port, published_protocol(port->udp));
}

static bool lists(const json_t *entry, const char *key, const char *name)
{
    const json_t *names = json_object_get(entry, key);

    for (size_t i = 0; json_is_string(json_array_get(names, i)); i++) {
        if (strcmp(json_string_value(json_array_get(names, i)), name) == 0) {
            return true;
        }
    }
    return false;
}

/* `path` may be NULL. */
static bool has_volume(const Fly__V1__Workload *w, const char *name, const char *path)
{
    for (size_t i = 0; i < w->n_volumes; i++) {
        if (strcmp(w->volumes[i]->name, name) == 0 ||
            (path != NULL && strcmp(w->volumes[i]->path, path) == 0)) {
            return true;
        }
    }
    return false;
}

static bool has_port(const Fly__V1__Workload *w, const Fly__V1__PublishedPort *port)
{
    for (size_t i = 0; i < w->n_publish; i++) {
        if (w->publish[i]->port == port->port && w->publish[i]->udp == port->udp) {
            return true;
        }
    }
    return false;
}

json_t *service_additions_update(const json_t *entry, const Fly__V1__Workload *before,
                                 const Fly__V1__Workload *after)
{
    json_t *volumes = json_array();
    json_t *ports = json_array();
    char port[PUBLISHED_TEXT_SIZE];

    for (size_t i = 0; i < after->n_volumes; i++) {
        const char *name = after->volumes[i]->name;
        if (lists(entry, "volumes", name) || !has_volume(before, name, NULL)) {
            (void)json_array_append_new(volumes, json_string(name));
        }
    }
    for (size_t i = 0; i < after->n_publish; i++) {
        name_port(after->publish[i], port);
        if (lists(entry, "ports", port) || !has_port(before, after->publish[i])) {
            (void)json_array_append_new(ports, json_string(port));
        }
    }
    const bool is_empty = json_array_size(volumes) + json_array_size(ports) == 0;
    json_t *updated = json_pack("{s:o,s:o}", "volumes", volumes, "ports", ports);
    if (is_empty) {
        json_decref(updated);
    }
    return is_empty ? NULL : updated;
}

static void keep_volumes(const json_t *entry, const Fly__V1__Workload *live, Fly__V1__Workload *w,
                         json_t *kept)
{
    Fly__V1__Volume **list = (Fly__V1__Volume **)allocate_list(w->n_volumes + live->n_volumes);

    for (size_t i = 0; i < w->n_volumes; i++) {
        list[i] = w->volumes[i];
    }
    w->volumes = list;
    for (size_t i = 0; i < live->n_volumes; i++) {
        Fly__V1__Volume *v = live->volumes[i];
        if (lists(entry, "volumes", v->name) && !has_volume(w, v->name, v->path)) {
            list[w->n_volumes++] = v;
            (void)json_array_append_new(
                kept, json_sprintf("--volume %s:%s for %s", v->name, v->path, w->service->process));
        }
    }
}

static void keep_ports(const json_t *entry, const Fly__V1__Workload *live, Fly__V1__Workload *w,
                       json_t *kept)
{
    Fly__V1__PublishedPort **list =
        (Fly__V1__PublishedPort **)allocate_list(w->n_publish + live->n_publish);
    char text[PUBLISHED_TEXT_SIZE];

    for (size_t i = 0; i < w->n_publish; i++) {
        list[i] = w->publish[i];
    }
    w->publish = list;
    for (size_t i = 0; i < live->n_publish; i++) {
        name_port(live->publish[i], text);
        if (lists(entry, "ports", text) && !has_port(w, live->publish[i])) {
            list[w->n_publish++] = live->publish[i];
            w->unpublished = false;
            published_format(live->publish[i], text);
            (void)json_array_append_new(
                kept, json_sprintf("--publish %s for %s", text, w->service->process));
        }
    }
}

json_t *service_additions_keep(const json_t *entry, const Fly__V1__Workload *live,
                               Fly__V1__Workload *wanted, json_t *kept)
{
    const Fly__V1__Workload from_file = *wanted;

    keep_volumes(entry, live, wanted, kept);
    keep_ports(entry, live, wanted, kept);
    return service_additions_update(NULL, &from_file, wanted);
}

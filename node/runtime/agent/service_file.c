#include "node/runtime/agent/service_file.h"

#include <ctype.h>

#include "proto/model/service.h"

static const char *lower(const char *name, char out[static SERVICE_NAME_MAX + 1])
{
    size_t size = 0;

    for (; name[size] != '\0' && size < SERVICE_NAME_MAX; size++) {
        out[size] = (char)tolower((unsigned char)name[size]);
    }
    out[size] = '\0';
    return out;
}

static json_t *encode_networks(const Fly__V1__Service *s)
{
    char name[SERVICE_NAME_MAX + 1];
    json_t *networks = json_object();

    for (size_t i = 0; i < s->n_networks; i++) {
        json_t *aliases = json_array();
        for (size_t k = 0; k < s->networks[i]->n_aliases; k++) {
            (void)json_array_append_new(aliases,
                                        json_string(lower(s->networks[i]->aliases[k], name)));
        }
        (void)json_object_set_new(networks, s->networks[i]->name, aliases);
    }
    return networks;
}

void service_file_add(json_t *vm, const Fly__V1__Workload *w)
{
    const Fly__V1__Service *s = w->service;
    char name[SERVICE_NAME_MAX + 1];

    if (s == NULL) {
        return;
    }
    json_t *links = json_object();
    for (size_t i = 0; i < s->n_links; i++) {
        (void)json_object_set_new(links, lower(s->links[i]->alias, name),
                                  json_string(s->links[i]->process));
    }
    (void)json_object_set_new(vm, "service",
                              json_pack("{s:s, s:b, s:I, s:o, s:o}", "process", s->process,
                                        "replica", w->release != NULL, "max_restarts",
                                        (json_int_t)s->max_restarts, "networks", encode_networks(s),
                                        "links", links));
    if (s->n_depends_on > 0) { /* for stop-vms */
        (void)json_object_set_new(vm, "dependent", json_true());
    }
    if (s->internal) {
        (void)json_object_set_new(vm, "out", json_false());
    }
    /* The VM's name is its project's, which is often the name of one of the services too. */
    if (w->container != NULL && w->container->hostname[0] == '\0') {
        (void)json_object_set(json_object_get(vm, "container"), "hostname",
                              json_object_get(vm, "id"));
    }
}

#include "node/platform/runtime/agent/service_file.h"

#include <ctype.h>
#include <sodium.h>
#include <string.h>

#include "proto/base/id.h"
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

/* For node/platform/runtime/keeper/net/shared_network.h. The key tells apart users, apps and
 * namespaces. */
static void add_shared_network(json_t *vm, const Fly__V1__Workload *w)
{
    const Fly__V1__Service *s = w->service;
    const char *const parts[] = {w->owner, s->app, service_network_owner(s)};
    json_t *service = json_object_get(vm, "service");
    uint8_t hash[crypto_generichash_BYTES_MIN];
    char key[2 * sizeof hash + 1];
    crypto_generichash_state state;

    (void)crypto_generichash_init(&state, NULL, 0, sizeof hash);
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        (void)crypto_generichash_update(&state, (const uint8_t *)parts[i], strlen(parts[i]) + 1);
    }
    (void)crypto_generichash_final(&state, hash, sizeof hash);
    fly_hex_encode(hash, sizeof hash, key);
    (void)json_object_set_new(service, "network_key", json_string(key));
    if (service_joins_network(s)) {
        (void)json_object_set_new(service, "network_of", json_string(s->network_of));
        (void)json_object_set_new(json_object_get(vm, "container"), "joins_network", json_true());
    }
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
    if (service_has_shared_network(s)) {
        add_shared_network(vm, w);
    }
    if (s->n_depends_on > 0) { /* for a shutdown */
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

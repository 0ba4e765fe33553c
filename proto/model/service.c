#include "proto/model/service.h"

#include <string.h>
#include <strings.h>

#include "proto/base/id.h"
#include "proto/model/workload.h"

static bool name_ok(const char *name, size_t max)
{
    const size_t size =
        strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-");

    return size > 0 && size <= max && name[size] == '\0';
}

bool service_process_name_ok(const char *name)
{
    return name_ok(name, WORKLOAD_PROCESS_MAX);
}

static bool is_newer(const Fly__V1__Service *s)
{
    bool newer = s->base.n_unknown_fields != 0;

    for (size_t i = 0; i < s->n_depends_on; i++) {
        newer = newer || s->depends_on[i]->base.n_unknown_fields != 0 ||
                (unsigned)s->depends_on[i]->condition >
                    FLY__V1__SERVICE_CONDITION__SERVICE_CONDITION_COMPLETED;
    }
    for (size_t i = 0; i < s->n_networks; i++) {
        newer = newer || s->networks[i]->base.n_unknown_fields != 0;
    }
    for (size_t i = 0; i < s->n_links; i++) {
        newer = newer || s->links[i]->base.n_unknown_fields != 0;
    }
    return newer;
}

/* NULL: all names are valid. */
static const char *find_invalid_name(const Fly__V1__Service *s)
{
    const char *found = service_process_name_ok(s->process) ? NULL : s->process;

    if (service_joins_network(s) && !service_process_name_ok(s->network_of)) {
        found = s->network_of;
    }
    for (size_t i = 0; i < s->n_depends_on; i++) {
        const char *name = s->depends_on[i]->process;
        found = service_process_name_ok(name) ? found : name;
    }
    for (size_t i = 0; i < s->n_links; i++) {
        found = name_ok(s->links[i]->alias, SERVICE_NAME_MAX) ? found : s->links[i]->alias;
        found = service_process_name_ok(s->links[i]->process) ? found : s->links[i]->process;
    }
    for (size_t i = 0; i < s->n_networks; i++) {
        const Fly__V1__ServiceNetwork *network = s->networks[i];
        found = name_ok(network->name, SERVICE_NAME_MAX) ? found : network->name;
        for (size_t k = 0; k < network->n_aliases; k++) {
            found = name_ok(network->aliases[k], SERVICE_NAME_MAX) ? found : network->aliases[k];
        }
    }
    return found;
}

enum fly_status service_check(const Fly__V1__Service *s, struct fly_error *error)
{
    const char *invalid = find_invalid_name(s);
    bool too_many = s->n_networks > SERVICE_NETWORKS_MAX || s->n_depends_on > SERVICE_LIST_MAX ||
                    s->n_links > SERVICE_LIST_MAX || s->n_link_ports > SERVICE_LIST_MAX;

    if (is_newer(s)) {
        return fly_error_set(error, FLY_UNIMPLEMENTED,
                             "the service uses a feature that this version does not support: "
                             "upgrade this node");
    }
    for (size_t i = 0; i < s->n_networks; i++) {
        too_many = too_many || s->networks[i]->n_aliases > SERVICE_LIST_MAX;
    }
    if (too_many) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "service %.64s is limited to %d networks, and to %d dependencies, "
                             "links, link ports and aliases each",
                             s->process, SERVICE_NETWORKS_MAX, SERVICE_LIST_MAX);
    }
    for (size_t i = 0; i < s->n_link_ports; i++) {
        if (s->link_ports[i] == 0 || s->link_ports[i] > UINT16_MAX) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "a link port of service %.64s must be a number from 1 to 65535",
                                 s->process);
        }
    }
    if (invalid != NULL || !fly_name_ok(s->app)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "invalid name '%.64s' in service %.64s: use letters, digits, ., - and "
                             "_, at most %d for a service and %d for an alias or network",
                             invalid != NULL ? invalid : s->app, s->process, WORKLOAD_PROCESS_MAX,
                             SERVICE_NAME_MAX);
    }
    return FLY_OK;
}

bool service_joins_network(const Fly__V1__Service *s)
{
    return s != NULL && s->network_of[0] != '\0';
}

bool service_has_shared_network(const Fly__V1__Service *s)
{
    return s != NULL && (s->shares_network || service_joins_network(s));
}

const char *service_network_owner(const Fly__V1__Service *s)
{
    return service_joins_network(s) ? s->network_of : s->process;
}

bool service_share_a_network(const Fly__V1__Service *a, const Fly__V1__Service *b)
{
    return service_has_shared_network(a) && service_has_shared_network(b) &&
           strcmp(service_network_owner(a), service_network_owner(b)) == 0;
}

bool service_has_network(const Fly__V1__Service *s, const char *network)
{
    for (size_t i = 0; s != NULL && i < s->n_networks; i++) {
        if (strcmp(s->networks[i]->name, network) == 0) {
            return true;
        }
    }
    return false;
}

bool service_is_named(const Fly__V1__Service *asker, const Fly__V1__Service *target,
                      const char *name)
{
    for (size_t i = 0; i < target->n_networks; i++) {
        const Fly__V1__ServiceNetwork *network = target->networks[i];
        bool named = name == NULL || strcasecmp(target->process, name) == 0;
        for (size_t k = 0; k < network->n_aliases && !named; k++) {
            named = strcasecmp(network->aliases[k], name) == 0;
        }
        if (named && service_has_network(asker, network->name)) {
            return true;
        }
    }
    return false;
}

const char *service_link(const Fly__V1__Service *s, const char *alias)
{
    for (size_t i = 0; i < s->n_links; i++) {
        if (strcasecmp(s->links[i]->alias, alias) == 0) {
            return s->links[i]->process;
        }
    }
    return NULL;
}

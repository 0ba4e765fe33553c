#include "node/platform/net/proxy/ingress.h"

#include <stdlib.h>
#include <string.h>

#include "node/platform/apps/core/ports.h"
#include "node/platform/net/lan/lan.h"
#include "node/platform/net/proxy/domain_proxy.h"
#include "node/platform/net/proxy/haproxy_previous.h"
#include "node/platform/net/proxy/ingress_parts.h"
#include "node/platform/net/proxy/plan.h"
#include "node/platform/net/proxy/sticky.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"

enum {
    CHANGE_MS = 20,      /* changes of so long go together */
    PATIENCE_MS = 10000, /* for owners that do not tell their VMs */
    EVERY_MS = 10000     /* machines that became known may have names of VMs */
};

enum fly_status ingress_create(struct ingress **out, const struct ingress_config *config,
                               struct fly_error *error)
{
    struct ingress *i = calloc(1, sizeof *i);

    FLY_CHECK(i != NULL);
    i->config = *config;
    enum fly_status status = haproxy_create(&i->haproxy, &config->haproxy, error);
    if (status != FLY_OK) {
        free(i);
        return status;
    }
    const struct haproxy_previous previous = haproxy_find_previous(&config->haproxy);
    i->expected_hosts_port = previous.hosts_port;
    if (previous.hosts_port == 0 && config->haproxy.names.hosts) {
        i->expected_hosts_port = config->haproxy.names.hosts_address.port;
    }
    i->edges = previous.edges;
    i->serves_routes = previous.has_all_routes;
    *out = i;
    return FLY_OK;
}

void ingress_destroy(struct ingress *i, bool for_good)
{
    if (i != NULL) {
        haproxy_destroy(i->haproxy, for_good);
        known_edges_fini(&i->edges);
        free(i->http2_vms);
        free(i);
    }
}

const char *ingress_reserved(const struct ingress *i, const char *name)
{
    const struct directory *d = i->config.directory;
    uint32_t count = 0;
    const struct host_facts *hosts = hosts_all(i->config.hosts, &count);

    if (strcmp(name, "flylight") == 0) {
        return "Flylight";
    }
    for (uint32_t k = 0; k < d->member_count; k++) {
        if (strcmp(name, d->members[k].credential.name) == 0) {
            return "a node";
        }
    }
    for (uint32_t k = 0; k < count; k++) {
        if (hosts[k].slice != 0 && strcmp(name, hosts[k].machine) == 0) {
            return "a machine";
        }
    }
    return NULL;
}

const char *ingress_other(const struct ingress *i, const char *name, const char *subject)
{
    if (i == NULL || !i->config.haproxy.names.on) {
        return NULL;
    }
    const struct named_vm *holder = names_holder(registry_names(i->config.registry), name);
    const char *reserved = ingress_reserved(i, name);

    if (reserved != NULL || holder == NULL || strcmp(holder->subject, subject) == 0) {
        return reserved;
    }
    return holder->subject;
}

/* --- what HAProxy is to serve --- */

struct found {
    const struct named_vm *vm;
};

static int by_name(const void *a, const void *b)
{
    const struct named_vm *x = ((const struct found *)a)->vm;
    const struct named_vm *y = ((const struct found *)b)->vm;
    int names = strcmp(x->name, y->name);

    return names != 0 ? names : (x->id > y->id) - (x->id < y->id);
}

/* A replica of the previous release may outlive its entry in the record. */
static bool speaks_http2(const struct ingress *i, const struct named_vm *vm)
{
    const struct app_source *apps = &i->config.apps;
    const Fly__V1__AppProcess *process =
        app_process_by_key(apps->find(*apps->front, vm->subject, vm->name), vm->process);

    for (uint32_t k = 0; process == NULL && k < i->http2_count; k++) {
        if (i->http2_vms[k] == vm->id) {
            return true;
        }
    }
    return process != NULL && process->http2;
}

static void remember_http2(struct ingress *i, const struct plan_copy *copies, uint32_t count)
{
    free(i->http2_vms);
    i->http2_vms = calloc((size_t)count + 1, sizeof *i->http2_vms);
    FLY_CHECK(i->http2_vms != NULL);
    i->http2_count = 0;
    for (uint32_t k = 0; k < count; k++) {
        if (copies[k].http2) {
            i->http2_vms[i->http2_count++] = copies[k].vm;
        }
    }
}

static int by_copy_name(const void *name, const void *copy)
{
    return strcmp(name, ((const struct plan_copy *)copy)->name);
}

static bool should_serve(const Fly__V1__App *app)
{
    return !app->unmanaged && app_release_is_public(app->current) &&
           app->current->processes[0]->count > 0 &&
           !app_is_stopped(app, app->current->processes[0]);
}

/* An app keeps its name while it has no replica with a port, as during a failover, a move or a
 * boot. Its visitors then get 503 instead of 404. Returns the new count. */
static uint32_t add_vacant_names(const struct ingress *i, struct plan_copy *copies, uint32_t served)
{
    const struct app_source *apps = &i->config.apps;
    uint32_t count = served;

    for (size_t k = 0; k < apps->count(*apps->front); k++) {
        const Fly__V1__App *app = apps->at(*apps->front, k);
        if (should_serve(app) &&
            bsearch(app->name, copies, served, sizeof *copies, by_copy_name) == NULL &&
            (count == served || strcmp(copies[count - 1].name, app->name) != 0) &&
            ingress_other(i, app->name, app->owner) == NULL) {
            struct plan_copy *vacant = &copies[count++];
            *vacant = (struct plan_copy){.local = true};
            (void)fly_copy_string(vacant->name, sizeof vacant->name, app->name);
            (void)fly_copy_string(vacant->subject, sizeof vacant->subject, app->owner);
        }
    }
    if (count > served) {
        qsort(copies, count, sizeof *copies, plan_compare);
    }
    return count;
}

/* All VMs with a port whose owner has their name, in the order of plan_compare. */
static struct plan_copy *collect(const struct ingress *i, const struct places *places,
                                 uint32_t *count)
{
    const struct names *names = registry_names(i->config.registry);
    struct found *vms = calloc((size_t)names_count(names) + 1, sizeof *vms);
    const struct named_vm *holder = NULL;
    bool reserved = false;
    uint32_t found = 0;

    FLY_CHECK(vms != NULL);
    for (uint32_t k = 0; k < names_count(names); k++) {
        const struct named_vm *vm = names_at(names, k);
        if (vm->port != 0 && vm->subject[0] != '\0' && vm->state != VM_DESTROYED) {
            vms[found++].vm = vm;
        }
    }
    qsort(vms, found, sizeof *vms, by_name);
    const size_t app_count = i->config.apps.count(*i->config.apps.front);
    struct plan_copy *copies = calloc(found + app_count + 1, sizeof *copies);
    FLY_CHECK(copies != NULL);
    *count = 0;
    for (uint32_t k = 0; k < found; k++) {
        if (holder == NULL || strcmp(holder->name, vms[k].vm->name) != 0) {
            holder = names_holder(names, vms[k].vm->name);
            reserved = ingress_reserved(i, vms[k].vm->name) != NULL;
        }
        if (!reserved && strcmp(holder->subject, vms[k].vm->subject) == 0 &&
            places_find_web(places, vms[k].vm, &copies[*count])) {
            copies[(*count)++].http2 = speaks_http2(i, vms[k].vm);
        }
    }
    free(vms);
    *count = add_vacant_names(i, copies, *count);
    return copies;
}

static void publish_on_lan(const struct ingress *i, const struct plan_copy *copies, uint32_t count)
{
    struct mdns_name *names = calloc((size_t)count + 1, sizeof *names);
    uint32_t found = 0;

    FLY_CHECK(names != NULL);
    for (uint32_t k = 0; k < count; k++) {
        if (k == 0 || strcmp(copies[k].name, copies[k - 1].name) != 0) {
            (void)fly_copy_string(names[found++].label, sizeof names->label, copies[k].name);
        }
    }
    lan_publish(i->config.lan, names, found);
    free(names);
}

/* Both parts only grow. */
static uint64_t places_version(const struct ingress *i)
{
    return i->config.access != NULL
               ? i->config.access->version + i->config.routes.version(*i->config.apps.front)
               : 0;
}

/* An incomplete map must not replace that of the previous node. */
static void tell_replicas(struct ingress *i, const struct places *places, int64_t now_ms)
{
    i->has_map = i->has_map || places->access == NULL || now_ms - i->since_ms >= PATIENCE_MS ||
                 (places->access->known && registry_complete(i->config.registry));
    if (i->has_map && i->config.haproxy.names.hosts) {
        known_edges_update(&i->edges, i->config.directory, i->config.revocations);
        haproxy_want_replicas(i->haproxy, places_map(places, &i->edges, &i->serves_routes));
    }
}

bool ingress_is_outdated(const struct ingress *i)
{
    const struct app_source *apps = &i->config.apps;

    return i->moved || names_version(registry_names(i->config.registry)) != i->version ||
           apps->version(*apps->front) != i->apps_version ||
           places_version(i) != i->places_version ||
           proxy_targets_version(ingress_targets(i)) != i->targets_version;
}

void ingress_tick(struct ingress *i, int64_t now_ms)
{
    uint32_t count = 0;

    if (i == NULL || now_ms < i->tell_ms) {
        return;
    }
    i->since_ms = i->since_ms == 0 ? now_ms : i->since_ms;
    bool names = i->config.haproxy.names.on;
    if (!i->begun && names && !registry_complete(i->config.registry) &&
        now_ms - i->since_ms < PATIENCE_MS) {
        return; /* a HAProxy of before goes on with what it has */
    }
    if (i->begun && i->has_map && !ingress_is_outdated(i) && now_ms < i->tell_ms + EVERY_MS) {
        return;
    }
    const struct places places = {i->config.directory, registry_names(i->config.registry),
                                  &i->config.apps, &i->config.routes, i->config.access};
    tell_replicas(i, &places, now_ms);
    i->places_version = places_version(i);
    i->begun = true;
    i->version = names_version(registry_names(i->config.registry));
    i->apps_version = i->config.apps.version(*i->config.apps.front);
    i->targets_version = proxy_targets_version(ingress_targets(i));
    i->tell_ms = now_ms + CHANGE_MS;
    i->moved = false;
    struct plan_copy *copies = names ? collect(i, &places, &count) : NULL;
    remember_http2(i, copies, count);
    publish_on_lan(i, copies, count);
    copies = proxy_targets_extend(ingress_targets(i), &places, copies, &count);
    sticky_mark(copies, count, registry_names(i->config.registry), &i->config.apps);
    haproxy_want(i->haproxy, copies, count);
}

int64_t ingress_deadline(const struct ingress *i)
{
    if (i == NULL) {
        return INT64_MAX;
    }
    return !i->begun ? i->since_ms + PATIENCE_MS : ingress_is_outdated(i) ? i->tell_ms : INT64_MAX;
}

void ingress_members(struct ingress *i)
{
    if (i != NULL) {
        i->moved = true;
    }
}

struct domain_proxy *ingress_domains(const struct ingress *i)
{
    return i != NULL ? haproxy_domains(i->haproxy) : NULL;
}

const struct proxy_targets *ingress_targets(const struct ingress *i)
{
    return domain_proxy_targets(ingress_domains(i));
}

uint16_t ingress_hosts_port(const struct ingress *i)
{
    if (i == NULL) {
        return 0;
    }
    return haproxy_state(i->haproxy) == HAPROXY_STARTS ? i->expected_hosts_port
                                                       : haproxy_hosts_port(i->haproxy);
}

bool ingress_serves_routes(const struct ingress *i)
{
    return i != NULL && i->serves_routes;
}

const char *ingress_hosts_problem(const struct ingress *i)
{
    return i != NULL ? haproxy_hosts_problem(i->haproxy, &i->config.haproxy.names) : "";
}

struct blocked_replica *ingress_blocked(const struct ingress *i, const char *name, size_t *count)
{
    *count = 0;
    return i != NULL ? blocked_find(haproxy_blocked(i->haproxy), name, count) : NULL;
}

struct ingress_fault ingress_fault(const struct ingress *i)
{
    const enum haproxy_state state = i != NULL ? haproxy_state(i->haproxy) : HAPROXY_SHARED;

    if (state == HAPROXY_SHARED || !atomic_load(&haproxy_blocked(i->haproxy)->proxy_fails)) {
        return (struct ingress_fault){.port = 0};
    }
    const struct config_names *names = &i->config.haproxy.names;
    const uint16_t port = names->on ? names->address.port : names->hosts_address.port;
    const char *const *texts = haproxy_fault_texts(state);
    return (struct ingress_fault){port, names->on, texts[0], texts[1]};
}

void ingress_take_traffic(const struct ingress *i, traffic_fn *each, void *user)
{
    if (i != NULL) {
        proxy_targets_take_traffic(ingress_targets(i), haproxy_traffic(i->haproxy), each, user);
    }
}

uint16_t ingress_lan_port(const struct ingress *i)
{
    return i != NULL ? haproxy_lan_port(i->haproxy) : 0;
}

#include "node/net/proxy/ingress.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/apps/core/ports.h"
#include "node/net/lan/lan.h"
#include "node/net/proxy/domain_proxy.h"
#include "node/net/proxy/plan.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/model/vmid.h"

enum {
    CHANGE_MS = 20,      /* changes of so long go together */
    PATIENCE_MS = 10000, /* for owners that do not tell their VMs */
    EVERY_MS = 10000     /* machines that became known may have names of VMs */
};

struct ingress {
    struct ingress_config config;
    struct haproxy *haproxy;
    uint64_t version; /* of the table, that HAProxy has */
    uint64_t apps_version;
    uint64_t targets_version;
    uint64_t *http2_vms; /* of the last collect() */
    uint32_t http2_count;
    bool begun;
    int64_t since_ms;
    bool moved;      /* hosts may have */
    int64_t tell_ms; /* not before */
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
    *out = i;
    return FLY_OK;
}

void ingress_destroy(struct ingress *i, bool for_good)
{
    if (i != NULL) {
        haproxy_destroy(i->haproxy, for_good);
        free(i->http2_vms);
        free(i);
    }
}

/* Whose the name is, whatever VM has it; NULL: nobody's. */
static const char *find_reserved(const struct ingress *i, const char *name)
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

static bool fill(const struct directory *d, const struct named_vm *vm, struct plan_copy *out)
{
    const struct gossip_member *owner = directory_host(d, vmid_tag(vm->id));
    char host[DIRECTORY_HOST_SIZE];

    *out = (struct plan_copy){
        .vm = vm->id, .port = vm->port, .healthy = vm->healthy && vm->state == VM_STARTED};
    out->local = owner == NULL || owner->self;
    memcpy(out->name, vm->name, sizeof out->name);
    memcpy(out->subject, vm->subject, sizeof out->subject);
    out->suspected = !out->local && owner->state != GOSSIP_ALIVE;
    out->rtt_ms = out->local ? 0 : (uint32_t)(owner->rtt_us / 1000);
    if (!out->local && owner->meta.names_port != 0) {
        out->tls_port = owner->meta.names_port;
        directory_host_text(owner, out->host, sizeof out->host);
        return true;
    }
    return directory_vm_address(d, vmid_tag(vm->id), host, sizeof host) &&
           fly_copy_string(out->host, sizeof out->host, directory_dial_host(d, host));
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
static struct plan_copy *collect(const struct ingress *i, uint32_t *count)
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
            reserved = find_reserved(i, vms[k].vm->name) != NULL;
        }
        if (!reserved && strcmp(holder->subject, vms[k].vm->subject) == 0 &&
            fill(i->config.directory, vms[k].vm, &copies[*count])) {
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

static bool is_outdated(const struct ingress *i)
{
    const struct app_source *apps = &i->config.apps;

    return i->moved || names_version(registry_names(i->config.registry)) != i->version ||
           apps->version(*apps->front) != i->apps_version ||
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
    if (i->begun && !is_outdated(i) && now_ms < i->tell_ms + EVERY_MS) {
        return;
    }
    i->begun = true;
    i->version = names_version(registry_names(i->config.registry));
    i->apps_version = i->config.apps.version(*i->config.apps.front);
    i->targets_version = proxy_targets_version(ingress_targets(i));
    i->tell_ms = now_ms + CHANGE_MS;
    i->moved = false;
    struct plan_copy *copies = names ? collect(i, &count) : NULL;
    remember_http2(i, copies, count);
    publish_on_lan(i, copies, count);
    copies = proxy_targets_extend(ingress_targets(i), registry_names(i->config.registry),
                                  &i->config.apps, copies, &count);
    haproxy_want(i->haproxy, copies, count);
}

int64_t ingress_deadline(const struct ingress *i)
{
    if (i == NULL) {
        return INT64_MAX;
    }
    return !i->begun ? i->since_ms + PATIENCE_MS : is_outdated(i) ? i->tell_ms : INT64_MAX;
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
    return i != NULL ? haproxy_hosts_port(i->haproxy) : 0;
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

/* --- what users are told --- */

const char *ingress_other(const struct ingress *i, const char *name, const char *subject)
{
    if (i == NULL || !i->config.haproxy.names.on) {
        return NULL;
    }
    const struct named_vm *holder = names_holder(registry_names(i->config.registry), name);
    const char *reserved = find_reserved(i, name);

    if (reserved != NULL || holder == NULL || strcmp(holder->subject, subject) == 0) {
        return reserved;
    }
    return holder->subject;
}

static void format_url(char *out, size_t max, bool tls, const char *name, const char *domain,
                       uint16_t port)
{
    char number[8] = "";

    if (port != (tls ? 443 : 80)) {
        (void)snprintf(number, sizeof number, ":%u", port);
    }
    (void)snprintf(out, max, "http%s://%s.%s%s/", tls ? "s" : "", name, domain, number);
}

static void put_url(const struct ingress *i, const char *name, char *out, size_t max)
{
    const struct config_names *names = &i->config.haproxy.names;
    const bool has_domain = names->domain_count > 0;
    const bool tls = names->tls && has_domain;
    const uint16_t lan_port = has_domain ? haproxy_lan_port(i->haproxy) : 0;

    format_url(out, max, tls, name, has_domain ? names->domains[0] : "localhost",
               tls             ? names->tls_address.port
               : lan_port != 0 ? lan_port
                               : names->address.port);
}

void ingress_urls(const struct ingress *i, const char *name, const char *subject,
                  struct ingress_urls *out)
{
    *out = (struct ingress_urls){.url = ""};
    if (i == NULL || !i->config.haproxy.names.on || ingress_other(i, name, subject) != NULL) {
        return;
    }
    const struct config_names *names = &i->config.haproxy.names;
    const enum haproxy_state state = haproxy_state(i->haproxy);
    const int error = haproxy_http_error(i->haproxy);

    if ((state == HAPROXY_STARTS || state == HAPROXY_SERVES || state == HAPROXY_SHARED) &&
        (names->domain_count > 0 || haproxy_is_localhost(&names->address))) {
        put_url(i, name, out->url, sizeof out->url);
    }
    (void)domain_proxy_url(ingress_domains(i), name, subject, out->url, sizeof out->url);
    const enum mdns_state mdns = lan_name(i->config.lan, name);
    const uint16_t lan_port = haproxy_lan_port(i->haproxy);
    if (lan_port != 0 && (mdns == MDNS_ANSWERED || mdns == MDNS_PROBING)) {
        format_url(out->lan_url, sizeof out->lan_url, false, name, "local", lan_port);
    }
    /* a name that has only just got a replica is not yet published */
    const bool soon = state == HAPROXY_STARTS || (lan_port != 0 && is_outdated(i));
    out->lan_waits =
        i->config.lan != NULL && (mdns == MDNS_PROBING || (mdns == MDNS_ABSENT && soon));
    if (mdns == MDNS_CONFLICT) {
        (void)snprintf(out->warning, sizeof out->warning,
                       "another device on the network has the name %s.local", name);
    } else if (error != 0) {
        (void)snprintf(out->warning, sizeof out->warning,
                       "node %s serves apps on port %u, because %s", i->config.node,
                       names->address.port,
                       error == EADDRINUSE ? "another program is using port 80"
                       : error == EACCES   ? "port 80 requires the capability CAP_NET_BIND_SERVICE"
                                           : "it cannot listen on port 80");
    }
}

void ingress_names(const struct ingress *i, const char *name, const char *subject,
                   void (*each)(void *user, const char *host), void *user)
{
    static const char *const own[] = {"localhost", "local"};
    char host[FLY_NAME_SIZE + CONFIG_DOMAIN_SIZE];

    if (i == NULL || !i->config.haproxy.names.on) {
        return;
    }
    const struct config_names *names = &i->config.haproxy.names;
    const size_t first = FLY_ARRAY_COUNT(own);
    const size_t count = ingress_other(i, name, subject) == NULL ? first + names->domain_count : 0;
    for (size_t k = 0; k < count; k++) {
        (void)snprintf(host, sizeof host, "%s.%s", name,
                       k < first ? own[k] : names->domains[k - first]);
        each(user, host);
    }
    domain_proxy_each(ingress_domains(i), name, subject, each, user);
}

void ingress_find(const struct ingress *i, const struct vm *vm, struct ingress_place *out)
{
    char address[CONFIG_ADDRESS_TEXT_SIZE];
    bool runs = vm->state == VM_CREATING || vm->state == VM_STARTED;

    *out = (struct ingress_place){.url = ""};
    if (i == NULL || !i->config.haproxy.names.on) {
        return;
    }
    const enum haproxy_state state = haproxy_state(i->haproxy);
    if (!runs || vm->seen.port == 0) {
        out->lingers = !runs && state == HAPROXY_SERVES && haproxy_serves(i->haproxy, vm->id);
        return;
    }
    const struct config_names *names = &i->config.haproxy.names;
    const char *other = ingress_other(i, vm->name, vm->subject);
    if (other != NULL) {
        (void)snprintf(out->lack, sizeof out->lack, "the name %s belongs to %s: use another name",
                       vm->name, other);
        return;
    }
    config_address_format(names->address.host, names->address.port, address);
    if (names->domain_count == 0 && !haproxy_is_localhost(&names->address)) {
        (void)snprintf(
            out->lack, sizeof out->lack,
            "%s serves names at %s: set a domain that resolves to it with `flynode run --domain D`",
            i->config.node, address);
        return;
    }
    switch (state) {
    case HAPROXY_MISSING:
        (void)snprintf(out->lack, sizeof out->lack, "HAProxy is missing on %s: apt install haproxy",
                       i->config.node);
        break;
    case HAPROXY_TAKEN:
        (void)snprintf(
            out->lack, sizeof out->lack,
            "on %s another process is using %s: change it with `flynode run --names ADDR:PORT`",
            i->config.node, address);
        break;
    case HAPROXY_FAILED:
        (void)snprintf(out->lack, sizeof out->lack,
                       "HAProxy is not running on %s: see the node's log", i->config.node);
        break;
    case HAPROXY_STARTS:
    case HAPROXY_SERVES:
    case HAPROXY_SHARED:
    default:
        put_url(i, vm->name, out->url, sizeof out->url);
        out->waits = state != HAPROXY_SHARED && !haproxy_serves(i->haproxy, vm->id);
        if (out->waits && vm->seen.healthy && haproxy_is_full(i->haproxy)) {
            *out = (struct ingress_place){.url = ""};
            (void)snprintf(out->lack, sizeof out->lack,
                           "%s has reached its limit of %d names or %d VMs with a port",
                           i->config.node, PLAN_NAMES_MAX, PLAN_COPIES_MAX);
        }
        break;
    }
}

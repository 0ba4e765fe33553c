#include "node/names/ingress.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/names/plan.h"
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

    *out = (struct plan_copy){
        .vm = vm->id, .port = vm->port, .healthy = vm->healthy && vm->state == VM_STARTED};
    memcpy(out->name, vm->name, sizeof out->name);
    memcpy(out->subject, vm->subject, sizeof out->subject);
    if (owner != NULL && !owner->self) {
        out->suspected = owner->state != GOSSIP_ALIVE;
        out->rtt_ms = (uint32_t)(owner->rtt_us / 1000);
    }
    if (owner != NULL && !owner->self && owner->meta.names_port != 0) {
        out->tls_port = owner->meta.names_port;
        directory_host_text(owner, out->host, sizeof out->host);
        return true;
    }
    return directory_vm_address(d, vmid_tag(vm->id), out->host, sizeof out->host);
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
    struct plan_copy *copies = calloc((size_t)found + 1, sizeof *copies);
    FLY_CHECK(copies != NULL);
    *count = 0;
    for (uint32_t k = 0; k < found; k++) {
        if (holder == NULL || strcmp(holder->name, vms[k].vm->name) != 0) {
            holder = names_holder(names, vms[k].vm->name);
            reserved = find_reserved(i, vms[k].vm->name) != NULL;
        }
        if (!reserved && strcmp(holder->subject, vms[k].vm->subject) == 0) {
            *count += fill(i->config.directory, vms[k].vm, &copies[*count]);
        }
    }
    free(vms);
    return copies;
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
    uint64_t version = names_version(registry_names(i->config.registry));
    if (i->begun && version == i->version && !i->moved && now_ms < i->tell_ms + EVERY_MS) {
        return;
    }
    i->begun = true;
    i->version = version;
    i->tell_ms = now_ms + CHANGE_MS;
    i->moved = false;
    struct plan_copy *copies = names ? collect(i, &count) : NULL;
    haproxy_want(i->haproxy, copies, count);
}

int64_t ingress_deadline(const struct ingress *i)
{
    if (i == NULL) {
        return INT64_MAX;
    }
    bool waits = i->moved || names_version(registry_names(i->config.registry)) != i->version;
    return !i->begun ? i->since_ms + PATIENCE_MS : waits ? i->tell_ms : INT64_MAX;
}

void ingress_members(struct ingress *i)
{
    if (i != NULL) {
        i->moved = true;
    }
}

uint16_t ingress_hosts_port(const struct ingress *i)
{
    return i != NULL ? haproxy_hosts_port(i->haproxy) : 0;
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

/* NAME.localhost leads there. */
static bool is_localhost(const struct config_address *at)
{
    static const char *const hosts[] = {"127.0.0.1", "0.0.0.0", "::1", "::"};
    bool is = false;

    for (size_t k = 0; k < FLY_ARRAY_COUNT(hosts); k++) {
        is |= strcmp(at->host, hosts[k]) == 0;
    }
    return is;
}

static void put_url(const struct config_names *names, const char *name, struct ingress_place *out)
{
    bool tls = names->tls && names->domain_count > 0;
    uint16_t port = tls ? names->tls_address.port : names->address.port;
    char number[8] = "";

    if (port != (tls ? 443 : 80)) {
        (void)snprintf(number, sizeof number, ":%u", port);
    }
    (void)snprintf(out->url, sizeof out->url, "http%s://%s.%s%s/", tls ? "s" : "", name,
                   names->domain_count > 0 ? names->domains[0] : "localhost", number);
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
    if (names->domain_count == 0 && !is_localhost(&names->address)) {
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
        put_url(names, vm->name, out);
        out->waits = state != HAPROXY_SHARED && !haproxy_serves(i->haproxy, vm->id);
        break;
    }
}

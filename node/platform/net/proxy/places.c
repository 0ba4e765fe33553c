#include "node/platform/net/proxy/places.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "node/platform/apps/core/ports.h"
#include "node/platform/net/proxy/haproxy_previous.h"
#include "node/platform/net/proxy/plan.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/model/vmid.h"

static const Fly__V1__App *app_of(const struct places *p, const struct named_vm *vm)
{
    return p->apps->find(*p->apps->front, vm->subject, vm->name);
}

/* NULL: the VM is not known to be a routed replica. */
static const Fly__V1__AppProcess *routed_process(const struct places *p, const struct named_vm *vm)
{
    const Fly__V1__AppProcess *process =
        vm->process != 0 ? app_process_by_key(app_of(p, vm), vm->process) : NULL;

    return process != NULL && process->subnet != 0 ? process : NULL;
}

/* The way through this host's router. False: there is none, and `out` is unchanged. */
static bool enter_router(const struct places *p, const struct named_vm *vm,
                         const Fly__V1__AppProcess *process, uint32_t port, struct plan_copy *out)
{
    const uint32_t address = process != NULL ? proxy_access_address(p->access, vm->id) : 0;

    if (address == 0 || port == 0 || port >= UINT16_MAX) { /* see proxy_path_route_replies */
        return false;
    }
    const bool is_web = port == process->port;
    if (is_web && p->access->web_caller == 0) {
        return false;
    }
    (void)private_format(address, out->host);
    out->port = (uint16_t)port;
    out->way = is_web ? PLAN_ROUTER_WEB : PLAN_ROUTER_OTHER;
    return true;
}

/* Returns the node of the VM's host if that is another one. */
static const struct gossip_member *begin(const struct places *p, const struct named_vm *vm,
                                         struct plan_copy *out)
{
    const struct gossip_member *owner = directory_host(p->directory, vmid_tag(vm->id));

    *out = (struct plan_copy){.vm = vm->id,
                              .healthy = vm->healthy && vm->state == VM_STARTED,
                              .local = owner == NULL || owner->self};
    memcpy(out->name, vm->name, sizeof out->name);
    memcpy(out->subject, vm->subject, sizeof out->subject);
    if (out->local) {
        return NULL;
    }
    out->suspected = owner->state != GOSSIP_ALIVE;
    out->rtt_ms = (uint32_t)(owner->rtt_us / 1000);
    out->tls_port = owner->meta.names_port;
    directory_host_text(owner, out->host, sizeof out->host);
    return owner;
}

bool places_find_web(const struct places *p, const struct named_vm *vm, struct plan_copy *out)
{
    const Fly__V1__AppProcess *process = begin(p, vm, out) == NULL ? routed_process(p, vm) : NULL;
    char host[DIRECTORY_HOST_SIZE];

    out->port = vm->port;
    return out->tls_port != 0 ||
           (process != NULL && enter_router(p, vm, process, process->port, out)) ||
           (directory_vm_address(p->directory, vmid_tag(vm->id), host, sizeof host) &&
            fly_copy_string(out->host, sizeof out->host, directory_dial_host(p->directory, host)));
}

bool places_find_port(const struct places *p, const struct named_vm *vm, uint16_t port,
                      struct plan_copy *out)
{
    const struct gossip_member *owner = begin(p, vm, out);
    const Fly__V1__AppProcess *process = routed_process(p, vm);

    if (owner == NULL) {
        return enter_router(p, vm, process, port, out);
    }
    out->port = port;
    out->way = PLAN_HOST_ROUTER;
    return process != NULL && out->tls_port != 0 && owner->meta.serves_routes;
}

/* --- for edges on other hosts --- */

struct listing {
    const struct places *places;
    FILE *out;
    const struct named_vm *vm;
    const Fly__V1__AppProcess *process;
    bool has_all_routes;
};

static bool list(const struct listing *l, const char *key, uint32_t port)
{
    struct plan_copy place = {.vm = 0};

    if (!enter_router(l->places, l->vm, l->process, port, &place)) {
        return false;
    }
    (void)fprintf(l->out, "%s %s:%u:%s\n", key, place.host, place.port,
                  place.way == PLAN_ROUTER_WEB ? "web" : "other");
    return true;
}

static void list_route(void *user, uint16_t port)
{
    struct listing *l = user;
    char key[32];

    (void)snprintf(key, sizeof key, "%" PRIx64 ".%u", l->vm->id, port);
    l->has_all_routes = list(l, key, port) && l->has_all_routes;
}

char *places_map(const struct places *p, const struct known_edges *edges, bool *has_all_routes)
{
    char *text = NULL;
    size_t size = 0;
    struct listing l = {.places = p,
                        .out = open_memstream(&text, &size),
                        .has_all_routes = p->access != NULL && p->access->subnet != 0};
    char key[8];

    FLY_CHECK(l.out != NULL);
    known_edges_write(edges, l.out);
    for (uint32_t i = 0; p->access != NULL && i < names_count(p->names); i++) {
        l.vm = names_at(p->names, i);
        const bool is_here = vmid_tag(l.vm->id) == p->access->tag && l.vm->state != VM_DESTROYED;
        l.process = is_here ? routed_process(p, l.vm) : NULL;
        if (l.process == NULL) {
            continue;
        }
        /* In other states the table has the VM's last host port, which may be another's now. */
        if (l.vm->state == VM_STARTED && l.vm->port != 0) {
            (void)snprintf(key, sizeof key, "%u", l.vm->port);
            (void)list(&l, key, l.process->port);
        }
        p->routes->each_port(*p->apps->front, app_of(p, l.vm), l.vm->process, list_route, &l);
    }
    if (l.has_all_routes) {
        (void)fputs(HAPROXY_ALL_ROUTES, l.out);
    }
    FLY_CHECK(fclose(l.out) == 0);
    *has_all_routes = l.has_all_routes;
    return text;
}

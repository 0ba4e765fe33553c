#include "node/platform/domains/push.h"

#include <stdlib.h>

#include "fly/v1/domain_nodes.rpc.h"
#include "node/platform/domains/broadcast.h"
#include "node/platform/domains/parts.h"
#include "node/platform/domains/view.h"
#include "node/server/pool.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    POLL_MS = 10,
    PROXY_MS = 2500,
    ORDER_PROXY_MS = 30000, /* an order fails if the proxy cannot answer its challenge yet */
    DISK_MS = 10000,
};

/* Waits until the disk and the proxy have what the table has now. */
struct settling {
    struct front_timer timer;
    uint64_t table_version;
    uint64_t routes_version;
    int64_t since_ms;
    int64_t proxy_ms; /* how long it waits for the proxy */
    void (*done)(struct domains *d, struct settling *s, bool durable);
};

static void poll_settling(struct front *f, struct front_timer *timer)
{
    struct settling *s = FLY_CONTAINER(timer, struct settling, timer);
    struct domains *d = domains_of(f);
    const int64_t waited_ms = fly_clock_boot_ms() - s->since_ms;
    const bool durable = domain_table_is_durable(&d->table, s->table_version);
    const bool served = d->proxy == NULL || waited_ms >= s->proxy_ms ||
                        domain_proxy_has_settled(d->proxy, s->routes_version);

    if ((durable && served) || (!durable && waited_ms >= DISK_MS) || d->closed) {
        s->done(d, s, durable);
    } else {
        front_timer_set(f, timer, POLL_MS, poll_settling);
    }
}

static void settle(struct domains *d, struct settling *s)
{
    (void)domains_view(d);
    domain_table_save(&d->table);
    s->table_version = d->table.version;
    s->routes_version = d->routes_version;
    s->since_ms = fly_clock_boot_ms();
    front_timer_set(d->f, &s->timer, POLL_MS, poll_settling);
}

/* --- sending --- */

struct push {
    struct broadcast broadcast;
    struct settling settling;
    unsigned pending;
    bool durable;
    Fly__V1__DomainRecord *record;
    Fly__V1__DomainRecord stripped;
    Fly__V1__DomainRecord *stripped_pointer;
    Fly__V1__StoreDomainsRequest request;
    Fly__V1__StoreDomainsRequest edge_request;
    domains_pushed *done;
    void *user;
};

static void release(struct domains *d, struct push *p)
{
    if (--p->pending > 0) {
        return;
    }
    if (p->done != NULL) {
        p->done(d, p->user, p->record, p->durable);
    }
    message_free(p->record);
    free(p);
}

static void on_broadcast(struct broadcast *b)
{
    release(domains_of(b->f), FLY_CONTAINER(b, struct push, broadcast));
}

static void on_own_disk(struct domains *d, struct settling *s, bool durable)
{
    struct push *p = FLY_CONTAINER(s, struct push, settling);

    p->durable = durable;
    release(d, p);
}

Fly__V1__DomainRecord domains_for_edge(const Fly__V1__DomainRecord *record)
{
    Fly__V1__DomainRecord stripped = *record;

    stripped.n_dns_env = 0;
    return stripped;
}

void domains_push(struct domains *d, const Fly__V1__DomainRecord *record, domains_pushed *done,
                  void *user)
{
    struct push *p = malloc(sizeof *p);

    FLY_CHECK(p != NULL);
    *p = (struct push){
        .broadcast = {.method = &rpc_domain_nodes_store,
                      .request = &p->request.base,
                      .edge_request = &p->edge_request.base,
                      .done = on_broadcast},
        .settling = {.proxy_ms = record->order_node[0] != '\0' ? ORDER_PROXY_MS : PROXY_MS,
                     .done = on_own_disk},
        .pending = 2,
        .record = message_copy(&record->base),
        .stripped_pointer = &p->stripped,
        .request = FLY__V1__STORE_DOMAINS_REQUEST__INIT,
        .edge_request = FLY__V1__STORE_DOMAINS_REQUEST__INIT,
        .done = done,
        .user = user};
    p->stripped = domains_for_edge(p->record);
    p->request.records = &p->record;
    p->edge_request.records = &p->stripped_pointer;
    p->request.n_records = p->edge_request.n_records = 1;
    (void)domain_table_merge(&d->table, p->record);
    settle(d, &p->settling);
    broadcast_start(d->f, &p->broadcast);
}

/* --- receiving --- */

struct reception {
    struct settling settling;
    uint64_t ticket;
};

static void on_stored(struct domains *d, struct settling *s, bool durable)
{
    struct reception *r = FLY_CONTAINER(s, struct reception, settling);
    struct rpc_call *call = front_slot_give(&d->f->served, r->ticket);
    const Fly__V1__StoreDomainsReply reply = FLY__V1__STORE_DOMAINS_REPLY__INIT;

    if (call != NULL && durable) {
        rpc_call_reply(call, &reply.base);
    } else if (call != NULL) {
        front_refuse(call, FLY_INTERNAL, FLY__V1__REASON__REASON_NONE, true, NULL,
                     "node %s cannot write the file domains", d->f->config.node_name);
    }
    free(r);
}

void domains_serve_store(struct front *f, const struct front_request *in)
{
    const Fly__V1__StoreDomainsRequest *q = in->message;

    for (size_t i = 0; i < q->n_records; i++) {
        (void)domain_table_merge(&domains_of(f)->table, q->records[i]);
    }
    const uint64_t ticket = front_slot_take(&f->served, in->call);
    if (ticket == 0) {
        front_refuse_overloaded(in->call, "calls");
        return;
    }
    struct reception *r = malloc(sizeof *r);
    FLY_CHECK(r != NULL);
    *r =
        (struct reception){.settling = {.proxy_ms = PROXY_MS, .done = on_stored}, .ticket = ticket};
    settle(domains_of(f), &r->settling);
}

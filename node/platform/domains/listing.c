#include "node/platform/domains/listing.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/domain_nodes.rpc.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/domains/broadcast.h"
#include "node/platform/domains/changes.h"
#include "node/platform/domains/describe.h"
#include "node/platform/domains/orders.h"
#include "node/platform/domains/parts.h"
#include "node/platform/domains/route_status.h"
#include "node/platform/domains/view.h"
#include "proto/base/check.h"

enum {
    PAGE_ROUTES = 250, /* a page also holds all further claims to its last name */
    REPORT_MAX = 4 * PAGE_ROUTES,
    PENDING_EDGES_MAX = 16,
    URL_SIZE = DOMAIN_NAME_SIZE + 16,
};

static Fly__V1__ReportDomainsReply *
report(struct domains *d, const Fly__V1__ReportDomainsRequest *q, struct pool *pool)
{
    Fly__V1__ReportDomainsReply *out =
        pool_message(pool, &fly__v1__report_domains_reply__descriptor);
    const struct domain_proxy_status status =
        d->proxy != NULL ? domain_proxy_status(d->proxy) : (struct domain_proxy_status){0};
    const size_t count = q->n_names == q->n_routes && q->n_names <= REPORT_MAX ? q->n_names : 0;
    char progress[DOMAIN_TEXT_SIZE];

    if (d->proxy != NULL && !status.shared) {
        out->edge = pool_message(pool, &fly__v1__domain_edge__descriptor);
        out->edge->https_port = status.https_port;
        out->edge->problem = pool_text(pool, status.problem);
    }
    out->n_served = out->n_progress = count;
    out->served = pool_take(pool, count + 1, sizeof out->served[0]);
    out->progress = pool_take(pool, count + 1, sizeof out->progress[0]);
    for (size_t i = 0; i < count; i++) {
        out->served[i] = out->edge != NULL && domain_proxy_serves(d->proxy, q->routes[i]);
        domains_order_progress(d, q->names[i], progress);
        out->progress[i] = pool_text(pool, progress);
    }
    return out;
}

void domains_serve_report(struct front *f, const struct front_request *in)
{
    struct pool pool = {0};

    rpc_call_reply(in->call, &report(domains_of(f), in->message, &pool)->base);
    pool_free(&pool);
}

struct listing {
    struct broadcast broadcast;
    uint64_t ticket;
    struct pool pool;
    size_t route_count;
    Fly__V1__ReportDomainsRequest question;
    Fly__V1__ListDomainsReply reply;
};

static void take_report(struct broadcast *b, const char *node, bool is_edge,
                        const ProtobufCMessage *message)
{
    struct listing *l = FLY_CONTAINER(b, struct listing, broadcast);
    const Fly__V1__ReportDomainsReply *told = (const Fly__V1__ReportDomainsReply *)message;
    const bool has_proxy = told != NULL ? told->edge != NULL : is_edge;
    char *name = pool_text(&l->pool, node);

    if (has_proxy) {
        Fly__V1__DomainEdge *edge = pool_message(&l->pool, &fly__v1__domain_edge__descriptor);
        edge->node = name;
        edge->reachable = told != NULL;
        edge->https_port = told != NULL ? told->edge->https_port : 0;
        edge->problem = told != NULL ? pool_text(&l->pool, told->edge->problem) : edge->problem;
        l->reply.edges[l->reply.n_edges++] = edge;
    }
    for (size_t i = 0; told != NULL && i < l->reply.n_domains; i++) {
        Fly__V1__Domain *domain = l->reply.domains[i];
        if (i < told->n_progress && strcmp(domain->ordering_node, node) == 0) {
            domain->progress = pool_text(&l->pool, told->progress[i]);
        }
        if (has_proxy && (i >= told->n_served || !told->served[i]) &&
            domain->n_pending_edges < PENDING_EDGES_MAX) {
            domain->pending_edges[domain->n_pending_edges++] = name;
        }
    }
}

static void free_listing(struct listing *l)
{
    pool_free(&l->pool);
    free(l);
}

static int compare_edges(const void *a, const void *b)
{
    return strcmp((*(Fly__V1__DomainEdge *const *)a)->node,
                  (*(Fly__V1__DomainEdge *const *)b)->node);
}

static void answer(struct broadcast *b)
{
    struct listing *l = FLY_CONTAINER(b, struct listing, broadcast);
    struct rpc_call *call = front_slot_give(&b->f->served, l->ticket);

    qsort(l->reply.edges, l->reply.n_edges, sizeof(void *), compare_edges);
    if (call != NULL) {
        rpc_call_reply(call, &l->reply.base);
    }
    free_listing(l);
}

/* What a request selects. */
struct filter {
    const struct gate_peer *user;
    const Fly__V1__App *app; /* NULL: any */
    char name[DOMAIN_NAME_SIZE];
};

static bool matches(const struct front *f, const struct filter *filter,
                    const struct domain_entry *entry)
{
    const Fly__V1__DomainRecord *r = entry->record;
    const Fly__V1__App *app = apps_find(f, r->owner, r->app);

    return entry->live && (filter->app == NULL || filter->app == app) &&
           (filter->name[0] == '\0' || strcmp(filter->name, r->name) == 0) &&
           (domain_is_dashboard(r) ? (filter->user->scopes & TOKEN_SCOPE_ADMIN) != 0
                                   : app != NULL && apps_may_change(app, filter->user));
}

static void add_domain(struct domains *d, struct listing *l, const struct domain_entry *entry,
                       const struct order_view *v)
{
    const Fly__V1__DomainRecord *r = entry->record;
    const struct domain_proxy_status status =
        d->proxy != NULL ? domain_proxy_status(d->proxy) : (struct domain_proxy_status){0};
    Fly__V1__Domain *domain =
        domain_describe(r, domain_lead_of(entry), entry->overruled_by, v, &l->pool);
    const size_t at = l->reply.n_domains++;
    char url[URL_SIZE];

    domain_proxy_format_url(&status, r->name, domain->certificate != NULL || domain_passes_tls(r),
                            url, sizeof url);
    route_status_add(d, r, domain, &l->pool);
    l->route_count += domain->n_routes;
    domain->url = pool_text(&l->pool, url);
    domain->pending_edges = pool_take(&l->pool, PENDING_EDGES_MAX, sizeof(void *));
    l->reply.domains[at] = domain;
    l->question.names[at] = domain->name;
    l->question.routes[at] = domains_route_id(entry);
    l->question.n_names = l->question.n_routes = at + 1;
}

static struct listing *collect(struct front *f, const struct front_request *in,
                               const struct filter *filter, const struct order_view *v)
{
    const Fly__V1__ListDomainsRequest *q = in->message;
    const struct domain_set *set = domains_view(domains_of(f));
    struct listing *l = malloc(sizeof *l);

    FLY_CHECK(l != NULL);
    *l = (struct listing){.broadcast = {.method = &rpc_domain_nodes_report,
                                        .request = &l->question.base,
                                        .edge_request = &l->question.base,
                                        .answer = take_report,
                                        .done = answer},
                          .question = FLY__V1__REPORT_DOMAINS_REQUEST__INIT,
                          .reply = FLY__V1__LIST_DOMAINS_REPLY__INIT};
    l->reply.now_ms = v->wall_ms;
    l->reply.domains = pool_take(&l->pool, REPORT_MAX, sizeof(void *));
    l->reply.edges = pool_take(&l->pool, f->config.directory->member_count + 1, sizeof(void *));
    l->question.names = pool_take(&l->pool, REPORT_MAX, sizeof(void *));
    l->question.routes = pool_take(&l->pool, REPORT_MAX, sizeof(uint64_t));
    for (size_t i = domain_seek(set, q->after, "", ""); i < set->count; i++) {
        const struct domain_entry *entry = &set->entries[i];
        const size_t count = l->reply.n_domains;
        if (strcmp(entry->record->name, q->after) == 0 || !matches(f, filter, entry)) {
            continue;
        }
        if (count == REPORT_MAX ||
            (l->route_count >= PAGE_ROUTES &&
             strcmp(entry->record->name, l->question.names[count - 1]) != 0)) {
            l->reply.next = l->question.names[count - 1];
            break;
        }
        add_domain(domains_of(f), l, entry, v);
    }
    return l;
}

/* False: refused here. */
static bool take_filter(struct front *f, const struct front_request *in, struct filter *out)
{
    const Fly__V1__ListDomainsRequest *q = in->message;
    const char *invalid = q->name[0] != '\0' ? domain_name_parse(q->name, out->name) : NULL;

    if (invalid != NULL) {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                        NULL, "invalid domain: %s", invalid);
        return false;
    }
    if (q->app[0] == '\0') {
        return true;
    }
    out->app = domains_find_app(f, in->call, in->user, q->owner, q->app);
    return out->app != NULL;
}

void domains_serve_list(struct front *f, const struct front_request *in)
{
    const struct order_view v = domains_order_view(domains_of(f), in->now);
    struct filter filter = {.user = in->user};

    if (!take_filter(f, in, &filter)) {
        return;
    }
    struct listing *l = collect(f, in, &filter, &v);
    l->ticket = l->reply.n_domains > 0 ? front_slot_take(&f->served, in->call) : 0;
    if (l->ticket != 0) {
        take_report(&l->broadcast, v.node, true,
                    &report(domains_of(f), &l->question, &l->pool)->base);
        broadcast_start(f, &l->broadcast);
        return;
    }
    if (l->reply.n_domains > 0) {
        front_refuse_overloaded(in->call, "calls");
    } else if (filter.name[0] != '\0') {
        front_turn_away(in->call, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND, false,
                        "list domains with `flyrpc domains list`", "no such domain: %s",
                        filter.name);
    } else {
        rpc_call_reply(in->call, &l->reply.base);
    }
    free_listing(l);
}

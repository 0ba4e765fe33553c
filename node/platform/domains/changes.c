#include "node/platform/domains/changes.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/domain_nodes.rpc.h"
#include "node/platform/apps/core/record.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/apps/records/extensions.h"
#include "node/platform/apps/records/members.h"
#include "node/platform/domains/core/access.h"
#include "node/platform/domains/core/change.h"
#include "node/platform/domains/describe.h"
#include "node/platform/domains/orders.h"
#include "node/platform/domains/parts.h"
#include "node/platform/domains/permissions.h"
#include "node/platform/domains/push.h"
#include "node/platform/domains/sync.h"
#include "node/platform/domains/view.h"
#include "node/platform/net/proxy/certificate.h"
#include "node/server/forward.h"
#include "node/server/front_timers.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"

enum { RETRY_MS = 20, WAIT_MS = 3000, COMMIT_MS = 20000, CERTIFICATE_SKEW_MS = 60000 };

static bool is_admin(const struct gate_peer *user)
{
    return (user->scopes & TOKEN_SCOPE_ADMIN) != 0;
}

static bool restores(const Fly__V1__ChangeDomainRequest *q)
{
    return q->change == FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_RESTORE;
}

static void refuse(struct rpc_call *call, const struct domain_refusal *why)
{
    front_turn_away(call, why->status, why->reason, false, why->hint, "%s", why->text);
}

const Fly__V1__App *domains_find_app(struct front *f, struct rpc_call *call,
                                     const struct gate_peer *user, const char *owner,
                                     const char *name)
{
    const Fly__V1__App *app = apps_resolve(f, user, owner, name);

    if (app_is_pending(app) && (app_is_listed(app) || apps_may_change(app, user))) {
        front_turn_away(call, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND, false,
                        "deploy it with `flyrpc deploy`, and then add its domains",
                        "%s has no release yet", app->name);
        return NULL;
    }
    if (!app_has_release(app)) {
        front_turn_away(call, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND, false,
                        "list apps with `flyrpc apps`, or start one with `flyrpc deploy`",
                        "no such app: %.64s", name);
        return NULL;
    }
    if (!apps_may_change(app, user)) {
        front_turn_away(call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING, false,
                        "the owner can add you with `flyrpc apps share`",
                        "the app %s belongs to %s, but the token belongs to %s", app->name,
                        app->owner, user->subject);
        return NULL;
    }
    return app;
}

/* --- checks, at the edge and again at the coordinator --- */

static bool is_free_of_cluster(struct front *f, struct rpc_call *call, const char *name,
                               const char *app)
{
    const char *zone = domains_reserved_zone(domains_of(f), name, app);

    if (zone != NULL) {
        front_turn_away(call, FLY_ALREADY_EXISTS, FLY__V1__REASON__REASON_NAME_TAKEN, false,
                        "an admin can add it for you",
                        "the cluster serves all apps in %s, and this app's name there is %.64s.%s",
                        zone, app, zone);
        return false;
    }
    if (domains_names_a_node(domains_of(f), name)) {
        front_turn_away(call, FLY_ALREADY_EXISTS, FLY__V1__REASON__REASON_NAME_TAKEN, false,
                        "an admin can add it for you", "%s begins with the name of a node", name);
        return false;
    }
    return true;
}

static bool is_allowed(struct front *f, struct rpc_call *call, const struct gate_peer *user,
                       const Fly__V1__ChangeDomainRequest *q, char name[static DOMAIN_NAME_SIZE])
{
    struct domain_refusal why;

    if (!domain_change_check(q, is_admin(user), name, &why)) {
        refuse(call, &why);
        return false;
    }
    if (!domain_change_adds(q)) {
        return true;
    }
    const Fly__V1__App *app = apps_resolve(f, user, q->owner, q->app);
    const struct domain_entry *present =
        app != NULL ? domain_find(domains_view(domains_of(f)), name, app->owner, app->name) : NULL;
    return is_admin(user) || (present != NULL && domain_in_effect(present)) ||
           is_free_of_cluster(f, call, name, q->app);
}

/* --- at the coordinator --- */

static void on_pushed(struct domains *d, void *user, const Fly__V1__DomainRecord *record,
                      bool durable)
{
    struct rpc_call *call = front_slot_give(&d->f->served, *(const uint64_t *)user);
    Fly__V1__ChangeDomainReply reply = FLY__V1__CHANGE_DOMAIN_REPLY__INIT;
    const struct order_view v = domains_order_view(d, host_now());
    struct pool pool = {0};

    free(user);
    if (call != NULL && durable) {
        reply.domain = domain_describe(record, record, NULL, &v, &pool);
        rpc_call_reply(call, &reply.base);
    } else if (call != NULL) {
        front_refuse(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OUTCOME_UNKNOWN, true,
                     "check its disk, and repeat the request",
                     "node %s has not yet written the change to its disk", d->f->config.node_name);
    }
    pool_free(&pool);
}

static void commit(struct domains *d, struct rpc_call *call, const struct gate_peer *user,
                   const Fly__V1__DomainRecord *next)
{
    const uint64_t ticket = front_slot_take(&d->f->served, call);

    if (ticket == 0) {
        front_refuse_overloaded(call, "calls");
        return;
    }
    uint64_t *held = malloc(sizeof *held);
    FLY_CHECK(held != NULL);
    *held = ticket;
    fly_log_info(next->removed_ms != 0 ? "domains.removed" : "domains.changed",
                 F_STR("domain", next->name), F_STR("app", next->app), F_STR("by", user->subject));
    domains_push(d, next, on_pushed, held);
}

static bool may_order(struct domains *d, struct rpc_call *call, const struct gate_peer *user,
                      const struct domain_entry *entry, const Fly__V1__DomainRecord *next)
{
    if (is_admin(user) || !allowance_is_needed(entry != NULL ? entry->record : NULL, next)) {
        return true;
    }
    const int64_t wait_ms = allowance_take(&d->allowances, user->subject, fly_clock_boot_ms());
    if (wait_ms > 0) {
        front_turn_away(call, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_NONE, false,
                        "wait, or ask an admin to make the change",
                        "a user may order %d certificates at once, and then one every %d minutes: "
                        "try again in %d s",
                        ALLOWANCE_BURST, ALLOWANCE_INTERVAL_MS / 60000,
                        (int)((wait_ms + 999) / 1000));
    }
    return wait_ms == 0;
}

static bool take_certificate(struct rpc_call *call, struct domain_request *request,
                             struct certificate *c)
{
    const Fly__V1__ChangeDomainRequest *q = request->q;
    const char *key = q->key[0] != '\0' ? q->key : q->certificate;
    struct fly_error error;

    if (certificate_read(q->certificate, key, request->name, c, &error) != FLY_OK ||
        certificate_check_time(c, request->wall_ms, CERTIFICATE_SKEW_MS, &error) != FLY_OK) {
        front_turn_away(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                        NULL, "%s", error.text);
        return false;
    }
    c->facts.obtained_ms = request->wall_ms;
    request->certificate = &c->facts;
    request->pem = c->pem;
    return true;
}

/* Refuses what would only leave a domain that can never get a certificate. */
static bool can_order(const struct front *f, struct rpc_call *call,
                      const Fly__V1__DomainRecord *next)
{
    if (!next->order_wanted || strcmp(f->config.settings->acme_server, "off") != 0) {
        return true;
    }
    front_turn_away(call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                    "use --cert FILE or --no-https", "node %s has acme-server set to off",
                    f->config.node_name);
    return false;
}

/* Stands for the app in the records of the dashboard's domains. */
static const Fly__V1__App dashboard = {.name = DOMAIN_DASHBOARD, .owner = DOMAIN_DASHBOARD};

static const Fly__V1__App *changeable_app(const struct front *f, const struct gate_peer *user,
                                          const Fly__V1__DomainRecord *r)
{
    const Fly__V1__App *app = apps_find(f, r->owner, r->app);

    if (domain_is_dashboard(r)) {
        return is_admin(user) ? &dashboard : NULL;
    }
    return app_has_release(app) && apps_may_change(app, user) ? app : NULL;
}

/* For a request that names no app: the claim that the user most likely means. NULL: refused here.
 */
static const Fly__V1__App *app_of_domain(struct front *f, struct rpc_call *call,
                                         const struct gate_peer *user, const char *name,
                                         const Fly__V1__ChangeDomainRequest *q)
{
    const struct domain_set *set = domains_view(domains_of(f));
    const bool by_path = q->change == FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_REMOVE_ROUTE;
    const Fly__V1__App *found = NULL;
    char path[ROUTE_PATH_MAX + 1];
    size_t in_effect = 0;

    (void)route_path_parse(q->path, path);
    for (size_t i = domain_seek(set, name, "", ""); domain_is_at(set, i, name); i++) {
        const struct domain_entry *entry = &set->entries[i];
        const Fly__V1__App *app = changeable_app(f, user, entry->record);
        if (app != NULL && entry->record->change_id == q->id) {
            return app;
        }
        if (app != NULL && entry->live && (!by_path || route_find(entry->record, path) != NULL)) {
            in_effect += domain_in_effect(entry);
            found = found == NULL || domain_in_effect(entry) ? app : found;
        }
    }
    if (in_effect > 1 && q->change == FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_REMOVE) {
        front_turn_away(call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                        "name the app or the path", "several apps have paths of %s", name);
        return NULL;
    }
    if (found == NULL) {
        front_turn_away(call, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND, false,
                        "list domains with `flyrpc domains list`",
                        "no app that you may change has the domain %s%s", name,
                        by_path ? path : "");
    }
    return found;
}

/* NULL: refused here. */
static const Fly__V1__App *app_of_request(struct front *f, struct rpc_call *call,
                                          const struct gate_peer *user, const char *name,
                                          const Fly__V1__ChangeDomainRequest *q)
{
    const Fly__V1__App *app = q->dashboard ? &dashboard
                              : q->app[0] == '\0' && !domain_change_adds(q)
                                  ? app_of_domain(f, call, user, name, q)
                                  : domains_find_app(f, call, user, q->owner, q->app);

    return app != NULL && domains_is_in_region(call, user, app) &&
                   (!restores(q) || domains_may_restore(call, user, app)) &&
                   (!domain_change_adds(q) || domains_may_add_route(f, call, user, name, app, q))
               ? app
               : NULL;
}

/* The proxy computes the same hash for each request (node/platform/net/proxy/domain_proxy_rules.c).
 */
static void hash_password(const Fly__V1__ChangeDomainRequest *q, const struct domain_entry *entry,
                          struct route_draft *draft)
{
    crypto_auth_hmacsha256_state state;

    (void)route_path_parse(q->path, draft->path);
    const Fly__V1__StoredRoute *old =
        entry != NULL && domain_in_effect(entry) ? route_find(entry->record, draft->path) : NULL;
    draft->user = q->user[0] != '\0'                       ? q->user
                  : old != NULL && route_has_password(old) ? old->user
                                                           : "admin";
    randombytes_buf(draft->salt, sizeof draft->salt);
    (void)crypto_auth_hmacsha256_init(&state, draft->salt, sizeof draft->salt);
    (void)crypto_auth_hmacsha256_update(&state, (const uint8_t *)draft->user, strlen(draft->user));
    (void)crypto_auth_hmacsha256_update(&state, (const uint8_t *)":", 1);
    (void)crypto_auth_hmacsha256_update(&state, (const uint8_t *)q->password, strlen(q->password));
    (void)crypto_auth_hmacsha256_final(&state, draft->password_hash);
}

static void note_author(const struct gate_peer *user, const struct domain_request *request,
                        const struct domain_entry *entry, Fly__V1__DomainRecord *next,
                        struct domain_authors *authors)
{
    if (!domain_change_adds(request->q) || next->change_id != request->q->id) {
        return;
    }
    authors->added = (Fly__V1__DomainAuthor)FLY__V1__DOMAIN_AUTHOR__INIT;
    authors->added.path = request->draft->path;
    authors->added.by = (char *)(uintptr_t)user->subject;
    authors->added.time_ms = request->wall_ms;
    authors->added.by_collaborator = !entrance_actor_owns(domains_actor(user), request->app);
    domain_note_author(entry != NULL && domain_in_effect(entry) ? entry->record : NULL, next,
                       authors);
}

static void decide(struct front *f, struct rpc_call *call, const struct gate_peer *user,
                   const Fly__V1__ChangeDomainRequest *q)
{
    struct domains *d = domains_of(f);
    const struct order_view v = domains_order_view(d, host_now());
    char name[DOMAIN_NAME_SIZE];
    struct route_draft draft = {.user = ""};
    struct domain_request request = {
        .q = q, .name = name, .admin = is_admin(user), .wall_ms = v.wall_ms, .draft = &draft};
    struct domain_refusal why;
    struct domain_authors authors;
    struct certificate c;
    Fly__V1__DomainRecord next;

    request.app =
        is_allowed(f, call, user, q, name) ? app_of_request(f, call, user, name, q) : NULL;
    if (request.app == NULL) {
        return;
    }
    const struct domain_set *set = domains_view(d);
    const struct domain_entry *entry =
        domain_find(set, name, request.app->owner, request.app->name);
    const Fly__V1__DomainRecord *lead = domain_lead(set, name);
    request.ordering = lead != NULL && order_is_running(lead, &v);
    if (q->password[0] != '\0') {
        hash_password(q, entry, &draft);
    }
    if (q->method != FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_CUSTOM ||
        take_certificate(call, &request, &c)) {
        if (!domain_change(set, &request, &next, &why)) {
            refuse(call, &why);
        } else if (can_order(f, call, &next) && may_order(d, call, user, entry, &next)) {
            note_author(user, &request, entry, &next, &authors);
            commit(d, call, user, &next);
        }
    }
    explicit_bzero(&c, sizeof c);
}

/* --- the way to the coordinator --- */

struct submission {
    struct front_timer timer;
    uint64_t ticket;
    int64_t until_ms;
    bool forwards;
    struct gate_peer user;
    Fly__V1__ChangeDomainRequest *request;
};

static void try_submit(struct front *f, struct front_timer *timer)
{
    struct submission *s = FLY_CONTAINER(timer, struct submission, timer);
    struct rpc_call *call = front_slot_give(&f->served, s->ticket);
    const struct remote_call remote = {.to = members_coordinator(apps_reconciler(f)),
                                       .method = &rpc_domain_nodes_commit,
                                       .request = &s->request->base,
                                       .timeout_ms = COMMIT_MS};

    if (call != NULL && domains_coordinates(domains_of(f))) {
        decide(f, call, &s->user, s->request);
    } else if (call != NULL &&
               (f->stopping || !s->forwards || !front_forward(f, call, remote, front_relay))) {
        s->ticket = !f->stopping && fly_clock_boot_ms() < s->until_ms
                        ? front_slot_take(&f->served, call)
                        : 0;
        if (s->ticket != 0) {
            front_timer_set(f, timer, RETRY_MS, try_submit);
            return;
        }
        front_turn_away(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                        "try again; `flyrpc doctor` shows why",
                        "no peer can change domains now: nothing was changed");
    }
    message_free(s->request);
    free(s);
}

static void submit(struct front *f, struct rpc_call *call, const struct gate_peer *user,
                   const Fly__V1__ChangeDomainRequest *q, bool forwards)
{
    const uint64_t ticket = front_slot_take(&f->served, call);

    if (ticket == 0) {
        front_refuse_overloaded(call, "calls");
        return;
    }
    struct submission *s = malloc(sizeof *s);
    FLY_CHECK(s != NULL);
    *s = (struct submission){.ticket = ticket,
                             .until_ms = fly_clock_boot_ms() + WAIT_MS +
                                         directory_peer_allowance_ms(f->config.directory),
                             .forwards = forwards,
                             .user = *user,
                             .request = message_copy(&q->base)};
    front_timer_set(f, &s->timer, 0, try_submit);
}

void domains_serve_change(struct front *f, const struct front_request *in)
{
    char name[DOMAIN_NAME_SIZE];

    if (is_allowed(f, in->call, in->user, in->message, name)) {
        submit(f, in->call, in->user, in->message, true);
    }
}

void domains_serve_commit(struct front *f, const struct front_request *in)
{
    const Fly__V1__CommitDomainRequest *q = in->message;

    if (q->request == NULL) {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_NONE, false, NULL,
                        "the field `request` is missing");
        return;
    }
    const struct gate_peer *user =
        front_presented(f, in->call, TOKEN_SCOPE_RUN, q->token_hash, in->now);
    if (user != NULL) {
        submit(f, in->call, user, q->request, false);
    }
}

#include "node/platform/domains/core/change.h"

#include <string.h>

#include "node/platform/domains/core/provider.h"

#define METHOD(name) FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_##name
#define CHANGE(name) FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_##name

static bool check_provider(const Fly__V1__ChangeDomainRequest *q, bool admin,
                           struct domain_refusal *r)
{
    const char *malformed = provider_check_form(q->dns_provider, q->dns_env, q->n_dns_env);
    const char *credentials = provider_credentials(q->dns_provider);

    if (malformed != NULL) {
        return domain_refuse(r, FLY_INVALID_ARGUMENT, NULL, "%s", malformed);
    }
    if (admin || provider_is_open(q->dns_provider, q->dns_env, q->n_dns_env)) {
        return true;
    }
    if (credentials == NULL) {
        return domain_refuse(r, FLY_PERMISSION_DENIED, "ask an admin to add the domain to your app",
                             "only an admin may use the DNS provider %s", q->dns_provider);
    }
    return domain_refuse(r, FLY_PERMISSION_DENIED, "only an admin may set other variables",
                         "the DNS provider %s needs exactly these variables: %s", q->dns_provider,
                         credentials);
}

bool domain_change_adds(const Fly__V1__ChangeDomainRequest *q)
{
    return q->change == CHANGE(ADD) || q->change == CHANGE(ADD_ROUTE) ||
           q->change == CHANGE(ADD_ROUTE_OPTIONS);
}

bool domain_change_check(const Fly__V1__ChangeDomainRequest *q, bool admin,
                         char name[static DOMAIN_NAME_SIZE], struct domain_refusal *r)
{
    const char *invalid = domain_name_parse(q->name, name);
    const bool has_dns = q->dns_provider[0] != '\0' || q->n_dns_env > 0;
    const bool has_certificate = q->certificate[0] != '\0' || q->key[0] != '\0';

    if (invalid != NULL) {
        return domain_refuse(r, FLY_INVALID_ARGUMENT, NULL, "invalid domain: %s", invalid);
    }
    if (q->change < CHANGE(ADD) || q->change > CHANGE(ADD_ROUTE_OPTIONS) || q->id == 0 ||
        (q->change == CHANGE(RESTORE) && q->app[0] == '\0') ||
        (unsigned)q->method > METHOD(PASSTHROUGH) ||
        (!domain_change_adds(q) && q->method != METHOD(DEFAULT))) {
        return domain_refuse(r, FLY_INVALID_ARGUMENT, NULL,
                             "`change`, `app`, `id` or `method` is invalid");
    }
    if (has_dns != (q->method == METHOD(DNS))) {
        return domain_refuse(r, FLY_INVALID_ARGUMENT, NULL,
                             "the method dns needs a DNS provider, and no other method takes one");
    }
    if (has_certificate != (q->method == METHOD(CUSTOM))) {
        return domain_refuse(
            r, FLY_INVALID_ARGUMENT, NULL,
            "the method custom needs a certificate, and no other method takes one");
    }
    if (q->dashboard && !admin) {
        return domain_refuse(r, FLY_PERMISSION_DENIED, NULL,
                             "only an admin may change the dashboard's domains");
    }
    if (q->dashboard && (q->method == METHOD(NONE) || domain_is_wildcard(name))) {
        return domain_refuse(r, FLY_INVALID_ARGUMENT, NULL,
                             "the dashboard's domain needs HTTPS, and cannot be a wildcard");
    }
    return route_change_check(q, r) && (!has_dns || check_provider(q, admin, r));
}

/* Makes `r`, which copies the previous version if there is one, a new version by the user. */
static void sign(Fly__V1__DomainRecord *r, const struct domain_request *request)
{
    const uint64_t now = request->wall_ms > 0 ? (uint64_t)request->wall_ms : 0;

    r->revision = now > r->revision ? now : r->revision + 1;
    r->change_id = request->q->id;
    if (request->app->generation >= r->app_generation) { /* else this node's app record is behind */
        r->app_generation = request->app->generation;
        r->app_revision = request->app->revision;
    }
    r->step = 0;
    r->retry_ms = 0;
    r->error = "";
    r->order_node = "";
}

static bool refuse_conflict(const Fly__V1__DomainRecord *other, const Fly__V1__DomainRecord *claim,
                            struct domain_refusal *r)
{
    if (domain_is_dashboard(other)) {
        return domain_refuse(r, FLY_ALREADY_EXISTS,
                             "an admin can remove that domain, or add one beside it for you",
                             "%s is the dashboard's domain", other->name);
    }
    if (strcmp(other->owner, claim->owner) == 0) {
        size_t at = 0;
        while (at + 1 < route_count(claim) &&
               route_find(other, route_at(claim, at)->path) == NULL) {
            at++;
        }
        const char *path = route_at(claim, at)->path;
        return domain_refuse(r, FLY_ALREADY_EXISTS,
                             "remove it there first with `flyrpc domains remove`",
                             "%s%s already belongs to the app %s", claim->name,
                             path[1] != '\0' ? path : "", other->app);
    }
    if (strcmp(other->name, claim->name) == 0) {
        return domain_refuse(r, FLY_ALREADY_EXISTS, "that user or an admin can remove it",
                             "%s belongs to %s's app %s", claim->name, other->owner, other->app);
    }
    return domain_refuse(r, FLY_ALREADY_EXISTS, "an admin can add it for you",
                         "%s overlaps %s, which belongs to %s's app %s", claim->name, other->name,
                         other->owner, other->app);
}

/* Begins a claim that is newer than all known ones. `previous` has the same key, or is NULL. */
static bool claim(const struct domain_set *set, const struct domain_request *request,
                  const struct domain_entry *previous, Fly__V1__DomainRecord *out,
                  struct domain_refusal *r)
{
    size_t owned = 0;

    *out = (Fly__V1__DomainRecord)FLY__V1__DOMAIN_RECORD__INIT;
    out->name = request->name;
    out->owner = request->app->owner;
    out->app = request->app->name;
    out->revision = previous != NULL ? previous->record->revision : 0;
    out->app_generation = previous != NULL ? previous->record->app_generation : 0;
    out->by_admin = request->admin;
    out->claimed_ms = request->wall_ms;
    out->method = METHOD(HTTP);
    for (size_t i = 0; i < set->count; i++) {
        const struct domain_entry *other = &set->entries[i];
        owned += strcmp(other->record->owner, out->owner) == 0;
        if (!other->live || other == previous) {
            continue;
        }
        if (other->record->claimed_ms >= out->claimed_ms) {
            out->claimed_ms = other->record->claimed_ms + 1;
        }
    }
    if (previous == NULL &&
        (set->count >= DOMAIN_RECORDS_MAX || owned >= DOMAIN_OWNER_RECORDS_MAX)) {
        return domain_refuse(r, FLY_RESOURCE_EXHAUSTED, NULL,
                             "a user is limited to %d domains and a cluster to %d, including those "
                             "removed in the last 180 days",
                             DOMAIN_OWNER_RECORDS_MAX, DOMAIN_RECORDS_MAX);
    }
    return true;
}

static bool changes_settings(const Fly__V1__DomainRecord *r, const Fly__V1__ChangeDomainRequest *q)
{
    if (q->method == METHOD(DEFAULT)) {
        return false;
    }
    /* The same provider without variables keeps its credentials. */
    bool same = q->method == r->method && q->method != METHOD(CUSTOM) &&
                strcmp(q->dns_provider, r->dns_provider) == 0 &&
                (q->n_dns_env == 0 || q->n_dns_env == r->n_dns_env);
    for (size_t i = 0; same && i < q->n_dns_env; i++) {
        same = strcmp(q->dns_env[i], r->dns_env[i]) == 0;
    }
    return !same;
}

/* An ACME method keeps the present certificate until its first order succeeds. */
static void take_settings(Fly__V1__DomainRecord *out, const struct domain_request *request)
{
    const Fly__V1__ChangeDomainRequest *q = request->q;

    out->method = q->method != METHOD(DEFAULT) ? q->method : out->method;
    out->dns_provider = q->dns_provider;
    out->dns_env = q->dns_env;
    out->n_dns_env = q->n_dns_env;
    out->order_wanted = domain_uses_acme(out);
    out->attempts = 0;
    if (!domain_uses_acme(out)) {
        out->certificate = request->certificate;
        out->pem = request->certificate != NULL ? request->pem : "";
    }
    if (out->method != METHOD(HTTP)) {
        out->thumbprint = "";
    }
}

/* Makes `out` the name's lead. */
static void take_lead(Fly__V1__DomainRecord *out, const Fly__V1__DomainRecord *lead)
{
    const uint64_t passed = lead != NULL ? lead->settings_revision + 1 : 0;

    out->settings_revision = passed > out->revision ? passed : out->revision;
}

/* A claim that is in effect is checked only against the other paths of its name. */
static bool is_free(const struct domain_set *set, const struct domain_entry *own, bool is_new,
                    const Fly__V1__DomainRecord *next, struct domain_refusal *r)
{
    for (size_t i = 0; i < set->count; i++) {
        const struct domain_entry *other = &set->entries[i];
        const bool counts =
            is_new ? other->live : domain_in_effect(other) && domain_is_at(set, i, next->name);
        if (other != own && counts && domain_conflicts(other->record, next)) {
            return refuse_conflict(other->record, next, r);
        }
    }
    return true;
}

static bool add(const struct domain_set *set, const struct domain_request *request,
                const struct domain_entry *entry, Fly__V1__DomainRecord *out,
                struct domain_refusal *r)
{
    const bool is_new = entry == NULL || !domain_in_effect(entry);
    const Fly__V1__DomainRecord *lead = domain_lead(set, request->name);
    const struct route_request routes = {set, request->q, request->app,
                                         is_new ? NULL : entry->record, request->draft};
    bool routes_differ = false;

    if (is_new && !claim(set, request, entry, out, r)) {
        return false;
    }
    if (lead != NULL && strcmp(lead->owner, out->owner) != 0) {
        return refuse_conflict(lead, out, r);
    }
    if (!route_change_add(&routes, out, &routes_differ, r) ||
        !is_free(set, entry, is_new, out, r)) {
        return false;
    }
    const bool sets = lead == NULL || changes_settings(lead, request->q);
    const bool retries = lead != NULL && lead->attempts > 0 && !request->ordering;
    if (!sets && !retries && !routes_differ) {
        return true;
    }
    if (lead != NULL && lead != routes.present) {
        domain_copy_settings(out, lead);
        out->attempts = retries ? lead->attempts : 0;
    }
    if (sets) {
        take_settings(out, request);
    }
    if (out->method == METHOD(HTTP) && domain_is_wildcard(out->name)) {
        return domain_refuse(r, FLY_INVALID_ARGUMENT, "use --dns PROVIDER, or --cert FILE",
                             "a wildcard needs the DNS-01 challenge or your own certificate");
    }
    sign(out, request);
    if (sets || retries) {
        take_lead(out, lead);
    }
    return true;
}

/* The record of a trashed app's domain stays. Its claim is new, so an app that has taken the name
 * meanwhile keeps it. */
static bool restore(const struct domain_set *set, const struct domain_request *request,
                    const struct domain_entry *entry, Fly__V1__DomainRecord *out,
                    struct domain_refusal *r)
{
    Fly__V1__DomainRecord fresh;

    if (entry == NULL || entry->record->removed_ms != 0) {
        return domain_refuse(r, FLY_NOT_FOUND, "add it with `flyrpc domains add`",
                             "the cluster no longer has the settings of %s", request->name);
    }
    if (domain_in_effect(entry)) {
        return true;
    }
    const uint64_t after_destroy = request->q->app_generation;
    if (after_destroy != 0 && entry->record->app_generation != after_destroy - 1) {
        return domain_refuse(r, FLY_NOT_FOUND, "add it with `flyrpc domains add`",
                             "another app with this name has replaced the settings of %s",
                             request->name);
    }
    if (!claim(set, request, entry, &fresh, r) || !is_free(set, entry, true, out, r)) {
        return false;
    }
    out->claimed_ms = fresh.claimed_ms;
    out->settings_revision = 0; /* a claim to another path has the newer certificate */
    sign(out, request);
    return true;
}

static bool renew(const struct domain_request *request, const struct domain_entry *entry,
                  Fly__V1__DomainRecord *out, struct domain_refusal *r)
{
    if (entry->overruled_by != NULL) {
        return refuse_conflict(entry->overruled_by, out, r);
    }
    if (!domain_uses_acme(domain_lead_of(entry))) {
        return domain_refuse(r, FLY_FAILED_PRECONDITION,
                             "give a new certificate with `flyrpc domains add --cert FILE`",
                             "%s does not get its certificate through ACME", out->name);
    }
    if (request->ordering) {
        return true;
    }
    if (entry->follows != NULL) {
        domain_copy_settings(out, entry->follows);
    }
    out->order_wanted = true;
    sign(out, request);
    take_lead(out, domain_lead_of(entry));
    return true;
}

bool domain_change(const struct domain_set *set, const struct domain_request *request,
                   Fly__V1__DomainRecord *out, struct domain_refusal *refusal)
{
    const Fly__V1__App *app = request->app;
    const struct domain_entry *entry = domain_find(set, request->name, app->owner, app->name);

    if (entry != NULL) {
        *out = *entry->record;
        if (out->change_id == request->q->id) {
            return true;
        }
    }
    if (domain_change_adds(request->q)) {
        return add(set, request, entry, out, refusal);
    }
    if (request->q->change == CHANGE(RESTORE)) {
        return restore(set, request, entry, out, refusal);
    }
    if (entry == NULL || !entry->live) {
        return domain_refuse(refusal, FLY_NOT_FOUND, "list domains with `flyrpc domains list`",
                             "the app %s has no domain %s", app->name, request->name);
    }
    if (request->q->change == CHANGE(RENEW)) {
        return renew(request, entry, out, refusal);
    }
    const struct route_request routes = {set, request->q, app, entry->record, request->draft};
    bool is_gone = true;
    if (request->q->change == CHANGE(REMOVE_ROUTE) &&
        !route_change_remove(&routes, out, &is_gone, refusal)) {
        return false;
    }
    sign(out, request);
    if (is_gone) {
        *out = domain_tombstone(out, request->wall_ms);
    }
    return true;
}

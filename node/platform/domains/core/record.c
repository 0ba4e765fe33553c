#include "node/platform/domains/core/record.h"

#include <stdio.h>
#include <string.h>

#include "node/platform/domains/core/provider.h"
#include "proto/base/check.h"
#include "proto/model/placement.h"

/* Far beyond any certificate, and far from an overflow. */
#define TIME_MAX_MS (INT64_C(1) << 50)

static bool fits(const char *text, size_t size)
{
    return strnlen(text, size) < size;
}

static bool is_time(int64_t ms)
{
    return ms > -TIME_MAX_MS && ms < TIME_MAX_MS;
}

static bool certificate_valid(const Fly__V1__DomainRecord *r)
{
    const Fly__V1__DomainCertificate *c = r->certificate;

    if (c == NULL) {
        return r->pem[0] == '\0';
    }
    return r->pem[0] != '\0' && fits(r->pem, DOMAIN_PEM_SIZE) && is_time(c->not_before_ms) &&
           is_time(c->not_after_ms) && is_time(c->obtained_ms) &&
           fits(c->issuer, DOMAIN_TEXT_SIZE) && fits(c->fingerprint, DOMAIN_TEXT_SIZE);
}

/* The proxy cannot read the requests, so it could apply no other route and no password. */
static bool passthrough_valid(const Fly__V1__DomainRecord *r)
{
    const Fly__V1__StoredRoute *route = r->n_routes == 1 ? r->routes[0] : NULL;

    return route != NULL && strcmp(route->path, "/") == 0 && route->service[0] != '\0' &&
           route->port != 0 && route->redirect[0] == '\0' && !route_has_password(route) &&
           r->certificate == NULL;
}

bool domain_record_valid(const Fly__V1__DomainRecord *r)
{
    static const char base64url[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    const bool has_method = (r->method >= FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_HTTP &&
                             r->method <= FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_NONE) ||
                            (domain_passes_tls(r) && passthrough_valid(r));

    return domain_name_is_canonical(r->name) && r->owner[0] != '\0' && r->app[0] != '\0' &&
           fits(r->owner, FLY_SUBJECT_SIZE) && fits(r->app, FLY_NAME_SIZE) &&
           (has_method || r->removed_ms != 0) && r->revision < (uint64_t)TIME_MAX_MS &&
           is_time(r->removed_ms) && is_time(r->claimed_ms) && is_time(r->retry_ms) &&
           is_time(r->order_ms) && certificate_valid(r) && fits(r->error, DOMAIN_TEXT_SIZE) &&
           fits(r->order_node, FLY_NAME_SIZE) && fits(r->thumbprint, DOMAIN_THUMBPRINT_SIZE) &&
           r->thumbprint[strspn(r->thumbprint, base64url)] == '\0' && routes_valid(r) &&
           r->settings_revision < (uint64_t)TIME_MAX_MS &&
           (r->method != FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_DNS ||
            provider_check_form(r->dns_provider, r->dns_env, r->n_dns_env) == NULL);
}

static uint64_t obtained(const Fly__V1__DomainRecord *r)
{
    return r->certificate != NULL ? (uint64_t)(r->certificate->obtained_ms + TIME_MAX_MS) : 0;
}

int domain_record_compare(const Fly__V1__DomainRecord *a, const Fly__V1__DomainRecord *b)
{
    const uint64_t pairs[][2] = {
        {a->app_generation, b->app_generation},
        {a->revision, b->revision},
        {a->change_id, b->change_id},
        {a->removed_ms != 0, b->removed_ms != 0},
        {obtained(a), obtained(b)}, /* a failure elsewhere never displaces a new certificate */
        {a->step, b->step},
        {a->step_id, b->step_id},
    };

    for (size_t i = 0; i < FLY_ARRAY_COUNT(pairs); i++) {
        if (pairs[i][0] != pairs[i][1]) {
            return pairs[i][0] > pairs[i][1] ? 1 : -1;
        }
    }
    return 0;
}

bool domain_uses_acme(const Fly__V1__DomainRecord *r)
{
    return r->method == FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_HTTP ||
           r->method == FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_DNS;
}

bool domain_is_dashboard(const Fly__V1__DomainRecord *r)
{
    return strcmp(r->app, DOMAIN_DASHBOARD) == 0;
}

Fly__V1__DomainRecord domain_tombstone(const Fly__V1__DomainRecord *r, int64_t wall_ms)
{
    Fly__V1__DomainRecord out = FLY__V1__DOMAIN_RECORD__INIT;

    out.name = r->name;
    out.owner = r->owner;
    out.app = r->app;
    out.app_generation = r->app_generation;
    out.revision = r->revision;
    out.change_id = r->change_id;
    out.last_passwords = routes_password_digest(r);
    out.removed_ms = wall_ms != 0 ? wall_ms : 1;
    out.step_id = (uint64_t)out.removed_ms; /* two nodes may remove the same version */
    return out;
}

bool domain_tombstone_expired(const Fly__V1__DomainRecord *r, const struct timeline *timeline)
{
    return r->removed_ms != 0 && timeline_age_ms(timeline, r->removed_ms) > DOMAIN_TOMBSTONE_MS;
}

bool domain_conflicts(const Fly__V1__DomainRecord *older, const Fly__V1__DomainRecord *newer)
{
    const bool same_name = strcmp(older->name, newer->name) == 0;

    if (strcmp(older->owner, newer->owner) != 0) {
        return same_name || (!newer->by_admin && domain_is_related(older->name, newer->name));
    }
    if (same_name && (domain_passes_tls(older) || domain_passes_tls(newer))) {
        return true;
    }
    for (size_t i = 0; same_name && i < route_count(newer); i++) {
        if (route_find(older, route_at(newer, i)->path) != NULL) {
            return true;
        }
    }
    return false;
}

static int compare_key(const Fly__V1__DomainRecord *r, const char *name, const char *owner,
                       const char *app)
{
    int order = strcmp(r->name, name);

    order = order != 0 ? order : strcmp(r->owner, owner);
    return order != 0 ? order : strcmp(r->app, app);
}

size_t domain_seek(const struct domain_set *set, const char *name, const char *owner,
                   const char *app)
{
    size_t low = 0;
    size_t high = set->count;

    while (low < high) {
        const size_t middle = (low + high) / 2;
        if (compare_key(set->entries[middle].record, name, owner, app) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

bool domain_is_at(const struct domain_set *set, size_t index, const char *name)
{
    return index < set->count && strcmp(set->entries[index].record->name, name) == 0;
}

struct domain_entry *domain_find(const struct domain_set *set, const char *name, const char *owner,
                                 const char *app)
{
    const size_t at = domain_seek(set, name, owner, app);

    return at < set->count && compare_key(set->entries[at].record, name, owner, app) == 0
               ? &set->entries[at]
               : NULL;
}

/* This node's record of the app may be older than the claim, and then proves nothing. */
static bool app_is_gone(const Fly__V1__DomainRecord *r, const Fly__V1__App *app)
{
    if (app == NULL || app->generation != r->app_generation) {
        return app != NULL && app->generation > r->app_generation;
    }
    return app->revision >= r->app_revision && app->current == NULL && app->rollout == NULL;
}

/* Compares the entry with the live claims to `name`, and marks the newer of each conflicting pair.
 */
static void contest(const struct domain_set *set, struct domain_entry *entry, const char *name)
{
    for (size_t i = domain_seek(set, name, "", "");
         i < set->count && strcmp(set->entries[i].record->name, name) == 0; i++) {
        struct domain_entry *other = &set->entries[i];
        const int64_t apart_ms = entry->record->claimed_ms - other->record->claimed_ms;
        const bool is_newer = apart_ms != 0 ? apart_ms > 0 : entry > other;
        struct domain_entry *newer = is_newer ? entry : other;
        const struct domain_entry *older = is_newer ? other : entry;
        if (other != entry && other->live && domain_conflicts(older->record, newer->record)) {
            newer->overruled_by = older->record;
        }
    }
}

void domain_resolve(const struct domain_set *set, domain_app_finder *find_app, const void *user)
{
    char wildcard[DOMAIN_NAME_SIZE + 2];

    for (size_t i = 0; i < set->count; i++) {
        const Fly__V1__DomainRecord *r = set->entries[i].record;
        set->entries[i].live =
            r->removed_ms == 0 && !app_is_gone(r, find_app(user, r->owner, r->app));
        set->entries[i].overruled_by = NULL;
    }
    for (size_t i = 0; i < set->count; i++) {
        struct domain_entry *entry = &set->entries[i];
        for (const char *zone = domain_base(entry->record->name);
             entry->live && strchr(zone, '.') != NULL; zone = strchr(zone, '.') + 1) {
            (void)snprintf(wildcard, sizeof wildcard, "*.%s", zone);
            contest(set, entry, zone);
            contest(set, entry, wildcard);
        }
    }
    for (size_t i = 0; i < set->count; i++) {
        struct domain_entry *entry = &set->entries[i];
        const Fly__V1__DomainRecord *lead =
            domain_in_effect(entry) ? domain_lead(set, entry->record->name) : NULL;
        entry->follows = lead != entry->record ? lead : NULL;
    }
}

bool domain_in_effect(const struct domain_entry *entry)
{
    return entry->live && entry->overruled_by == NULL;
}

const Fly__V1__DomainRecord *domain_lead_of(const struct domain_entry *entry)
{
    return entry->follows != NULL ? entry->follows : entry->record;
}

const Fly__V1__StoredRoute *domain_route_for(const struct domain_set *set, const char *name,
                                             const char *path)
{
    const Fly__V1__StoredRoute *best = NULL;

    for (size_t i = domain_seek(set, name, "", ""); domain_is_at(set, i, name); i++) {
        const Fly__V1__StoredRoute *route =
            domain_in_effect(&set->entries[i]) ? route_match(set->entries[i].record, path) : NULL;
        if (route != NULL && (best == NULL || strlen(route->path) > strlen(best->path))) {
            best = route;
        }
    }
    return best;
}

const Fly__V1__DomainRecord *domain_lead(const struct domain_set *set, const char *name)
{
    const Fly__V1__DomainRecord *lead = NULL;

    for (size_t i = domain_seek(set, name, "", ""); domain_is_at(set, i, name); i++) {
        const Fly__V1__DomainRecord *r = set->entries[i].record;
        if (domain_in_effect(&set->entries[i]) &&
            (lead == NULL || r->settings_revision > lead->settings_revision ||
             (r->settings_revision == lead->settings_revision &&
              r->claimed_ms < lead->claimed_ms))) {
            lead = r;
        }
    }
    return lead;
}

void domain_copy_settings(Fly__V1__DomainRecord *r, const Fly__V1__DomainRecord *lead)
{
    r->method = lead->method;
    r->dns_provider = lead->dns_provider;
    r->dns_env = lead->dns_env;
    r->n_dns_env = lead->n_dns_env;
    r->certificate = lead->certificate;
    r->pem = lead->pem;
    r->thumbprint = lead->thumbprint;
    r->order_wanted = lead->order_wanted;
    r->attempts = 0;
    r->retry_ms = 0;
    r->error = r->order_node = "";
}

bool domain_follow(const struct domain_entry *entry, Fly__V1__DomainRecord *out)
{
    const Fly__V1__DomainRecord *r = entry->record;
    const Fly__V1__DomainRecord *lead = entry->follows;

    if (lead == NULL) {
        return false;
    }
    bool same = r->method == lead->method && r->order_wanted == lead->order_wanted &&
                strcmp(r->pem, lead->pem) == 0 && r->n_dns_env == lead->n_dns_env &&
                strcmp(r->dns_provider, lead->dns_provider) == 0;

    for (size_t i = 0; same && i < r->n_dns_env; i++) {
        same = strcmp(r->dns_env[i], lead->dns_env[i]) == 0;
    }
    if (same) {
        return false;
    }
    *out = *r;
    domain_copy_settings(out, lead);
    out->revision++; /* a step would lose against the record's own, newer certificate */
    out->step = 0;
    out->step_id = lead->change_id ^ lead->step_id; /* two nodes may copy different versions */
    return true;
}

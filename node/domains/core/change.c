#include "node/domains/core/change.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "node/domains/core/provider.h"

#define METHOD(name) FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_##name
#define CHANGE(name) FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_##name

__attribute__((format(printf, 4, 5))) static bool
refuse(struct domain_refusal *r, enum fly_status status, const char *hint, const char *format, ...)
{
    va_list arguments;

    r->status = status;
    r->reason = status == FLY_INVALID_ARGUMENT    ? FLY__V1__REASON__REASON_INVALID_SPEC
                : status == FLY_PERMISSION_DENIED ? FLY__V1__REASON__REASON_SCOPE_MISSING
                : status == FLY_ALREADY_EXISTS    ? FLY__V1__REASON__REASON_NAME_TAKEN
                : status == FLY_NOT_FOUND         ? FLY__V1__REASON__REASON_NOT_FOUND
                                                  : FLY__V1__REASON__REASON_NONE;
    r->hint = hint;
    va_start(arguments, format);
    (void)vsnprintf(r->text, sizeof r->text, format, arguments);
    va_end(arguments);
    return false;
}

static bool check_provider(const Fly__V1__ChangeDomainRequest *q, bool admin,
                           struct domain_refusal *r)
{
    const char *malformed = provider_check_form(q->dns_provider, q->dns_env, q->n_dns_env);
    const char *credentials = provider_credentials(q->dns_provider);

    if (malformed != NULL) {
        return refuse(r, FLY_INVALID_ARGUMENT, NULL, "%s", malformed);
    }
    if (admin || provider_is_open(q->dns_provider, q->dns_env, q->n_dns_env)) {
        return true;
    }
    if (credentials == NULL) {
        return refuse(r, FLY_PERMISSION_DENIED, "ask an admin to add the domain to your app",
                      "only an admin may use the DNS provider %s", q->dns_provider);
    }
    return refuse(r, FLY_PERMISSION_DENIED, "only an admin may set other variables",
                  "the DNS provider %s needs exactly these variables: %s", q->dns_provider,
                  credentials);
}

bool domain_change_check(const Fly__V1__ChangeDomainRequest *q, bool admin,
                         char name[static DOMAIN_NAME_SIZE], struct domain_refusal *r)
{
    const char *invalid = domain_name_parse(q->name, name);
    const bool has_dns = q->dns_provider[0] != '\0' || q->n_dns_env > 0;
    const bool has_certificate = q->certificate[0] != '\0' || q->key[0] != '\0';

    if (invalid != NULL) {
        return refuse(r, FLY_INVALID_ARGUMENT, NULL, "invalid domain: %s", invalid);
    }
    if (q->change < CHANGE(ADD) || q->change > CHANGE(RENEW) || q->id == 0 ||
        (unsigned)q->method > METHOD(NONE) ||
        (q->change != CHANGE(ADD) && q->method != METHOD(DEFAULT))) {
        return refuse(r, FLY_INVALID_ARGUMENT, NULL, "`change`, `id` or `method` is invalid");
    }
    if (has_dns != (q->method == METHOD(DNS))) {
        return refuse(r, FLY_INVALID_ARGUMENT, NULL,
                      "the method dns needs a DNS provider, and no other method takes one");
    }
    if (has_certificate != (q->method == METHOD(CUSTOM))) {
        return refuse(r, FLY_INVALID_ARGUMENT, NULL,
                      "the method custom needs a certificate, and no other method takes one");
    }
    return !has_dns || check_provider(q, admin, r);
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
    if (strcmp(other->owner, claim->owner) == 0) {
        return refuse(r, FLY_ALREADY_EXISTS, "remove it there first with `flyrpc domains remove`",
                      "%s already belongs to the app %s", claim->name, other->app);
    }
    if (strcmp(other->name, claim->name) == 0) {
        return refuse(r, FLY_ALREADY_EXISTS, "that user or an admin can remove it",
                      "%s belongs to %s's app %s", claim->name, other->owner, other->app);
    }
    return refuse(r, FLY_ALREADY_EXISTS, "an admin can add it for you",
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
        if (domain_conflicts(other->record, out)) {
            return refuse_conflict(other->record, out, r);
        }
        if (other->record->claimed_ms >= out->claimed_ms) {
            out->claimed_ms = other->record->claimed_ms + 1;
        }
    }
    if (previous == NULL &&
        (set->count >= DOMAIN_RECORDS_MAX || owned >= DOMAIN_OWNER_RECORDS_MAX)) {
        return refuse(r, FLY_RESOURCE_EXHAUSTED, NULL,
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

static bool add(const struct domain_set *set, const struct domain_request *request,
                const struct domain_entry *entry, Fly__V1__DomainRecord *out,
                struct domain_refusal *r)
{
    const bool is_new = entry == NULL || !domain_in_effect(entry);

    if (is_new && !claim(set, request, entry, out, r)) {
        return false;
    }
    if (is_new || changes_settings(out, request->q)) {
        take_settings(out, request);
    } else if (request->ordering || out->attempts == 0) {
        return true;
    }
    if (out->method == METHOD(HTTP) && domain_is_wildcard(out->name)) {
        return refuse(r, FLY_INVALID_ARGUMENT, "use --dns PROVIDER, or --cert FILE",
                      "a wildcard needs the DNS-01 challenge or your own certificate");
    }
    sign(out, request);
    return true;
}

static bool renew(const struct domain_request *request, const struct domain_entry *entry,
                  Fly__V1__DomainRecord *out, struct domain_refusal *r)
{
    if (entry->overruled_by != NULL) {
        return refuse_conflict(entry->overruled_by, out, r);
    }
    if (!domain_uses_acme(out)) {
        return refuse(r, FLY_FAILED_PRECONDITION,
                      "give a new certificate with `flyrpc domains add --cert FILE`",
                      "%s does not get its certificate through ACME", out->name);
    }
    if (!request->ordering) {
        out->order_wanted = true;
        sign(out, request);
    }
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
    if (request->q->change == CHANGE(ADD)) {
        return add(set, request, entry, out, refusal);
    }
    if (entry == NULL || !entry->live) {
        return refuse(refusal, FLY_NOT_FOUND, "list domains with `flyrpc domains list`",
                      "the app %s has no domain %s", app->name, request->name);
    }
    if (request->q->change == CHANGE(RENEW)) {
        return renew(request, entry, out, refusal);
    }
    sign(out, request);
    *out = domain_tombstone(out, request->wall_ms);
    return true;
}

/* restore - gives a backup the records of domains, and takes them back. */
#include <string.h>

#include "fly/v1/backup_nodes.pb-c.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/domains/domains.h"
#include "node/platform/domains/push.h"
#include "node/platform/domains/view.h"

const struct domain_set *domains_known(struct front *f)
{
    return domains_view(domains_of(f));
}

static void refuse(struct rpc_call *call, enum fly_status status, const char *text)
{
    front_refuse(call, status, FLY__V1__REASON__REASON_NONE, status == FLY_UNAVAILABLE, NULL, "%s",
                 text);
}

static void on_pushed(struct domains *d, void *user, const Fly__V1__DomainRecord *record,
                      bool durable)
{
    struct rpc_call *call = front_slot_give(&d->f->served, (uint64_t)(uintptr_t)user);
    const Fly__V1__RestoreDomainReply reply = FLY__V1__RESTORE_DOMAIN_REPLY__INIT;

    (void)record;
    if (call != NULL && durable) {
        rpc_call_reply(call, &reply.base);
    } else if (call != NULL) {
        refuse(call, FLY_UNAVAILABLE, "the node cannot store the domain");
    }
}

/* The claim is new, so an app that has taken the name since the backup keeps it. */
static Fly__V1__DomainRecord renew_claim(struct front *f, const Fly__V1__DomainRecord *saved,
                                         const Fly__V1__App *app, int64_t wall_ms)
{
    const struct domain_entry *old =
        domain_find(domains_view(domains_of(f)), saved->name, saved->owner, saved->app);
    Fly__V1__DomainRecord r = *saved;

    r.app_generation = app != NULL ? app->generation : 0;
    r.app_revision = app != NULL ? app->revision : 0;
    r.settings_revision = 0; /* a live claim to another path has the newer certificate */
    r.revision = old != NULL && old->record->revision >= (uint64_t)wall_ms
                     ? old->record->revision + 1
                     : (uint64_t)wall_ms;
    r.claimed_ms = wall_ms;
    r.step = r.attempts = r.order_generation = 0;
    r.retry_ms = r.order_ms = 0;
    r.error = r.order_node = r.thumbprint = (char *)(uintptr_t) "";
    return r;
}

/* The backup would serve a path without its latest password, or with other exempt paths. */
static bool has_newer_passwords(const struct domain_set *set, const Fly__V1__DomainRecord *saved)
{
    const struct domain_entry *old = domain_find(set, saved->name, saved->owner, saved->app);
    const uint64_t digest = old != NULL && !old->live ? routes_password_digest(old->record) : 0;

    return digest != 0 && digest != routes_password_digest(saved);
}

void domains_serve_restore(struct front *f, const struct front_request *in)
{
    const Fly__V1__RestoreDomainRequest *q = in->message;
    const bool is_dry_run = q->dry_run != NULL;
    const Fly__V1__DomainRecord *saved = is_dry_run ? q->dry_run : q->record;
    Fly__V1__RestoreDomainReply reply = FLY__V1__RESTORE_DOMAIN_REPLY__INIT;

    if (!front_may_be_in(in->call, in->user, "")) {
        return;
    }
    if (saved == NULL || !domain_record_valid(saved) || saved->removed_ms != 0) {
        refuse(in->call, FLY_INVALID_ARGUMENT, "the domain's record is invalid");
        return;
    }
    const Fly__V1__App *app = apps_find(f, saved->owner, saved->app);
    const struct domain_set *set = domains_view(domains_of(f));
    if ((!is_dry_run && !domain_is_dashboard(saved) && (app == NULL || app->current == NULL)) ||
        domains_of(f)->closed) {
        refuse(in->call, FLY_NOT_FOUND, "the domain's app does not exist");
        return;
    }
    if (has_newer_passwords(set, saved)) {
        refuse(in->call, FLY_FAILED_PRECONDITION,
               "the domain had a password that the backup lacks: add it with `flyrpc domains add`");
        return;
    }
    const Fly__V1__DomainRecord record = renew_claim(f, saved, app, front_wall_ms(f, in->now));
    const struct domain_entry *own = domain_find(set, record.name, record.owner, record.app);
    if (own != NULL && own->live) {
        reply.existed = true; /* its certificate is at least as new */
        rpc_call_reply(in->call, &reply.base);
        return;
    }
    for (size_t i = 0; i < set->count; i++) {
        if (set->entries[i].live && domain_conflicts(set->entries[i].record, &record)) {
            refuse(in->call, FLY_ALREADY_EXISTS, "another app has this domain, or a related one");
            return;
        }
    }
    if (is_dry_run) {
        /* The tombstone that follows an app's destroy has an earlier generation. */
        reply.was_removed = own != NULL && own->record->removed_ms != 0 && app != NULL &&
                            app->current != NULL && own->record->app_generation == app->generation;
        rpc_call_reply(in->call, &reply.base);
        return;
    }
    const uint64_t ticket =
        set->count < DOMAIN_RECORDS_MAX ? front_slot_take(&f->served, in->call) : 0;
    if (ticket == 0) {
        refuse(in->call, FLY_RESOURCE_EXHAUSTED, "the cluster has too many domains or calls");
    } else {
        domains_push(domains_of(f), &record, on_pushed, (void *)(uintptr_t)ticket);
    }
}

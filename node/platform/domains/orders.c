#include "node/platform/domains/orders.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/platform/apps/records/app_names.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/domains/lego.h"
#include "node/platform/domains/push.h"
#include "node/platform/domains/sync.h"
#include "node/platform/domains/view.h"
#include "node/server/pool.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"

enum {
    LOOK_MS = 1000,
    POLL_MS = 100,
    REMOVALS_MAX = 16,        /* in one turn */
    CA_SKEW_MS = 3600 * 1000, /* the authority's clock may be ahead */
};

struct job {
    struct fly_list link;
    Fly__V1__DomainRecord *begun;
    bool pushing; /* edges are learning the thumbprint, and the push still refers to the job */
    struct acme_account account;
    struct lego lego;
    int64_t until_ms;
    char error[DOMAIN_TEXT_SIZE]; /* not empty: the order has failed */
};

static struct job *job_of(const struct fly_list *link)
{
    return FLY_CONTAINER((struct fly_list *)(uintptr_t)link, struct job, link);
}

static bool works_on(const void *user, const Fly__V1__DomainRecord *r)
{
    const struct domains *d = user;
    const struct directory *directory = d->f->config.directory;

    for (const struct fly_list *at = d->jobs.next; at != &d->jobs; at = at->next) {
        if (domain_record_compare(job_of(at)->begun, r) == 0) {
            return true;
        }
    }
    for (uint32_t i = 0; i < directory->member_count; i++) {
        const struct gossip_member *m = &directory->members[i];
        if (!m->self && (m->state == GOSSIP_ALIVE || m->state == GOSSIP_SUSPECT) &&
            m->generation == r->order_generation &&
            strcmp(m->credential.name, r->order_node) == 0) {
            return true;
        }
    }
    return false;
}

struct order_view domains_order_view(const struct domains *d, struct owner_now now)
{
    const struct directory *directory = d->f->config.directory;
    struct order_view v = {.wall_ms = front_wall_ms(d->f, now),
                           .node = (char *)(uintptr_t)d->f->config.node_name,
                           .works_on = works_on,
                           .user = d};

    for (uint32_t i = 0; i < directory->member_count; i++) {
        if (directory->members[i].self) {
            v.node = directory->members[i].credential.name;
            v.generation = directory->members[i].generation;
        }
    }
    return v;
}

void domains_order_progress(const struct domains *d, const char *name,
                            char out[static DOMAIN_TEXT_SIZE])
{
    out[0] = '\0';
    for (const struct fly_list *at = d->jobs.next; at != &d->jobs; at = at->next) {
        const struct job *job = job_of(at);
        if (strcmp(job->begun->name, name) == 0) {
            lego_message(&job->lego, job->begun, out);
        }
    }
}

static void free_job(struct job *job)
{
    fly_list_drop(&job->link);
    lego_end(&job->lego);
    message_free(job->begun);
    explicit_bzero(job, sizeof *job);
    free(job);
}

static void fail_here(const struct domains *d, struct job *job, const char *cause)
{
    (void)snprintf(job->error, sizeof job->error, "on node %s: %s", d->f->config.node_name, cause);
}

/* --- the beginning --- */

static void on_begun(struct domains *d, void *user, const Fly__V1__DomainRecord *record,
                     bool durable)
{
    struct job *job = user;
    struct fly_error error;

    job->pushing = false;
    d->orders_ms = 0;
    if (d->closed) {
        free_job(job);
    } else if (!durable) {
        fail_here(d, job, "the file domains cannot be written");
    } else if (job->error[0] == '\0' && lego_start(&job->lego, d->f->config.settings, &job->account,
                                                   record, &error) != FLY_OK) {
        fail_here(d, job, error.text);
    }
}

static void begin(struct domains *d, const Fly__V1__DomainRecord *r, const struct order_view *v)
{
    struct job *job = calloc(1, sizeof *job);
    struct fly_error error;

    FLY_CHECK(job != NULL);
    if (acme_account_load(&d->f->config.identity->folder, &job->account, &error) != FLY_OK) {
        fail_here(d, job, error.text);
    }
    const Fly__V1__DomainRecord begun =
        order_begin(r, v, job->account.thumbprint, fly_rng_next(&d->f->rng));
    job->begun = message_copy(&begun.base);
    job->pushing = true;
    job->until_ms = fly_clock_boot_ms() + order_limit_ms(r);
    fly_list_append(&d->jobs, &job->link);
    fly_log_info("domains.ordering", F_STR("domain", r->name), F_U64("attempt", begun.attempts));
    domains_push(d, job->begun, on_begun, job);
}

/* --- the end --- */

/* False: job->error says why there is no certificate. */
static bool take_result(struct job *job, int64_t wall_ms, struct certificate *out)
{
    struct fly_error error;

    if (job->error[0] != '\0') {
        return false;
    }
    if (!job->lego.succeeded) {
        lego_message(&job->lego, job->begun, job->error);
        if (job->error[0] == '\0') {
            (void)fly_copy_string(job->error, sizeof job->error, "lego failed without a message");
        }
        return false;
    }
    if (lego_certificate(&job->lego, job->begun->name, out, &error) != FLY_OK ||
        certificate_check_time(out, wall_ms, CA_SKEW_MS, &error) != FLY_OK) {
        (void)snprintf(job->error, sizeof job->error, "the issued certificate is unusable: %s",
                       error.text);
        return false;
    }
    return true;
}

static void finish(struct domains *d, struct job *job, const Fly__V1__DomainRecord *present,
                   int64_t wall_ms)
{
    struct certificate c;
    const bool issued = take_result(job, wall_ms, &c);
    const struct order_outcome outcome = {.certificate = issued ? &c.facts : NULL,
                                          .pem = c.pem,
                                          .error = job->error,
                                          .wall_ms = wall_ms,
                                          .step_id = fly_rng_next(&d->f->rng)};
    Fly__V1__DomainRecord next;

    if (issued) {
        fly_log_info("domains.issued", F_STR("domain", present->name), F_STR("issuer", c.issuer));
    } else {
        fly_log_warn("domains.order_failed", F_STR("domain", present->name),
                     F_STR("error", job->error));
    }
    if (order_end(present, job->begun, &outcome, &next)) {
        domains_push(d, &next, NULL, NULL);
    }
    explicit_bzero(&c, sizeof c);
}

static void poll_job(struct domains *d, struct job *job, struct owner_now now)
{
    const Fly__V1__DomainRecord *begun = job->begun;
    const struct domain_entry *entry =
        domain_find(domains_view(d), begun->name, begun->owner, begun->app);

    if (job->pushing) {
        return;
    }
    if (entry == NULL || entry->follows != NULL || !order_matters(entry->record, begun)) {
        free_job(job);
        return;
    }
    if (!lego_poll(&job->lego) && now.boot_ms >= job->until_ms) {
        (void)snprintf(job->error, sizeof job->error, "the order did not end within %d minutes",
                       (int)(order_limit_ms(begun) / 60000));
    }
    if (job->lego.pid == 0 || job->error[0] != '\0') {
        finish(d, job, entry->record, front_wall_ms(d->f, now));
        free_job(job);
    }
}

/* --- the coordinator --- */

/* Edges have already stopped serving these domains. The tombstone erases their keys, so it
 * waits until the app has left the trash. */
static void remove_orphans(struct domains *d, int64_t wall_ms)
{
    size_t removed = 0;

    for (size_t i = 0; i < domains_view(d)->count && removed < REMOVALS_MAX; i++) {
        const struct domain_entry *entry = &d->table.set.entries[i];
        if (!entry->live && entry->record->removed_ms == 0 &&
            !app_name_is_kept(apps_find(d->f, entry->record->owner, entry->record->app))) {
            const Fly__V1__DomainRecord tombstone = domain_tombstone(entry->record, wall_ms);
            domains_push(d, &tombstone, NULL, NULL);
            removed++;
        }
    }
}

/* Each claim to a name keeps the certificate, so that the lead's removal interrupts nothing. */
static void update_followers(struct domains *d)
{
    size_t updated = 0;
    Fly__V1__DomainRecord next;

    for (size_t i = 0; i < domains_view(d)->count && updated < REMOVALS_MAX; i++) {
        if (domain_follow(&d->table.set.entries[i], &next)) {
            domains_push(d, &next, NULL, NULL);
            updated++;
        }
    }
}

void domains_orders_turn(struct domains *d, struct owner_now now)
{
    if (now.boot_ms < d->orders_ms && d->orders_table == d->table.version) {
        return;
    }
    for (struct fly_list *at = d->jobs.next, *next; at != &d->jobs; at = next) {
        next = at->next;
        poll_job(d, job_of(at), now);
    }
    if (d->table.set.count > 0) {
        const struct order_view v = domains_order_view(d, now);
        domain_table_drop_tombstones(&d->table);
        if (domains_coordinates(d)) {
            remove_orphans(d, v.wall_ms);
            update_followers(d);
            for (const Fly__V1__DomainRecord *r = order_next(domains_view(d), &v); r != NULL;
                 r = order_next(domains_view(d), &v)) {
                begin(d, r, &v);
            }
        }
    }
    d->orders_table = d->table.version;
    d->orders_ms = !fly_list_empty(&d->jobs) ? now.boot_ms + POLL_MS
                   : d->table.set.count > 0  ? now.boot_ms + LOOK_MS
                                             : INT64_MAX;
}

void domains_orders_close(struct domains *d)
{
    for (struct fly_list *at = d->jobs.next, *next; at != &d->jobs; at = next) {
        next = at->next;
        if (!job_of(at)->pushing) {
            free_job(job_of(at));
        }
    }
}

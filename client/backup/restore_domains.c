/*
 * restore_domains - gives apps the domains of the backup, and says beforehand what that will do.
 *
 * It also covers apps that are skipped, because an interrupted restore may have left their domains.
 */
#include <string.h>

#include "client/backup/restore.h"
#include "fly/v1/backup_nodes.rpc.h"

static bool is_requested(const struct restoring *r, const Fly__V1__DomainRecord *domain)
{
    const Fly__V1__StartBackupRequest *q = r->job->request;
    const Fly__V1__App app = {.name = domain->app, .owner = domain->owner};

    return q->volume[0] == '\0' && (q->owner[0] == '\0' || strcmp(q->owner, app.owner) == 0) &&
           (q->app[0] == '\0' || strcmp(q->app, app.name) == 0 ||
            restore_includes_database(r, &app));
}

/* NULL: the job's error says why the domain cannot return. */
static const Fly__V1__RestoreDomainReply *try_domain(const struct restoring *r,
                                                     Fly__V1__DomainRecord *domain)
{
    Fly__V1__RestoreDomainRequest request = FLY__V1__RESTORE_DOMAIN_REQUEST__INIT;

    request.dry_run = domain;
    return backup_call(r->job, &rpc_backup_nodes_restore_domain, &request.base);
}

static bool is_skipped(const struct restoring *r, const Fly__V1__DomainRecord *domain)
{
    const Fly__V1__App app = {.name = domain->app, .owner = domain->owner};

    return r->job->request->skip_existing && restore_find_planned(r, &app) == NULL;
}

static const char *describe_access(const Fly__V1__DomainRecord *domain)
{
    bool is_open = domain->n_routes == 0;
    bool has_exempt_path = false;

    for (size_t i = 0; i < domain->n_routes; i++) {
        is_open = is_open || domain->routes[i]->user[0] == '\0';
        has_exempt_path = has_exempt_path || domain->routes[i]->n_exempt_paths > 0;
    }
    if (is_open) {
        return "without a password";
    }
    return has_exempt_path ? "with its password and its exempt paths" : "with its password";
}

/* NULL: there is nothing to say. */
static const char *describe_outcome(const struct restoring *r, Fly__V1__DomainRecord *domain)
{
    struct backup_job *job = r->job;
    const struct fly_error before = job->error;
    const Fly__V1__RestoreDomainReply *reply = try_domain(r, domain);
    const struct fly_error why = job->error;
    const char *name = domain->name;
    const char *whose = backup_text(job, "app %s", domain->app);

    job->error = before;
    if (reply == NULL &&
        (why.status == FLY_ALREADY_EXISTS || why.status == FLY_FAILED_PRECONDITION)) {
        return backup_text(job, "%s does not get the domain %s again: %s", whose, name, why.text);
    }
    if (reply == NULL) {
        return backup_text(job, "%s may get the domain %s again, which cannot be checked now: %s",
                           whose, name, why.text);
    }
    if (reply->existed) {
        return NULL;
    }
    if (reply->was_removed && is_skipped(r, domain)) {
        return backup_text(job, "the domain %s of %s stays removed", name, whose);
    }
    const char *text =
        backup_text(job, "%s gets the domain %s again, %s", whose, name, describe_access(domain));
    return reply->was_removed
               ? backup_text(job,
                             "warning: %s, although it was removed after the backup: "
                             "`flyrpc domains remove %s` closes it",
                             text, name)
               : text;
}

void restore_note_domains(struct restoring *r)
{
    for (size_t i = 0; i < r->manifest->n_domains && !session_interrupted(); i++) {
        Fly__V1__DomainRecord *domain = r->manifest->domains[i];
        const char *text = is_requested(r, domain) ? describe_outcome(r, domain) : NULL;
        if (text != NULL) {
            restore_note(r, text);
        }
    }
}

static bool stays_removed(const struct restoring *r, Fly__V1__DomainRecord *domain)
{
    const Fly__V1__RestoreDomainReply *reply = is_skipped(r, domain) ? try_domain(r, domain) : NULL;

    return reply != NULL && reply->was_removed;
}

static bool restore_domain(struct restoring *r, Fly__V1__DomainRecord *domain)
{
    Fly__V1__RestoreDomainRequest request = FLY__V1__RESTORE_DOMAIN_REQUEST__INIT;

    request.record = domain;
    const Fly__V1__RestoreDomainReply *reply =
        backup_call(r->job, &rpc_backup_nodes_restore_domain, &request.base);
    if (reply != NULL && !reply->existed) {
        restore_done(r, "domain", domain->name, "");
    }
    return reply != NULL;
}

void restore_domains(struct restoring *r)
{
    for (size_t i = 0; i < r->manifest->n_domains && !session_interrupted(); i++) {
        Fly__V1__DomainRecord *domain = r->manifest->domains[i];
        if (is_requested(r, domain) && !stays_removed(r, domain) && !restore_domain(r, domain)) {
            (void)restore_problem(r, "domain", domain->name, "");
        }
    }
}

static bool guards(const Fly__V1__DomainRecord *domain, const Fly__V1__App *app)
{
    bool has_password = false;

    for (size_t i = 0; i < domain->n_routes; i++) {
        const Fly__V1__StoredRoute *route = domain->routes[i];
        has_password = has_password || (route->user[0] != '\0' && route->redirect[0] == '\0');
    }
    return has_password && !app->public_ports && strcmp(domain->app, app->name) == 0 &&
           strcmp(domain->owner, app->owner) == 0;
}

bool restore_has_password(const struct restoring *r, const Fly__V1__App *app)
{
    for (size_t i = 0; i < r->manifest->n_domains; i++) {
        if (guards(r->manifest->domains[i], app)) {
            return true;
        }
    }
    return false;
}

bool restore_passwords(struct restoring *r, const Fly__V1__App *app)
{
    for (size_t i = 0; i < r->manifest->n_domains; i++) {
        if (guards(r->manifest->domains[i], app) && !restore_domain(r, r->manifest->domains[i])) {
            return false;
        }
    }
    return true;
}

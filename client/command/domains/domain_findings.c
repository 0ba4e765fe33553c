#include "client/command/domains/domain_findings.h"

#include <stdarg.h>
#include <string.h>

#include "client/command/domains/domain_list.h"

enum { TEXT_SIZE = 512 };
#define WARNING_MS (INT64_C(14) * 24 * 3600 * 1000)

struct findings {
    domain_finding *report;
    void *user;
    size_t problems;
    char key[TEXT_SIZE]; /* of the next problem; "": none */
};

__attribute__((format(printf, 3, 4))) static void problem(struct findings *f, const char *fix,
                                                          const char *format, ...)
{
    char text[TEXT_SIZE];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    f->problems++;
    f->report(f->user, text, fix, f->key[0] != '\0' ? f->key : NULL);
    f->key[0] = '\0';
}

/* Within 14 days, or in the last quarter of a short lifetime. An ACME certificate should have been
 * renewed by then. */
static bool expires_soon(const Fly__V1__DomainCertificate *c, int64_t now_ms)
{
    const int64_t quarter_ms = c->not_after_ms / 4 - c->not_before_ms / 4;

    return c->not_after_ms < now_ms + (quarter_ms < WARNING_MS ? quarter_ms : WARNING_MS);
}

static void check_routes(struct findings *f, const Fly__V1__Domain *d)
{
    char fix[TEXT_SIZE];

    for (size_t i = 0; i < d->n_routes; i++) {
        const Fly__V1__DomainRoute *route = d->routes[i];
        if (route->problem[0] != '\0') {
            (void)snprintf(fix, sizeof fix,
                           "flyrpc domains add %s/SERVICE:PORT '%s%s', or remove it", d->app,
                           d->name, route->path);
            problem(f, fix, "%s%s leads nowhere, because %s", d->name, route->path, route->problem);
        }
    }
}

static void check_domain(struct findings *f, const Fly__V1__Domain *d, int64_t now_ms)
{
    const bool custom = d->method == FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_CUSTOM;
    const char *app = d->dashboard ? "--dashboard" : d->app;
    char when[DOMAIN_WHEN_SIZE] = "";
    char fix[TEXT_SIZE];

    if (strcmp(d->state, "conflict") == 0) {
        (void)snprintf(fix, sizeof fix, "flyrpc domains remove %s '%s'", app, d->name);
        problem(f, fix, "%s is not served for %s: %s", d->name, d->app, d->error);
        return;
    }
    check_routes(f, d);
    /* Adding the bare name would add the path "/" too. */
    const char *path =
        custom && d->n_routes > 0 && strcmp(d->routes[0]->path, "/") != 0 ? d->routes[0]->path : "";
    (void)snprintf(fix, sizeof fix,
                   custom ? "flyrpc domains add %s '%s%s' --cert FILE --key FILE"
                          : "fix the cause, then run flyrpc domains renew %s '%s%s'",
                   app, d->name, path);
    if (d->certificate == NULL && d->error[0] != '\0') {
        problem(f, fix, "%s has no certificate: %s", d->name, d->error);
    } else if (d->certificate != NULL &&
               (d->error[0] != '\0' || expires_soon(d->certificate, now_ms))) {
        domain_when(d->certificate->not_after_ms, now_ms, when);
        if (expires_soon(d->certificate, now_ms)) {
            (void)snprintf(f->key, sizeof f->key, "certificate:domain/%s", d->name);
        }
        problem(f, fix, "the certificate of %s %s %s%s%s", d->name,
                d->certificate->not_after_ms > now_ms ? "expires" : "expired", when,
                d->error[0] != '\0' ? ", and its renewal failed: " : "", d->error);
    } else if (d->n_pending_edges > 0) {
        problem(f, "run flyrpc doctor again, and see the log of that node",
                "edge %s does not serve the latest version of %s", d->pending_edges[0], d->name);
    }
}

static void check_edges(struct findings *f, const Fly__V1__ListDomainsReply *page)
{
    for (size_t i = 0; i < page->n_edges; i++) {
        const Fly__V1__DomainEdge *edge = page->edges[i];
        if (!edge->reachable) {
            problem(f, "see flyrpc members", "edge %s does not report its domains", edge->node);
        } else if (edge->problem[0] != '\0') {
            problem(f, "see the guide Domains and HTTPS", "on edge %s, %s", edge->node,
                    edge->problem);
        }
    }
}

static void check_all(struct findings *f, const struct domain_list *list)
{
    const Fly__V1__Domain *first = NULL; /* to expire */
    char when[DOMAIN_WHEN_SIZE];
    char text[TEXT_SIZE];
    size_t count = 0;
    size_t pending = 0;

    check_edges(f, domain_list_page(list, 0));
    for (size_t i = 0; i < list->count; i++) {
        const Fly__V1__ListDomainsReply *page = domain_list_page(list, i);
        for (size_t k = 0; k < page->n_domains; k++, count++) {
            const Fly__V1__Domain *d = page->domains[k];
            check_domain(f, d, page->now_ms);
            pending += strcmp(d->state, "pending") == 0;
            if (d->certificate != NULL && (first == NULL || d->certificate->not_after_ms <
                                                                first->certificate->not_after_ms)) {
                first = d;
            }
        }
    }
    if (count == 0 || f->problems > 0) {
        return;
    }
    size_t used = (size_t)snprintf(text, sizeof text, "domains checked: %zu", count);
    if (pending > 0) {
        used += (size_t)snprintf(text + used, sizeof text - used,
                                 "; waiting for a certificate: %zu", pending);
    }
    if (first != NULL) {
        domain_when(first->certificate->not_after_ms, domain_list_page(list, 0)->now_ms, when);
        (void)snprintf(text + used, sizeof text - used, "; the first certificate expires %s (%s)",
                       when, first->name);
    }
    f->report(f->user, text, NULL, NULL);
}

void domain_findings(struct command *command, domain_finding *report, void *user)
{
    struct findings f = {.report = report, .user = user};
    struct domain_list list = {.count = 0};
    struct failure failure = {0};
    const enum fly_status status = domain_list_read(command, "", "", &list, &failure);

    if (status == FLY_OK) {
        check_all(&f, &list);
    } else if (status != FLY_UNIMPLEMENTED) { /* an older edge has no domains */
        (void)snprintf(f.key, sizeof f.key, "?certificate:domain/");
        problem(&f, "fix any unreachable nodes, then run flyrpc domains list",
                "cannot list the domains: %s", failure.message);
    }
    failure_fini(&failure);
    domain_list_fini(&list);
}

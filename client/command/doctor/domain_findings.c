#include "client/command/doctor/domain_findings.h"

#include <stdio.h>
#include <string.h>

#include "client/command/domains/domain_list.h"
#include "proto/base/append.h"

enum { TEXT_SIZE = 512 };
#define WARNING_MS (INT64_C(14) * 24 * 3600 * 1000)

/* The summary is the last doctor_text(). */
static void report(struct doctor *doctor, enum finding_code code, const Fly__V1__Domain *d,
                   const char *fix)
{
    doctor_add(doctor, &(struct finding){.code = code,
                                         .subject = d->name,
                                         .target = d->dashboard ? "" : d->app,
                                         .summary = doctor->text,
                                         .fix = fix});
}

/* Within 14 days, or in the last quarter of a short lifetime. An ACME certificate should have been
 * renewed by then. */
static bool expires_soon(const Fly__V1__DomainCertificate *c, int64_t now_ms)
{
    const int64_t quarter_ms = c->not_after_ms / 4 - c->not_before_ms / 4;

    return c->not_after_ms < now_ms + (quarter_ms < WARNING_MS ? quarter_ms : WARNING_MS);
}

static void check_routes(struct doctor *doctor, const Fly__V1__Domain *d)
{
    char fix[TEXT_SIZE];

    for (size_t i = 0; i < d->n_routes; i++) {
        const Fly__V1__DomainRoute *route = d->routes[i];
        if (route->problem[0] != '\0') {
            (void)snprintf(fix, sizeof fix,
                           "flyrpc domains add %s/SERVICE:PORT '%s%s', or remove it", d->app,
                           d->name, route->path);
            (void)doctor_text(doctor, "%s%s leads nowhere, because %s", d->name, route->path,
                              route->problem);
            report(doctor, FINDING_DOMAIN_NOT_SERVED, d, fix);
        }
    }
}

static void check_domain(struct doctor *doctor, const Fly__V1__Domain *d, int64_t now_ms)
{
    const bool custom = d->method == FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_CUSTOM;
    const char *app = d->dashboard ? "--dashboard" : d->app;
    char when[DOMAIN_WHEN_SIZE] = "";
    char fix[TEXT_SIZE];

    if (strcmp(d->state, "conflict") == 0) {
        (void)snprintf(fix, sizeof fix, "flyrpc domains remove %s '%s'", app, d->name);
        (void)doctor_text(doctor, "%s is not served for %s: %s", d->name, d->app, d->error);
        report(doctor, FINDING_DOMAIN_NOT_SERVED, d, fix);
        return;
    }
    check_routes(doctor, d);
    /* Adding the bare name would add the path "/" too. */
    const char *path =
        custom && d->n_routes > 0 && strcmp(d->routes[0]->path, "/") != 0 ? d->routes[0]->path : "";
    (void)snprintf(fix, sizeof fix,
                   custom ? "flyrpc domains add %s '%s%s' --cert FILE --key FILE"
                          : "fix the cause, then run flyrpc domains renew %s '%s%s'",
                   app, d->name, path);
    if (d->certificate == NULL && d->error[0] != '\0') {
        (void)doctor_text(doctor, "%s has no certificate: %s", d->name, d->error);
        report(doctor, FINDING_CERTIFICATE_MISSING, d, fix);
    } else if (d->certificate != NULL &&
               (d->error[0] != '\0' || expires_soon(d->certificate, now_ms))) {
        domain_when(d->certificate->not_after_ms, now_ms, when);
        (void)doctor_text(doctor, "the certificate of %s %s %s%s%s", d->name,
                          d->certificate->not_after_ms > now_ms ? "expires" : "expired", when,
                          d->error[0] != '\0' ? ", and its renewal failed: " : "", d->error);
        report(doctor,
               d->certificate->not_after_ms > now_ms ? FINDING_CERTIFICATE_EXPIRING
                                                     : FINDING_CERTIFICATE_EXPIRED,
               d, fix);
        if (expires_soon(d->certificate, now_ms)) {
            doctor_alert(doctor, "certificate:domain/%s", d->name);
        }
    } else if (d->n_pending_edges > 0) {
        doctor_put(doctor, FINDING_DOMAIN_EDGE_FAULT, d->pending_edges[0],
                   doctor_text(doctor, "edge %s does not serve the latest version of %s",
                               d->pending_edges[0], d->name),
                   "run flyrpc doctor again, and see the log of that node");
    }
}

static void check_edges(struct doctor *doctor, const Fly__V1__ListDomainsReply *page)
{
    for (size_t i = 0; i < page->n_edges; i++) {
        const Fly__V1__DomainEdge *edge = page->edges[i];
        if (!edge->reachable) {
            doctor_put(doctor, FINDING_DOMAIN_EDGE_FAULT, edge->node,
                       doctor_text(doctor, "edge %s does not report its domains", edge->node),
                       "see flyrpc members");
        } else if (edge->problem[0] != '\0') {
            doctor_put(doctor, FINDING_DOMAIN_EDGE_FAULT, edge->node,
                       doctor_text(doctor, "on edge %s, %s", edge->node, edge->problem),
                       "see the guide Domains and HTTPS");
        }
    }
}

static void check_all(struct doctor *doctor, const struct domain_list *list)
{
    const Fly__V1__Domain *first = NULL; /* to expire */
    char when[DOMAIN_WHEN_SIZE];
    char text[TEXT_SIZE];
    const size_t before = doctor->wrong;
    size_t count = 0;
    size_t pending = 0;

    check_edges(doctor, domain_list_page(list, 0));
    for (size_t i = 0; i < list->count; i++) {
        const Fly__V1__ListDomainsReply *page = domain_list_page(list, i);
        for (size_t k = 0; k < page->n_domains; k++, count++) {
            const Fly__V1__Domain *d = page->domains[k];
            check_domain(doctor, d, page->now_ms);
            pending += strcmp(d->state, "pending") == 0;
            if (d->certificate != NULL && (first == NULL || d->certificate->not_after_ms <
                                                                first->certificate->not_after_ms)) {
                first = d;
            }
        }
    }
    if (count == 0 || doctor->wrong > before) {
        return;
    }
    size_t used = 0;

    fly_text_append(text, sizeof text, &used, "domains checked: %zu", count);
    if (pending > 0) {
        fly_text_append(text, sizeof text, &used, "; waiting for a certificate: %zu", pending);
    }
    if (first != NULL) {
        domain_when(first->certificate->not_after_ms, domain_list_page(list, 0)->now_ms, when);
        fly_text_append(text, sizeof text, &used, "; the first certificate expires %s (%s)", when,
                        first->name);
    }
    doctor_pass(doctor, "domains", text);
}

void doctor_check_domains(struct doctor *doctor)
{
    struct domain_list list = {.count = 0};
    struct failure failure = {0};
    const enum fly_status status = domain_list_read(doctor->command, "", "", &list, &failure);

    if (status == FLY_OK) {
        check_all(doctor, &list);
    } else {
        doctor_put_incomplete(doctor, "domains",
                              doctor_text(doctor, "cannot list the domains: %s", failure.message),
                              "fix any unreachable nodes, then run flyrpc domains list");
        doctor_unknown(doctor, "certificate:domain/");
    }
    failure_fini(&failure);
    domain_list_fini(&list);
}

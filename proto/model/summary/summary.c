#include "proto/model/summary/summary.h"

#include <stdio.h>
#include <string.h>

#include "proto/model/ports/audience.h"
#include "proto/model/ports/published.h"
#include "proto/model/summary/parts.h"

#define INTERNAL "FLYLIGHT_"

void summary_describe(struct summary_app *out, const Fly__V1__App *record,
                      const Fly__V1__AppRelease *release)
{
    memset(out, 0, sizeof *out);
    out->record = record;
    out->release = release;
    if (release == NULL) {
        return;
    }
    out->region = release->region;
    out->failover = release->failover;
    out->failover_s = release->failover_s;
    out->stopped = record != NULL && record->stopped;
    out->is_public = record != NULL && record->public_ports;
    for (; out->count < release->n_processes && out->count < SUMMARY_PROCESSES_MAX; out->count++) {
        const Fly__V1__AppProcess *p = release->processes[out->count];
        out->processes[out->count] = (struct summary_process){.name = p->name,
                                                              .count = p->count,
                                                              .cores = p->cores,
                                                              .memory_bytes = p->memory_bytes,
                                                              .reservation = RESERVATION_OF(p),
                                                              .stopped = p->stopped,
                                                              .record = p};
    }
}

/* --- variables and secrets --- */

static bool is_internal(const Fly__V1__Variable *v)
{
    return strncmp(v->name, INTERNAL, strlen(INTERNAL)) == 0;
}

/* A process that comes or goes does so with all the variables of its image and its files, so only
 * those that a user has set apart are worth an entry. */
static void report_variable(const struct comparison *c, const struct summary_process *p,
                            const Fly__V1__Variable *v, enum summary_action action)
{
    if ((c->was != NULL && c->is != NULL) || v->secret || summary_persists(p, v->name)) {
        summary_report(c, SUMMARY_ENTRY(action, v->secret ? "secret" : "variable", v->name),
                       "%s %s the %s %s", c->service, action == SUMMARY_ADDED ? "gets" : "drops",
                       v->secret ? "secret" : "environment variable", v->name);
    }
}

static void compare_variable(const struct comparison *c, const Fly__V1__Variable *was,
                             const Fly__V1__Variable *is)
{
    const bool secret = was->secret || is->secret;
    const struct summary_entry entry =
        SUMMARY_ENTRY(SUMMARY_CHANGED, secret ? "secret" : "variable", is->name);

    if (was->secret && !is->secret) {
        summary_report(c, SUMMARY_ENTRY(SUMMARY_REMOVED, "secret", is->name),
                       "%s drops the secret %s, and gets an ordinary variable of that name",
                       c->service, is->name);
    } else if (is->secret && !was->secret) {
        summary_report(c, entry, "%s gets the secret %s in place of an ordinary variable",
                       c->service, is->name);
    } else if (strcmp(was->value, is->value) != 0) {
        summary_report(c, entry, "%s gets another value for the %s %s", c->service,
                       secret ? "secret" : "environment variable", is->name);
    } else if (!secret && summary_persists(c->was, is->name) != summary_persists(c->is, is->name)) {
        summary_report(c, entry, "%s %s the environment variable %s in later releases", c->service,
                       summary_persists(c->is, is->name) ? "keeps" : "no longer keeps", is->name);
    }
}

static void compare_variables(const struct comparison *c)
{
    if (!summary_is_deep(c)) {
        return;
    }
    for (size_t i = 0; c->was != NULL && i < c->was->env_count; i++) {
        const Fly__V1__Variable *v = c->was->env[i];
        const Fly__V1__Variable *now = summary_variable(c->is, v->name);
        if (!is_internal(v) && now != NULL) {
            compare_variable(c, v, now);
        } else if (!is_internal(v)) {
            report_variable(c, c->was, v, SUMMARY_REMOVED);
        }
    }
    for (size_t i = 0; c->pass == SUMMARY_ADDED && c->is != NULL && i < c->is->env_count; i++) {
        const Fly__V1__Variable *v = c->is->env[i];
        if (!is_internal(v) && summary_variable(c->was, v->name) == NULL) {
            report_variable(c, c->is, v, SUMMARY_ADDED);
        }
    }
}

/* --- ports --- */

/* NULL: `index` is past the last one. */
static const Fly__V1__PublishedPort *port_at(const struct summary_process *p, size_t index)
{
    if (p != NULL && p->workload != NULL) {
        return index < p->workload->n_publish ? p->workload->publish[index] : NULL;
    }
    return p != NULL && index < p->record->n_publish ? p->record->publish[index] : NULL;
}

static const Fly__V1__PublishedPort *find_port(const struct summary_process *p,
                                               const Fly__V1__PublishedPort *like)
{
    const Fly__V1__PublishedPort *port = NULL;

    for (size_t i = 0; (port = port_at(p, i)) != NULL; i++) {
        if (port->port == like->port && port->udp == like->udp) {
            break;
        }
    }
    return port;
}

static const char *reach_of(const Fly__V1__PublishedPort *port)
{
    return port->loopback ? "only on 127.0.0.1 of the edges" : "to everyone who can reach an edge";
}

/* One of the two may be NULL. */
static void compare_port(const struct comparison *c, const Fly__V1__PublishedPort *was,
                         const Fly__V1__PublishedPort *is)
{
    const Fly__V1__PublishedPort *any = is != NULL ? is : was;
    char name[PUBLISHED_TEXT_SIZE];
    char from[PUBLISHED_TEXT_SIZE];
    char to[PUBLISHED_TEXT_SIZE];
    struct summary_entry entry = SUMMARY_ENTRY(SUMMARY_REMOVED, "port", name);

    (void)snprintf(name, sizeof name, "%u/%s", any->port, published_protocol(any->udp));
    if (was != NULL) {
        (void)snprintf(from, sizeof from, "%u", was->target);
        entry.from = from;
    }
    if (is == NULL) {
        summary_report(c, entry, "%s no longer publishes port %s", c->service, name);
        return;
    }
    (void)snprintf(to, sizeof to, "%u", is->target);
    entry.to = to;
    entry.audience = published_audience(is);
    entry.action = was == NULL ? SUMMARY_ADDED : SUMMARY_CHANGED;
    if (was == NULL) {
        summary_report(c, entry, "%s publishes its port %u as %s %s", c->service, is->target, name,
                       reach_of(is));
    } else if (was->loopback != is->loopback || was->target != is->target) {
        summary_report(c, entry, "%s publishes its port %u as %s %s, instead of port %u %s",
                       c->service, is->target, name, reach_of(is), was->target, reach_of(was));
    }
}

static void compare_ports(const struct comparison *c)
{
    const Fly__V1__PublishedPort *port = NULL;

    for (size_t i = 0; (port = port_at(c->was, i)) != NULL; i++) {
        compare_port(c, port, find_port(c->is, port));
    }
    for (size_t i = 0; (port = port_at(c->is, i)) != NULL; i++) {
        if (find_port(c->was, port) == NULL) {
            compare_port(c, NULL, port);
        }
    }
}

static bool is_private(const struct summary_process *p)
{
    return p != NULL && (p->workload != NULL ? p->workload->unpublished : p->record->unpublished);
}

/* Whether the app's name, its domains and its stable port lead to this process. */
static bool has_address(const struct summary_app *app, const struct summary_process *p)
{
    return p == &app->processes[0] && !is_private(p) &&
           (p->workload != NULL ? p->workload->port != 0 : p->record->web);
}

static enum audience automatic_audience(const struct comparison *c, const struct summary_app *app)
{
    return audience_of((struct entrance){
        .kind = ENTRANCE_STABLE_PORT, .lan_only = c->after->lan_only, .is_public = app->is_public});
}

static void compare_public(const struct comparison *c)
{
    const enum audience audience = automatic_audience(c, c->after);
    struct summary_entry entry = SUMMARY_ENTRY(SUMMARY_CHANGED, "setting", "public");

    if (c->after->count == 0 || c->before->is_public == c->after->is_public) {
        return;
    }
    entry.from = c->before->is_public ? "on" : "off";
    entry.to = c->after->is_public ? "on" : "off";
    entry.audience = audience_name(audience);
    summary_report(c, entry, "the app %s",
                   c->after->is_public ? "becomes public: its automatic ports accept everyone"
                   : audience == AUDIENCE_LAN
                       ? "is no longer public: its automatic ports accept only the LAN"
                       : "is no longer public, but its automatic ports accept everyone until an "
                         "admin runs `flyrpc cluster audience lan`");
}

static void compare_address(const struct comparison *c)
{
    const bool had = c->was != NULL && has_address(c->before, c->was);
    const bool has = c->is != NULL && has_address(c->after, c->is);
    struct summary_entry entry =
        SUMMARY_ENTRY(has ? SUMMARY_ADDED : SUMMARY_REMOVED, "port", "address");
    const enum audience audience = automatic_audience(c, c->after);

    entry.audience = has ? audience_name(audience) : is_private(c->is) ? "private" : NULL;
    if (has && !had) {
        summary_report(c, entry, "%s answers %s at the app's address", c->service,
                       audience == AUDIENCE_LAN ? "the LAN" : "everyone");
    } else if (had && !has) {
        summary_report(c, entry, "%s no longer answers at the app's address%s", c->service,
                       is_private(c->is) ? ", and is private" : "");
    }
}

/* --- processes --- */

static const char *noun_of(const struct summary_process *p)
{
    return (p->workload != NULL ? p->workload->service : p->record->service) != NULL ? "service"
                                                                                     : "process";
}

static void compare_process(struct comparison c, const struct summary_process *was,
                            const struct summary_process *is)
{
    c.was = was;
    c.is = is;
    c.service = is != NULL ? is->name : was->name;
    if (is == NULL) {
        summary_report(&c, SUMMARY_ENTRY(SUMMARY_REMOVED, "service", c.service),
                       "the change removes the %s %s%s", noun_of(was), c.service,
                       was->workload == NULL ? ", with its secrets and variables" : "");
    } else if (was == NULL) {
        summary_report(&c, SUMMARY_ENTRY(SUMMARY_ADDED, "service", c.service),
                       "the change adds the %s %s, with %u replica%s", noun_of(is), c.service,
                       is->count, is->count == 1 ? "" : "s");
    } else if (!c.before->stopped && !c.after->stopped && was->stopped != is->stopped) {
        summary_report(&c, SUMMARY_ENTRY(SUMMARY_CHANGED, "setting", "stopped"), "%s %s", c.service,
                       is->stopped ? "stops" : "was stopped, and starts");
    }
    summary_compare_mounts(&c);
    compare_variables(&c);
    compare_address(&c);
    compare_ports(&c);
    if (was != NULL && is != NULL) {
        summary_compare_settings(&c);
    }
}

void summary_compare(const struct summary_app *before, const struct summary_app *after,
                     summary_take *take, void *user)
{
    struct comparison c = {.before = before,
                           .after = after,
                           .take = take,
                           .user = user,
                           .service = "",
                           .was = before->count > 0 ? &before->processes[0] : NULL,
                           .is = after->count > 0 ? &after->processes[0] : NULL};

    for (int pass = SUMMARY_REMOVED; pass <= SUMMARY_ADDED; pass++) {
        c.pass = (enum summary_action)pass;
        for (size_t i = 0; i < before->count; i++) {
            const struct summary_process *p = &before->processes[i];
            compare_process(c, p, summary_find(after, p->name));
        }
        for (size_t i = 0; i < after->count; i++) {
            if (summary_find(before, after->processes[i].name) == NULL) {
                compare_process(c, NULL, &after->processes[i]);
            }
        }
        compare_public(&c);
        summary_compare_network(&c);
        summary_compare_records(&c);
    }
}

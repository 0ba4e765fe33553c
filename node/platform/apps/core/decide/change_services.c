/* change_services - the changes that stop, start and restart single services. */
#include <stdio.h>
#include <string.h>

#include "node/platform/apps/core/decide/change_parts.h"
#include "node/platform/apps/core/services/depends.h"
#include "node/platform/apps/core/services/one_server.h"
#include "node/platform/apps/core/services/services.h"
#include "node/platform/apps/core/services/stop_order.h"

bool change_select(const struct change *c, const Fly__V1__AppRelease *release,
                   bool selected[static APP_PROCESSES_MAX])
{
    const Fly__V1__ChangeAppRequest *q = c->q;

    for (size_t i = 0; i < q->n_services; i++) {
        const Fly__V1__AppProcess *p = app_process_named(release, q->services[i]);
        if (p == NULL || p->service == NULL) {
            return app_refuse(c->refusal, FLY_INVALID_ARGUMENT,
                              FLY__V1__REASON__REASON_INVALID_SPEC,
                              "`flyrpc apps show` lists the app's services",
                              "%s has no service '%.64s'", c->d->app.name, q->services[i]);
        }
    }
    for (size_t i = 0; i < APP_PROCESSES_MAX; i++) {
        selected[i] = i < release->n_processes &&
                      (q->n_services == 0 ||
                       app_names_include(q->services, q->n_services, release->processes[i]->name));
    }
    return true;
}

void change_note_services(const struct change *c, Fly__V1__AppEventKind kind, const char *verb)
{
    char names[APP_TEXT_SIZE] = "";

    for (size_t i = 0; i < c->q->n_services; i++) {
        const size_t size = strlen(names);
        (void)snprintf(names + size, sizeof names - size, "%s%s", i > 0 ? ", " : "",
                       c->q->services[i]);
    }
    draft_event(c->d, kind, c->v->wall_ms, c->caller->subject, "%s %s", verb,
                names[0] != '\0' ? names : "the app");
}

void change_start_services(const struct change *c, const bool *selected, bool all)
{
    struct app_draft *d = c->d;

    for (size_t i = 0; i < d->current.pb.n_processes; i++) {
        Fly__V1__AppProcess *p = &d->current.processes[i];
        if (p->service != NULL && selected[i]) {
            services_start(d, c->v, p, all);
        } else if (p->service != NULL) {
            p->stopped = p->stopped || d->app.stopped;
        }
    }
}

bool change_stop(const struct change *c)
{
    struct app_draft *d = c->d;
    bool selected[APP_PROCESSES_MAX];

    if (!change_select(c, d->app.current, selected)) {
        return false;
    }
    d->app.stopped = d->app.stopped || c->q->n_services == 0;
    for (size_t i = 0; i < d->current.pb.n_processes && c->q->n_services > 0; i++) {
        d->current.processes[i].stopped = d->current.processes[i].stopped || selected[i];
    }
    one_server_remember(d, c->v);
    stop_order_begin(d, c->v);
    change_note_services(c, FLY__V1__APP_EVENT_KIND__APP_EVENT_STOPPED, "stopped");
    return true;
}

bool change_restart(const struct change *c)
{
    struct app_draft *d = c->d;
    bool selected[APP_PROCESSES_MAX];
    bool restarted[APP_PROCESSES_MAX];

    if (d->current.processes[0].service == NULL) {
        return app_refuse(c->refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, NULL,
                          "%s is not a Compose project, and restarts by a new release",
                          d->app.name);
    }
    if (!change_select(c, d->app.current, selected)) {
        return false;
    }
    memcpy(restarted, selected, sizeof restarted);
    depends_add_restarted(d->app.current, restarted);
    for (size_t i = 0; i < d->current.pb.n_processes; i++) {
        const Fly__V1__AppProcess *p = &d->current.processes[i];
        selected[i] = selected[i] || (restarted[i] && !app_is_stopped(&d->app, p));
        for (size_t k = 0; k < c->v->host_count && selected[i]; k++) {
            const struct app_host *host = &c->v->hosts[k];
            if (host->up == NULL && app_slots(&d->app, p, host->slice, SLOTS_ACTIVE) > 0) {
                return app_refuse(c->refusal, FLY_UNAVAILABLE,
                                  FLY__V1__REASON__REASON_OWNER_UNREACHABLE,
                                  "try again; `flyrpc members` shows why",
                                  "host %s, which runs %s, is unreachable", host->name, p->name);
            }
        }
    }
    change_start_services(c, selected, true);
    d->app.stopped = false;
    draft_revive(d);
    change_note_services(c, FLY__V1__APP_EVENT_KIND__APP_EVENT_STARTED, "restarted");
    return true;
}

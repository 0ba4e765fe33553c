/* record - compares what belongs to a whole app: access, protection, schedules and its state. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "proto/model/app_cron.h"
#include "proto/model/summary/parts.h"
#include "proto/model/takeover.h"

enum { WORDS_SIZE = 400 };

static const Fly__V1__App *record_of(const struct summary_app *app)
{
    static const Fly__V1__App none = FLY__V1__APP__INIT;

    return app->record != NULL && app->count > 0 ? app->record : &none;
}

/* --- access --- */

static void compare_collaborators(const struct comparison *c, const Fly__V1__App *was,
                                  const Fly__V1__App *is)
{
    for (size_t i = 0; i < was->n_collaborators; i++) {
        const char *user = was->collaborators[i];
        if (!summary_has_name(is->collaborators, is->n_collaborators, user)) {
            summary_report(c, SUMMARY_ENTRY(SUMMARY_REMOVED, "access", user),
                           "%s is no longer a collaborator", user);
        }
    }
    for (size_t i = 0; i < is->n_collaborators; i++) {
        const char *user = is->collaborators[i];
        if (!summary_has_name(was->collaborators, was->n_collaborators, user)) {
            summary_report(c, SUMMARY_ENTRY(SUMMARY_ADDED, "access", user),
                           "%s becomes a collaborator, who can change the app and read its secrets",
                           user);
        }
    }
}

static const char *branch_of(const Fly__V1__AppFollow *follow, char out[static WORDS_SIZE])
{
    out[0] = '\0';
    if (follow != NULL) {
        (void)snprintf(out, WORDS_SIZE, "%.80s of %.300s",
                       follow->branch[0] != '\0' ? follow->branch : "the default branch",
                       follow->url);
    }
    return out;
}

/* Only the record of a destroyed app has its domains. */
static void report_domains(const struct comparison *c)
{
    const Fly__V1__App *app = c->after->record;

    if (c->before->count == 0 || c->after->count > 0 || app == NULL || app->trashed == NULL ||
        app->trashed->destroyed_ms != app->destroyed_ms) {
        return;
    }
    for (size_t i = 0; i < app->trashed->n_domains; i++) {
        summary_report(c, SUMMARY_ENTRY(SUMMARY_REMOVED, "setting", app->trashed->domains[i]),
                       "the app loses the domain %s", app->trashed->domains[i]);
    }
    for (size_t i = 0; i < app->trashed->n_routes; i++) {
        const Fly__V1__AppRoute *route = app->trashed->routes[i];
        summary_report(c, SUMMARY_ENTRY(SUMMARY_REMOVED, "setting", route->domain),
                       "the app loses the domain %s%s", route->domain, route->path);
    }
}

/* --- protection --- */

/* NULL: the volume has no standby. One without an interval exists only for a move. */
static const Fly__V1__AppStandby *find_standby(const Fly__V1__App *app, const char *volume)
{
    for (size_t i = 0; i < app->n_standbys; i++) {
        const Fly__V1__AppStandby *group = app->standbys[i];
        if (group->standby != 0 && group->interval_ms != 0 &&
            summary_has_name(group->volumes, group->n_volumes, volume)) {
            return group;
        }
    }
    return NULL;
}

static void compare_standby(const struct comparison *c, const char *volume,
                            const Fly__V1__AppStandby *was, const Fly__V1__AppStandby *is)
{
    const struct summary_entry changed = SUMMARY_ENTRY(SUMMARY_CHANGED, "protection", volume);
    const struct summary_entry removed = SUMMARY_ENTRY(SUMMARY_REMOVED, "protection", volume);
    const struct summary_entry added = SUMMARY_ENTRY(SUMMARY_ADDED, "protection", volume);
    const uint32_t failover_was = was != NULL ? was->failover_s : 0;

    if (is == NULL) {
        summary_report(c, removed, "volume '%s' loses its standby%s", volume,
                       failover_was != 0 ? " and its automatic failover" : "");
        return;
    }
    if (was == NULL) {
        summary_report(c, added, "volume '%s' gets a standby", volume);
    } else if (was->interval_ms != is->interval_ms) {
        summary_report(c, changed, "volume '%s' is copied to its standby every %u ms, not %u ms",
                       volume, is->interval_ms, was->interval_ms);
    }
    if (was != NULL && was->standby != is->standby) {
        summary_report(c, changed, "volume '%s' has its standby on another host", volume);
    }
    if (is->failover_s == 0 && failover_was != 0) {
        summary_report(c, removed, "volume '%s' no longer fails over automatically", volume);
    } else if (is->failover_s != failover_was && is->sync) {
        summary_report(c, failover_was == 0 ? added : changed,
                       "volume '%s' has a failover time of %u s, for a blackout or a hang", volume,
                       is->failover_s);
    } else if (is->failover_s != failover_was) {
        summary_report(c, failover_was == 0 ? added : changed, "volume '%s' fails over after %u s",
                       volume, is->failover_s);
    }
}

static void compare_standbys(const struct comparison *c, const Fly__V1__App *was,
                             const Fly__V1__App *is)
{
    for (size_t i = 0; i < was->n_standbys + is->n_standbys; i++) {
        const bool earlier = i < was->n_standbys;
        const Fly__V1__AppStandby *group =
            earlier ? was->standbys[i] : is->standbys[i - was->n_standbys];
        for (size_t k = 0; k < group->n_volumes; k++) {
            const Fly__V1__AppStandby *before = find_standby(was, group->volumes[k]);
            const Fly__V1__AppStandby *after = find_standby(is, group->volumes[k]);
            if (earlier ? before == group : before == NULL && after == group) {
                compare_standby(c, group->volumes[k], before, after);
            }
        }
    }
}

static void compare_protection(const struct comparison *c, const Fly__V1__AppProtection *was,
                               const Fly__V1__AppProtection *is)
{
    const struct summary_entry removed = SUMMARY_ENTRY(SUMMARY_REMOVED, "protection", "protect");
    const struct summary_entry added = SUMMARY_ENTRY(SUMMARY_ADDED, "protection", "protect");

    if (was == NULL) {
        if (is != NULL || c->after->wants_protection) {
            summary_report(c, added, "the app is protected against the loss of a host");
        }
    } else if (is == NULL) {
        summary_report(c, removed, "the app is no longer protected against the loss of a host");
    } else if (was->paused != is->paused) {
        summary_report(c, is->paused ? removed : added, "the app's protection %s",
                       is->paused ? "pauses until its next start, deploy or restore" : "resumes");
    } else if (was->sync != (is->sync || c->after->wants_sync)) {
        summary_report(c, was->sync ? removed : added, "the app's syncs %s for its standby",
                       was->sync ? "no longer wait" : "wait");
    } else if (is->sync &&
               (was->interval_ms != is->interval_ms || was->failover_s != is->failover_s)) {
        summary_report(c, SUMMARY_ENTRY(SUMMARY_CHANGED, "protection", "protect"),
                       "a stale copy is updated every %u ms, and the failover time is %u s",
                       is->interval_ms, is->failover_s);
    } else if (was->interval_ms != is->interval_ms || was->failover_s != is->failover_s) {
        summary_report(c, SUMMARY_ENTRY(SUMMARY_CHANGED, "protection", "protect"),
                       "the app's volumes are copied every %u ms, and fail over after %u s",
                       is->interval_ms, is->failover_s);
    }
    if (is != NULL && is->sync &&
        (was == NULL || !was->sync || takeover_seconds(was) != takeover_seconds(is))) {
        summary_report(c, SUMMARY_ENTRY(SUMMARY_CHANGED, "protection", "takeover"),
                       "the synchronous standby takes over after %u s", takeover_seconds(is));
    }
}

static const char *failover_of(const struct summary_app *app, char out[static WORDS_SIZE])
{
    (void)snprintf(out, WORDS_SIZE, "after %u s", app->failover_s);
    return app->failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE ? out
           : app->failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_OFF ? "off"
                                                                      : "default";
}

static void compare_failover(const struct comparison *c)
{
    const Fly__V1__AppFailover lease = FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE;
    struct summary_entry entry = SUMMARY_ENTRY(SUMMARY_CHANGED, "protection", "failover");
    char words[2][WORDS_SIZE];

    entry.from = failover_of(c->before, words[0]);
    entry.to = failover_of(c->after, words[1]);
    if (c->after->failover != lease &&
        (c->before->failover == lease ||
         c->after->failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_OFF)) {
        entry.action = SUMMARY_REMOVED;
    } else if (c->after->failover == lease && c->before->failover != lease) {
        entry.action = SUMMARY_ADDED;
    }
    if (strcmp(entry.from, entry.to) != 0 && c->after->count > 0) {
        summary_report(c, entry, "the failover of replicas changes from '%s' to '%s'", entry.from,
                       entry.to);
    }
}

/* --- schedules --- */

struct schedule {
    const char *name; /* NULL: there is none */
    const char *value;
};

/* A schedule is a variable of the main process. A record has only its times. */
static struct schedule schedule_at(const struct summary_app *app, bool deep, size_t index)
{
    if (!deep) {
        const Fly__V1__AppSchedule *one = app->release->schedules[index];
        return (struct schedule){one->name, one->times};
    }
    const Fly__V1__Variable *v = app->processes[0].env[index];
    const size_t prefix = strlen(APP_CRON_VARIABLE);
    return (struct schedule){
        strncmp(v->name, APP_CRON_VARIABLE, prefix) == 0 ? v->name + prefix : NULL, v->value};
}

static size_t schedule_places(const struct summary_app *app, bool deep)
{
    return app->count == 0        ? 0
           : deep                 ? app->processes[0].env_count
           : app->release != NULL ? app->release->n_schedules
                                  : 0;
}

static const char *find_schedule(const struct summary_app *app, bool deep, const char *name)
{
    for (size_t i = 0; i < schedule_places(app, deep); i++) {
        const struct schedule one = schedule_at(app, deep, i);
        if (one.name != NULL && strcmp(one.name, name) == 0) {
            return one.value;
        }
    }
    return NULL;
}

static void compare_schedules(const struct comparison *c)
{
    const bool deep = summary_is_deep(c);

    for (size_t i = 0; i < schedule_places(c->before, deep); i++) {
        const char *name = schedule_at(c->before, deep, i).name;
        if (name != NULL && find_schedule(c->after, deep, name) == NULL) {
            summary_report(c, SUMMARY_ENTRY(SUMMARY_REMOVED, "schedule", name),
                           "the app drops the schedule %s", name);
        }
    }
    for (size_t i = 0; i < schedule_places(c->after, deep); i++) {
        const struct schedule one = schedule_at(c->after, deep, i);
        const char *was = one.name != NULL ? find_schedule(c->before, deep, one.name) : NULL;
        if (one.name == NULL || (was != NULL && strcmp(was, one.value) == 0)) {
            continue;
        }
        const char *times = one.value + strspn(one.value, "# ");
        summary_report(
            c, SUMMARY_ENTRY(was == NULL ? SUMMARY_ADDED : SUMMARY_CHANGED, "schedule", one.name),
            "the app %s the schedule %s, which runs at %.*s", was == NULL ? "gets" : "changes",
            one.name, (int)strcspn(times, "\n"), times);
    }
}

static const char *region_of(const struct summary_app *app)
{
    return app->region != NULL && app->region[0] != '\0' ? app->region : "any";
}

void summary_compare_records(const struct comparison *c)
{
    const Fly__V1__App *was = record_of(c->before);
    const Fly__V1__App *is = record_of(c->after);
    char words[2][WORDS_SIZE];

    compare_schedules(c);
    compare_collaborators(c, was, is);
    compare_protection(c, was->protection, is->protection);
    compare_standbys(c, was, is);
    compare_failover(c);
    report_domains(c);
    summary_report_setting(c, "follow", branch_of(was->follow, words[0]),
                           branch_of(is->follow, words[1]));
    if (c->before->count == 0 || c->after->count == 0) {
        return;
    }
    if (strcasecmp(region_of(c->before), region_of(c->after)) != 0) {
        summary_report_setting(c, "region", region_of(c->before), region_of(c->after));
    }
    if (c->before->stopped != c->after->stopped) {
        summary_report(c, SUMMARY_ENTRY(SUMMARY_CHANGED, "setting", "stopped"), "%s",
                       c->after->stopped ? "the app stops"
                                         : "the app was stopped, and this command starts it");
    }
}

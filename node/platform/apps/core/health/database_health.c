#include "node/platform/apps/core/health/database_health.h"

#include <stdio.h>
#include <string.h>

struct fault {
    const char *text; /* NULL: the database serves, or is within the time limit of a start */
    const char *command;
    const char *argument; /* follows the database's name */
    bool is_certain;
};

static bool has_level(const Fly__V1__AppStatus *status, const char *level)
{
    return strcmp(status->health->level, level) == 0;
}

static struct fault find_fault(const Fly__V1__AppStatus *database)
{
    const Fly__V1__App *app = database->app;

    if (app->current == NULL) {
        return (struct fault){.text = NULL};
    }
    if (app->current->processes[0]->count == 0) {
        return (struct fault){"has no replica", "scale", " 1", true};
    }
    /* A version before 0.16.0 has allowed that. */
    if (app->current->processes[0]->count > 1 && !app->current->processes[0]->anonymous_data) {
        return (struct fault){"has several servers on the same files", "scale", " 1", true};
    }
    if (app_is_stopped(app, app->current->processes[0])) {
        return (struct fault){"is stopped", "start", "", true};
    }
    if (has_level(database, "down")) {
        return (struct fault){"is down", "apps show", "", true};
    }
    if (has_level(database, "unknown")) {
        return (struct fault){"is on a host that does not answer", "apps show", "", false};
    }
    return (struct fault){.text = NULL};
}

/* The problem raises no alert: a database that is down has its own, and a stop is deliberate. */
void database_health_add(struct app_health *out, Fly__V1__AppStatus *status,
                         const Fly__V1__AppStatus *database)
{
    struct app_problem *problem =
        &out->problems[FLY__V1__APP_PROBLEM_KIND__APP_PROBLEM_DATABASE - 1];
    const struct fault fault = find_fault(database);
    const size_t used = strlen(problem->text);

    if (fault.text == NULL || status->app->current == NULL || status->desired == 0) {
        return;
    }
    (void)snprintf(problem->text + used, sizeof problem->text - used, "%sits database %s %s",
                   used > 0 ? "; " : "", database->app->name, fault.text);
    if (problem->count++ == 0) {
        (void)snprintf(problem->fix, sizeof problem->fix, "flyrpc %s %s%s", fault.command,
                       database->app->name, fault.argument);
        problem->pb.database = database->app->name;
        out->pointers[out->pb.n_problems++] = &problem->pb;
    }
    if (status->cause[0] == '\0') {
        status->cause = problem->text;
    }
    if (has_level(status, "healthy") || has_level(status, "warning")) {
        out->pb.level = (char *)(uintptr_t)(fault.is_certain ? "degraded" : "warning");
        if (fault.is_certain && strcmp(status->state, "running") == 0) {
            status->state = (char *)(uintptr_t) "degraded";
            status->cause = problem->text;
        }
    }
}

/* export - this node's part of each app's metrics: for Prometheus, which sums over the nodes, and
 * for the app's health. */
#include <stdlib.h>
#include <string.h>

#include "node/platform/monitoring/usage/parts.h"
#include "node/platform/monitoring/usage/usage.h"
#include "node/server/prometheus.h"
#include "proto/base/check.h"

static const struct {
    const char *name;
    enum series_field field;
    bool counter;
    double unit;
    const char *help;
} metrics[] = {
    {"flynode_app_cpu_seconds_total", SERIES_CPU_MS, true, 0.001,
     "CPU time of the app's replicas on this host."},
    {"flynode_app_memory_bytes", SERIES_MEMORY, false, SERIES_MEMORY_UNIT,
     "Memory of the app's replicas on this host, without the file cache."},
    {"flynode_app_disk_bytes", SERIES_DISK, false, SERIES_DISK_UNIT,
     "Space that the app's disks and volumes use on this host."},
    {"flynode_app_restarts_total", SERIES_RESTARTS, true, 1,
     "Restarts of the app's replicas on this host."},
    {"flynode_app_requests_total", SERIES_REQUESTS, true, 1,
     "HTTP requests for the app's names and domains through this edge."},
    {"flynode_app_errors_total", SERIES_ERRORS, true, 1,
     "Those requests that got a status of 500 or more."},
    {"flynode_app_response_seconds_total", SERIES_LATENCY_MS, true, 0.001,
     "Time until the response headers of those requests arrived."},
    {"flynode_app_connections_total", SERIES_CONNECTIONS, true, 1,
     "Connections to the app's stable and published TCP ports on this edge."},
};

static int compare_app(const void *wanted, const void *item)
{
    const char *const *key = (const char *const *)wanted;
    const struct usage_app *app = item;
    const int order = strcmp(key[0], app->key.name);

    return order != 0 ? order : strcmp(key[1], app->key.owner);
}

const struct request_log *usage_requests(const struct front *f, const char *name, const char *owner)
{
    const struct usage *u = usage_of(f);
    const char *const key[] = {name, owner};
    const struct usage_app *app =
        u != NULL && u->app_count > 0
            ? bsearch((const void *)key, u->apps, u->app_count, sizeof *app, compare_app)
            : NULL;

    return app != NULL ? &app->requests : NULL;
}

void usage_export(const struct front *f, FILE *out)
{
    const struct usage *u = usage_of(f);

    for (size_t i = 0; u != NULL && u->app_count > 0 && i < FLY_ARRAY_COUNT(metrics); i++) {
        (void)fprintf(out, "# HELP %s %s\n# TYPE %s %s\n", metrics[i].name, metrics[i].help,
                      metrics[i].name, metrics[i].counter ? "counter" : "gauge");
        for (size_t k = 0; k < u->app_count; k++) {
            const struct usage_app *app = &u->apps[k];
            const struct series_values *values = metrics[i].counter ? &app->total : &app->last;
            (void)fputs(metrics[i].name, out);
            prometheus_put_label(out, "{app", app->key.name);
            prometheus_put_label(out, ",owner", app->key.owner);
            (void)fprintf(out, "} %.15g\n", (double)values->of[metrics[i].field] * metrics[i].unit);
        }
    }
}

#include "node/platform/monitoring/app_metrics.h"

#include "node/platform/apps/records/apps.h"
#include "node/platform/apps/status/status.h"
#include "node/server/prometheus.h"
#include "proto/base/check.h"

static void put_app(FILE *out, const char *metric, const Fly__V1__AppStatus *status)
{
    (void)fputs(metric, out);
    prometheus_put_label(out, "{app", status->app->name);
    prometheus_put_label(out, ",owner", status->app->owner);
}

static void put_desired(void *user, const Fly__V1__AppStatus *status)
{
    put_app(user, "flynode_app_replicas_desired", status);
    (void)fprintf(user, "} %u\n", status->desired);
}

static void put_healthy(void *user, const Fly__V1__AppStatus *status)
{
    put_app(user, "flynode_app_replicas_healthy", status);
    (void)fprintf(user, "} %u\n", status->healthy);
}

static void put_state(void *user, const Fly__V1__AppStatus *status)
{
    put_app(user, "flynode_app_state", status);
    prometheus_put_label(user, ",state", status->state);
    prometheus_put_label(user, ",cause", status->cause);
    (void)fputs("} 1\n", user);
}

static void put_health(void *user, const Fly__V1__AppStatus *status)
{
    put_app(user, "flynode_app_health", status);
    prometheus_put_label(user, ",health", status->health->level);
    (void)fputs("} 1\n", user);
}

void app_metrics_write(const struct front *f, FILE *out)
{
    static const struct {
        const char *name;
        const char *help;
        void (*put)(void *user, const Fly__V1__AppStatus *status);
    } metrics[] = {
        {"flynode_app_replicas_desired", "Replicas that the app should have.", put_desired},
        {"flynode_app_replicas_healthy", "Healthy replicas of the app.", put_healthy},
        {"flynode_app_state", "The app's state and its cause. The value is always 1.", put_state},
        {"flynode_app_health", "The app's health. The value is always 1.", put_health},
    };

    for (size_t i = 0; apps_coordinates(f) && i < FLY_ARRAY_COUNT(metrics); i++) {
        (void)fprintf(out, "# HELP %s %s\n# TYPE %s gauge\n", metrics[i].name, metrics[i].help,
                      metrics[i].name);
        apps_status_each(f, metrics[i].put, out);
    }
}

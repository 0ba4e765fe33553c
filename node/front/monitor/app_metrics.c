#include "node/front/monitor/app_metrics.h"

#include "node/front/apps/apps.h"
#include "proto/base/check.h"
#include "proto/base/text.h"

enum { LABEL_SIZE = 256 };

static void put_label(FILE *out, const char *before, const char *value)
{
    char text[LABEL_SIZE];

    fly_text_copy(value, text, sizeof text, FLY_TEXT_ALL); /* Prometheus requires valid UTF-8 */
    (void)fprintf(out, "%s=\"", before);
    for (const char *at = text; *at != '\0'; at++) {
        if (*at == '\\' || *at == '"' || *at == '\n') {
            (void)fputc('\\', out);
        }
        (void)fputc(*at == '\n' ? 'n' : *at, out);
    }
    (void)fputc('"', out);
}

static void put_app(FILE *out, const char *metric, const Fly__V1__AppStatus *status)
{
    (void)fputs(metric, out);
    put_label(out, "{app", status->app->name);
    put_label(out, ",owner", status->app->owner);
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
    put_label(user, ",state", status->state);
    put_label(user, ",cause", status->cause);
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
    };

    for (size_t i = 0; apps_coordinates(f) && i < FLY_ARRAY_COUNT(metrics); i++) {
        (void)fprintf(out, "# HELP %s %s\n# TYPE %s gauge\n", metrics[i].name, metrics[i].help,
                      metrics[i].name);
        apps_status_each(f, metrics[i].put, out);
    }
}

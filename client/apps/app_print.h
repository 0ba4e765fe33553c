/* app_print - prints the status of an app for people, or as JSON. */
#ifndef FLY_CLIENT_APPS_APP_PRINT_H
#define FLY_CLIENT_APPS_APP_PRINT_H

#include "client/cli/command.h"
#include "client/lib/output/text.h"
#include "fly/v1/apps.pb-c.h"

/* "degraded: host beta is unreachable" */
void app_state_text(const Fly__V1__AppStatus *status, char out[static RPC_TEXT_SIZE]);
/* Lets a narrow table move the causes of the app's state and survival out of its latest row. */
void app_explain_row(struct table *table, const Fly__V1__AppStatus *status, const char *cause);
/* "1 of 2 replicas healthy", followed by the cause if there is one. */
void app_health_text(const Fly__V1__AppStatus *status, char out[static RPC_TEXT_SIZE]);
/* Sets the `url` of a shape_app object to the address that works from this machine. */
json_t *app_json_with_url(struct command *command, const Fly__V1__AppStatus *status,
                          json_t *object);

/* The name, release, state and replica count as "key  value" lines. */
void app_put_summary(const Fly__V1__AppStatus *status);
/* The same for the status of one service (app_service_status); `service` NULL: of the app. */
void app_put_service_summary(const Fly__V1__AppStatus *status, const char *service);
void app_put_replicas(const Fly__V1__AppStatus *const *apps, size_t count);
/* The summary, settings, processes, replicas and recent events. */
void app_put_details(struct command *command, const Fly__V1__AppStatus *status);
/* The same, but a terminal gets only an overview of a healthy app. */
void app_put_status(struct command *command, const Fly__V1__AppStatus *status);
/* "ada, ci" */
void app_put_collaborators(const Fly__V1__App *app);

#endif

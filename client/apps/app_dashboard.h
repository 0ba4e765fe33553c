/*
 * app_dashboard - finds the address at which git and git servers reach a dashboard.
 */
#ifndef FLY_CLIENT_APPS_APP_DASHBOARD_H
#define FLY_CLIENT_APPS_APP_DASHBOARD_H

#include "client/cli/command.h"
#include "fly/v1/admin.pb-c.h"

enum { APP_DASHBOARD_URL_SIZE = 320 };

struct app_dashboard {
    char url[APP_DASHBOARD_URL_SIZE]; /* without a slash at its end */
    bool has_domain;                  /* `url` is the dashboard's domain, not a node's address */
};

/* A live node with a dashboard: the one that answered, or else the first by name. NULL: there is
 * none, which the function has said. */
const Fly__V1__Member *app_dashboard_node(const struct command *command,
                                          const Fly__V1__MembersReply *reply);
/* Prefers a domain, which only admins can see. Returns an exit code, and has shown any failure.
 * If no node announces a dashboard, the function says so and succeeds with an empty `url`: one may
 * still listen on loopback, behind a proxy. */
int app_dashboard_find(struct command *command, struct app_dashboard *out);

#endif

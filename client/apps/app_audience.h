/*
 * app_audience - tells users who can reach an app, and changes whether the app is public.
 */
#ifndef FLY_CLIENT_APPS_APP_AUDIENCE_H
#define FLY_CLIENT_APPS_APP_AUDIENCE_H

#include "client/apps/app_calls.h"

/* Whether all edges limit automatic ports. `status` may be NULL. */
bool app_is_lan_only(const Fly__V1__AppStatus *status);
/* Prints a line for each entry of a list from shape_audience.h. */
void app_put_audiences(const json_t *list);
/* Whether the app has --private, and no entrance for everyone or for all users. */
bool app_is_private(const Fly__V1__AppStatus *status);
/* Names all entrances of an app that has returned, in one line for each audience. */
void app_say_restored_entrances(const struct command *command, const Fly__V1__AppStatus *status);
/* Names each entrance that `user` has added, in a line that begins with the app's name and `verb`.
 * The caller owns the list of those entries. */
json_t *app_say_entrances(const struct command *command, const Fly__V1__AppStatus *status,
                          const char *user, const char *verb);
/* Whether an automatic port accepts everyone at a public address, although the app is not public.
 */
bool app_is_exposed(const Fly__V1__AppStatus *status);
/* Says what the app's passwords have closed, and warns of a host port that they could not close. */
void app_say_guard(const struct command *command, const Fly__V1__AppStatus *status);
/* After a deploy: warns of such a port, or says that the automatic ports accept only the LAN.
 * Also warns of a password that the app's other addresses avoid. */
void app_say_audience(const struct command *command, const Fly__V1__AppStatus *status);

/* Changes only App.public_ports, and prints the result or the failure. Returns an exit code. */
int app_set_public(struct command *command, const char *name, Fly__V1__AppPublic wanted);

#endif

/* app_word - decides whether the argument of a command for VMs names an app. */
#ifndef FLY_CLIENT_APPS_APP_WORD_H
#define FLY_CLIENT_APPS_APP_WORD_H

#include "client/apps/app_calls.h"

/* Reads the record, possibly of a destroyed app, that the first argument names. view->app stays
 * NULL for a VM's id, for vm/NAME, and if the token may not read records. Returns an exit code. */
int app_word(struct command *command, struct app_view *view);
/* The same for an argument APP[/SERVICE], but only for an app that exists. Fails if the argument
 * has a service, and there is no such app. *service is NULL without one. */
int app_word_existing(struct command *command, struct app_view *view, const char **service);

#endif

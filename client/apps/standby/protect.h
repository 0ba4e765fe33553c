/*
 * protect - turns an app's protection on, and waits until it has taken effect.
 */
#ifndef FLY_CLIENT_APPS_STANDBY_PROTECT_H
#define FLY_CLIENT_APPS_STANDBY_PROTECT_H

#include "client/cli/command.h"
#include "fly/v1/standby_record.pb-c.h"

/* Call it after a successful deploy. Turns protection on if `wanted` is not NULL. With `waits`, it
 * then waits for the restart that gives new volumes a standby. Returns the exit code. */
int protect_after_deploy(struct command *command, const char *owner, const char *name,
                         const Fly__V1__AppProtection *wanted, bool waits);

#endif

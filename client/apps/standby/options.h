/*
 * options - the times that `flyrpc protect` and `flyrpc volume standby` take.
 */
#ifndef FLY_CLIENT_APPS_STANDBY_OPTIONS_H
#define FLY_CLIENT_APPS_STANDBY_OPTIONS_H

#include <stdint.h>

#include "client/cli/command.h"
#include "fly/v1/apps.pb-c.h"

/* An invalid value ends the command with a usage error. */
uint32_t standby_read_interval(const char *text); /* in milliseconds */
uint32_t standby_read_failover(const char *text); /* in seconds */
uint32_t standby_read_takeover(const char *text); /* in seconds */
uint32_t standby_read_max_loss(const char *text); /* in milliseconds */
/* False also if the cluster does not tell. */
bool standby_lacks_quorum(struct command *command);
/* Prints the error, and returns EXIT_TRY_AGAIN. */
int standby_fail_for_now(struct command *command, const char *message, const char *hint);
/* Refuses settings of `protect` that cannot take effect. Returns an exit code. */
int standby_check_cluster(struct command *command, const Fly__V1__AppProtection *wanted);

#endif

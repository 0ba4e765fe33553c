/*
 * key_findings - what `flyrpc doctor` reports about the cluster's keys.
 */
#ifndef FLY_CLIENT_COMMAND_AUTH_KEY_FINDINGS_H
#define FLY_CLIENT_COMMAND_AUTH_KEY_FINDINGS_H

#include "client/cli/command.h"

/* `fix` NULL: all is well. */
typedef void key_finding(void *user, const char *text, const char *fix);

void key_findings(struct command *command, key_finding *report, void *user);

#endif

/*
 * domain_findings - what `flyrpc doctor` reports about domains and their certificates.
 */
#ifndef FLY_CLIENT_DOMAINS_DOMAIN_FINDINGS_H
#define FLY_CLIENT_DOMAINS_DOMAIN_FINDINGS_H

#include "client/cli/command.h"

/* `fix` NULL: all is well. `key` is that of an alert (proto/model/check_worker.h), or NULL; after
 * a ?, that alert could not be checked. */
typedef void domain_finding(void *user, const char *text, const char *fix, const char *key);

/* Reports nothing if the user can see no domain. */
void domain_findings(struct command *command, domain_finding *report, void *user);

#endif

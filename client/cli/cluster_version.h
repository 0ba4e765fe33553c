/* cluster_version - finds out whether a cluster is too old for a setting. */
#ifndef FLY_CLIENT_CLI_CLUSTER_VERSION_H
#define FLY_CLIENT_CLI_CLUSTER_VERSION_H

#include "client/cli/command.h"

/* `version` is a text such as "0.14.0". Pure. */
bool version_is_below(const char *version, unsigned software);
/* Whether the edge or a member is known to be older than `software` (proto/model/software.h). */
bool cluster_version_below(struct command *command, unsigned software);
/* Whether the edge and all members are known to have at least this version. */
bool cluster_version_reaches(struct command *command, unsigned software);

#endif

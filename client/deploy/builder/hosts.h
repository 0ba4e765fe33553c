/* hosts - what the hosts that may run an app report about their language runtimes. */
#ifndef FLY_CLIENT_DEPLOY_BUILDER_HOSTS_H
#define FLY_CLIENT_DEPLOY_BUILDER_HOSTS_H

#include <jansson.h>

#include "client/cli/command.h"
#include "client/source/runtime/needs.h"

/* Returns {HOST: {PROGRAM: VERSION}}, which the caller frees. Hosts that have not reported are left
 * out. `waits`: gives a host that has just started some seconds to report. `arch` may be NULL. */
json_t *hosts_list_runtimes(struct command *command, const char *regions, const char *arch,
                            bool waits);
/* True: one of the hosts lacks the runtime, or a version that fits; `why` then says which.
 * `installs`: the build needs the runtime's installer. */
bool hosts_find_lack(json_t *hosts, const struct runtime *runtime, bool installs,
                     const struct version_needs *needs, char why[static APP_WORD_SIZE]);
/* The same for {"arch", "builder", "buildah"}, as in fly.v1.Host. It waits for such hosts. */
json_t *hosts_list_builders(struct command *command, const char *regions, const char *arch);

#endif

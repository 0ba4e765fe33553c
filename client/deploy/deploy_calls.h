/* deploy_calls - small calls and refusals that the commands which change an app share. */
#ifndef FLY_CLIENT_DEPLOY_CALLS_H
#define FLY_CLIENT_DEPLOY_CALLS_H

#include "client/cli/command.h"
#include "proto/auth/token_claims.h"

/* What the token says about itself; all zero if it cannot be read. Only the edge verifies it. */
struct token_claims deploy_claims(const struct command *command);
/* Shows a refusal as an edge's would be shown, and returns its exit code. */
__attribute__((format(printf, 4, 5))) int deploy_refuse(const struct command *command,
                                                        enum fly_status status,
                                                        Fly__V1__Reason reason, const char *format,
                                                        ...);
/* The VM lies in `reply`. NULL: the edge did not return it. */
const Fly__V1__Vm *deploy_status(struct command *command, const char *id, struct rpc_reply *reply);
/* The same after a rollout, when a dead host must not use up a long --timeout. */
const Fly__V1__Vm *deploy_status_briefly(struct command *command, const char *id,
                                         struct rpc_reply *reply);
/* Whether a list such as "SIN,any" includes the region. */
bool deploy_regions_allow(const char *regions, const char *region);
/* Zeroed memory that lasts until the process ends. Workloads borrow from each other freely. */
void *deploy_allocate(size_t size);
bool deploy_has_name(char *const *names, size_t count, const char *name);

/* Memory that hosts offer. Both are 0 if the regions have no host. */
struct host_memory {
    uint64_t usual_bytes; /* the limit for an image that states none */
    uint64_t largest_bytes;
};
/* Returns an exit code, and has shown any failure. */
int deploy_host_memory(struct command *command, const char *regions, struct host_memory *out);

#endif

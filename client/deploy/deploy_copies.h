/* deploy_copies - the VMs that are copies of an app: looks for them, and ends them. */
#ifndef FLY_CLIENT_DEPLOY_COPIES_H
#define FLY_CLIENT_DEPLOY_COPIES_H

#include "client/app/rollout.h"
#include "client/cli/command.h"
#include "proto/auth/token_claims.h"

enum { DEPLOY_COPIES_MAX = 4000, DEPLOY_SLICE_SIZE = 32 };

struct deploy_copies {
    const char *app;
    char subject[TOKEN_SUBJECT_SIZE];              /* whose they are; "": anybody's */
    struct rollout_copy copies[DEPLOY_COPIES_MAX]; /* in the order of their ids */
    size_t count;
    struct release latest; /* number 0: there is none */
    size_t latest_count;
    uint32_t cores; /* of its copies */
    uint64_t memory_bytes;
    uint32_t failover_s;
    char foreign[VMID_TEXT_SIZE];   /* one with the app's name that deploy did not make; "": none */
    char other[TOKEN_SUBJECT_SIZE]; /* another user with a VM of this name; "": none */
    bool other_deployed;            /* that VM is a replica of an app */
    bool several_others;            /* more than one other user has such an app */
    size_t unobserved;              /* replicas whose host is gone */
    size_t stopped;                 /* replicas that were asked to stop */
    char missing[DEPLOY_SLICE_SIZE]; /* a slice that did not answer; "": none */
};

enum rollout_state deploy_state(const Fly__V1__Vm *vm);
/* Hands each VM whose name begins so to `take`, until that is false. EXIT_DONE, or what the command
 * ends with; a failure was shown. `missing`: a slice that did not answer; "": none. */
int deploy_each_vm(struct command *command, const char *prefix,
                   bool (*take)(void *user, const Fly__V1__Vm *vm), void *user,
                   char missing[static DEPLOY_SLICE_SIZE]);
/* Of the token (TOKEN_SCOPE_…). */
uint32_t deploy_scopes(const struct command *command);
/* Shows a refusal as an edge's would be shown, and returns its exit code. */
__attribute__((format(printf, 4, 5))) int deploy_refuse(const struct command *command,
                                                        enum fly_status status,
                                                        Fly__V1__Reason reason, const char *format,
                                                        ...);
/* EXIT_DONE, or the refusal of a token without this scope. */
int deploy_need_scope(const struct command *command, uint32_t scope, const char *name,
                      const char *purpose);
/* All copies of an app; the same exit codes. `owner`: NULL for the token's subject. */
int deploy_copies_find(struct deploy_copies *found, struct command *command, const char *app,
                       const char *owner);
bool deploy_copies_has(const struct deploy_copies *copies, const char *id);
/* Where a browser finds what runs in a copy: by name if it can; "": nowhere. */
enum { DEPLOY_ADDRESS_SIZE = 256 };
void deploy_address(struct command *command, const char *id, char out[static DEPLOY_ADDRESS_SIZE]);
/* The VM lies in `reply`. NULL: the edge did not tell of it. */
const Fly__V1__Vm *deploy_status(struct command *command, const char *id, struct rpc_reply *reply);
/* Destroys a VM without waiting for its program; deploy_stop.h waits. */
int deploy_copies_end_one(struct command *command, const char *id);

#endif

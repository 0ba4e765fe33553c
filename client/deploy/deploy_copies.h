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
    char foreign[VMID_TEXT_SIZE]; /* one with the app's name that deploy did not make; "": none */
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
/* All copies of an app; the same exit codes. `mine`: those of other users are foreign. */
int deploy_copies_find(struct deploy_copies *found, struct command *command, const char *app,
                       bool mine);
/* Where a browser finds what runs in a copy: by name if it can; "": nowhere. */
enum { DEPLOY_ADDRESS_SIZE = 256 };
void deploy_address(struct command *command, const char *id, char out[static DEPLOY_ADDRESS_SIZE]);
/* Ends those that are marked, and waits until the edge sends them no requests. EXIT_DONE, or the
 * last failure's code after it was shown. */
int deploy_copies_end(struct deploy_copies *found, struct command *command);
int deploy_copies_end_one(struct command *command, const char *id);

#endif

/*
 * vm_end - how a VM has ended, from its last event.
 *
 * A slice records neither the cause of every end, nor a VM that has ended long ago. The history has
 * both, but needs the scope watch, and may be long. A search therefore gives up soon and silently.
 */
#ifndef FLY_CLIENT_CLI_VM_END_H
#define FLY_CLIENT_CLI_VM_END_H

#include "client/cli/command.h"
#include "fly/v1/edge.pb-c.h"

struct vm_end {
    struct rpc_reply page;
    const Fly__V1__Event *event; /* in `page`; NULL: none was found */
};

/* Each of these returns whether it has found the event. The caller finishes `end` in either case.
 */
bool vm_end_of_id(struct command *command, const char *id, struct vm_end *end);
/* The reservation of this name that has ended last: the user's own, or else anybody's. */
bool vm_end_of_name(struct command *command, const char *name, const char *user,
                    struct vm_end *end);
/* The user's reservation on this machine that has ended last. */
bool vm_end_on_machine(struct command *command, const char *machine, const char *user,
                       struct vm_end *end);
void vm_end_fini(struct vm_end *end);
/* Whether the history shows that no reservation of this name and user has ended since then. */
bool vm_end_is_ruled_out(struct command *command, const char *name, const char *user,
                         int64_t since_ms);

/* "expired" or "destroyed by ben: new fans"; empty if the event does not say. Returns `out`. */
const char *vm_end_words(const Fly__V1__Event *event, char out[static RPC_TEXT_SIZE]);

#endif

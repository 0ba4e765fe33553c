#include "client/deploy/deploy_calls.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/cli/arguments.h"
#include "fly/v1/edge.rpc.h"
#include "proto/auth/token_chain.h"
#include "proto/base/check.h"
#include "proto/model/placement.h"
#include "proto/model/word_list.h"

enum { MACHINES_MAX = 4000, SMALL_HOST_BYTES = 2000000000 };

struct token_claims deploy_claims(const struct command *command)
{
    struct token_claims claims = {.scopes = 0};

    (void)token_claims_peek(command->settings.token, &claims);
    return claims;
}

int deploy_refuse(const struct command *command, enum fly_status status, Fly__V1__Reason reason,
                  const char *format, ...)
{
    struct failure failure = {.status = status, .reason = reason, .connected = true};
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(failure.message, sizeof failure.message, format, arguments);
    va_end(arguments);
    return command_fail(command, &failure);
}

static const Fly__V1__Vm *get_status(struct command *command, const char *id, int64_t timeout_ms,
                                     struct rpc_reply *reply)
{
    Fly__V1__StatusRequest request = FLY__V1__STATUS_REQUEST__INIT;

    request.vm = (char *)(uintptr_t)id;
    command_limit(command);
    const enum fly_status status = session_call_again(&command->session, &rpc_edge_status,
                                                      &request.base, timeout_ms, reply, NULL);
    return status == FLY_OK ? ((const Fly__V1__StatusReply *)reply->message)->vm : NULL;
}

const Fly__V1__Vm *deploy_status(struct command *command, const char *id, struct rpc_reply *reply)
{
    return get_status(command, id, command->timeout_ms, reply);
}

const Fly__V1__Vm *deploy_status_briefly(struct command *command, const char *id,
                                         struct rpc_reply *reply)
{
    enum { BRIEF_MS = 30000 };

    return get_status(command, id, command->timeout_ms < BRIEF_MS ? command->timeout_ms : BRIEF_MS,
                      reply);
}

bool deploy_regions_allow(const char *regions, const char *region)
{
    char word[REGION_WORD_SIZE];

    for (const char *at = regions; word_list_next(&at, word);) {
        if (region_is_any(word) || strcasecmp(word, region) == 0) {
            return true;
        }
    }
    return false;
}

/* A VM's limit must fit its host. The smallest host sets the limit, so that every host can run the
 * program, but a host below SMALL_HOST_BYTES is left out if there is a larger one. */
int deploy_host_memory(struct command *command, const char *regions, struct host_memory *out)
{
    Fly__V1__ListMachinesRequest request = FLY__V1__LIST_MACHINES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct host_memory memory = {0, 0};
    int code = EXIT_DONE;

    request.limit = MACHINES_MAX;
    if (command_call(command, &rpc_edge_machines, &request.base, false, &reply, &code) == FLY_OK) {
        const Fly__V1__ListMachinesReply *list = (const Fly__V1__ListMachinesReply *)reply.message;
        for (size_t i = 0; i < list->n_machines; i++) {
            const Fly__V1__Machine *m = list->machines[i];
            const uint64_t bytes =
                m->programs && deploy_regions_allow(regions, m->region) ? m->memory_bytes : 0;
            if (memory.usual_bytes < SMALL_HOST_BYTES
                    ? bytes > memory.usual_bytes
                    : bytes >= SMALL_HOST_BYTES && bytes < memory.usual_bytes) {
                memory.usual_bytes = bytes;
            }
            memory.largest_bytes = bytes > memory.largest_bytes ? bytes : memory.largest_bytes;
        }
    }
    rpc_reply_fini(&reply);
    *out = memory;
    return code;
}

bool deploy_has_name(char *const *names, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(names[i], name) == 0) {
            return true;
        }
    }
    return false;
}

void *deploy_allocate(size_t size)
{
    struct block {
        struct block *previous;
        max_align_t data[];
    };
    static struct block *last;
    struct block *block = calloc(1, sizeof *block + size);

    FLY_CHECK(block != NULL);
    block->previous = last;
    last = block;
    return last->data;
}

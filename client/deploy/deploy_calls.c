#include "client/deploy/deploy_calls.h"

#include <stdarg.h>
#include <stdlib.h>
#include <strings.h>

#include "client/cli/arguments.h"
#include "fly/v1/edge.rpc.h"
#include "proto/auth/token_chain.h"
#include "proto/base/check.h"
#include "proto/model/placement.h"
#include "proto/model/word_list.h"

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

const Fly__V1__Vm *deploy_status(struct command *command, const char *id, struct rpc_reply *reply)
{
    Fly__V1__StatusRequest request = FLY__V1__STATUS_REQUEST__INIT;

    request.vm = (char *)(uintptr_t)id;
    const bool found = command_try(command, &rpc_edge_status, &request.base, reply, NULL) == FLY_OK;
    return found ? ((const Fly__V1__StatusReply *)reply->message)->vm : NULL;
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

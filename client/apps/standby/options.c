#include "client/apps/standby/options.h"

#include <stdio.h>

#include "fly/v1/council.rpc.h"
#include "proto/base/time.h"
#include "proto/model/failover.h"
#include "proto/model/takeover.h"

enum { DAY_MS = 86400000, MAX_LOSS_MIN_MS = 2000, MAX_LOSS_MAX_MS = 7 * DAY_MS };

uint32_t standby_read_interval(const char *text)
{
    int64_t ms = 0;

    if (!fly_duration_parse(text, &ms) || ms < 1000 || ms > DAY_MS) {
        command_usage("--interval takes a time from 1s to 24h, not '%.40s'", text);
    }
    return (uint32_t)ms;
}

uint32_t standby_read_failover(const char *text)
{
    int64_t ms = 0;

    if (!fly_duration_parse(text, &ms) || ms % 1000 != 0 || ms / 1000 < FAILOVER_MIN_S ||
        ms / 1000 > FAILOVER_MAX_S) {
        command_usage("--failover takes whole seconds from %ds to 1h, not '%.40s'", FAILOVER_MIN_S,
                      text);
    }
    return (uint32_t)(ms / 1000);
}

uint32_t standby_read_takeover(const char *text)
{
    int64_t ms = 0;

    if (!fly_duration_parse(text, &ms) || ms % 1000 != 0 || ms / 1000 < TAKEOVER_MIN_S ||
        ms / 1000 > TAKEOVER_MAX_S) {
        command_usage("--takeover takes whole seconds from %ds to %ds, not '%.40s'", TAKEOVER_MIN_S,
                      TAKEOVER_MAX_S, text);
    }
    return (uint32_t)(ms / 1000);
}

uint32_t standby_read_max_loss(const char *text)
{
    int64_t ms = 0;

    if (!fly_duration_parse(text, &ms) || ms < MAX_LOSS_MIN_MS || ms > MAX_LOSS_MAX_MS) {
        command_usage("--max-loss takes a time from 2s to 7d, not '%.40s'", text);
    }
    return (uint32_t)ms;
}

/* Nobody stands in for a node whose slice has no copies. */
bool standby_lacks_quorum(struct command *command)
{
    const Fly__V1__ReplicasRequest request = FLY__V1__REPLICAS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    const bool answered =
        command_try(command, &rpc_council_replicas, &request.base, &reply, NULL) == FLY_OK;
    const Fly__V1__ReplicasReply *told = (const Fly__V1__ReplicasReply *)reply.message;
    size_t together = 0;

    for (size_t i = 0; answered && i < told->n_slices; i++) {
        if (told->slices[i]->together) {
            together++;
        }
    }
    rpc_reply_fini(&reply);
    return answered && together < 2;
}

int standby_fail_for_now(struct command *command, const char *message, const char *hint)
{
    struct failure failure = {.connected = true, .status = FLY_UNAVAILABLE};

    (void)snprintf(failure.message, sizeof failure.message, "%s", message);
    (void)snprintf(failure.hint, sizeof failure.hint, "%s", hint);
    return command_fail_as(command, &failure, EXIT_TRY_AGAIN);
}

int standby_check_cluster(struct command *command, const Fly__V1__AppProtection *wanted)
{
    if (wanted->sync && standby_lacks_quorum(command)) {
        return standby_fail_for_now(
            command,
            "--sync needs a quorum, which forms a minute after a third peer has "
            "joined; nothing was changed",
            "see `flyrpc cluster store`, or protect the app without --sync");
    }
    return EXIT_DONE;
}

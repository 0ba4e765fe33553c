#include "client/command/reserve/detach.h"

#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include "client/cli/free_times.h"
#include "client/cli/print.h"
#include "client/command/reserve/reserved_text.h"
#include "client/lib/moment/moment_text.h"
#include "client/lib/output/expected_start.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_line.h"
#include "client/lib/output/text.h"
#include "fly/v1/line.rpc.h"
#include "proto/base/check.h"

enum { WAIT_MAX_MS = 86400000, CUT_MS = 10000, KEY_SIZE = FLY_KEY_TEXT_MAX + 1 };

void detach_check(const struct launch_input *input, const struct command *command)
{
    if (command->program != NULL) {
        command_usage("--detach takes no command, because that would run on this computer");
    }
    if (input->wait_for_room_ms < 1000 || input->wait_for_room_ms > WAIT_MAX_MS) {
        command_usage("--detach needs --wait-for-room with a time of 1s to 24h");
    }
}

static void put_waiting(const struct command *command, const struct launch_input *input,
                        const Fly__V1__DetachedWaiter *waiter)
{
    const struct launching_spec spec = launch_spec(input, command, (struct fly_bytes){0});
    const struct free_times times =
        free_times_of_waiter(command, waiter->obstacles, waiter->n_obstacles, &spec,
                             waiter->position == 1 && !waiter->at_quota);
    const Fly__V1__Detachment *detached = waiter->demand->detached;
    char until[MOMENT_TEXT_SIZE];
    char position[48] = ", and has no place in the line yet";
    char line[RPC_TEXT_SIZE + KEY_SIZE];
    char clean[sizeof line];
    char start[EXPECTED_START_SIZE];

    (void)moment_text(detached->until_ms, session_wall_ms(&command->session), MOMENT_DOWN, until);
    if (waiter->position > 0) {
        (void)snprintf(position, sizeof position, ", at position %u in the line", waiter->position);
    }
    (void)snprintf(line, sizeof line, "%.63s waits for you until %s%s. The key is %.256s",
                   detached->node, until, position, detached->key);
    text_clean(line, clean, sizeof clean);
    (void)puts(clean);
    if (expected_start_text(waiter->expected_start_ms, waiter->no_start,
                            session_wall_ms(&command->session), start)[0] != '\0') {
        command_say(command, "%s", start);
    }
    if (waiter->at_quota) {
        command_say(command, "your quota is used up, so this waits for your own VMs to end");
    }
    if (detached->until_ms + CUT_MS < waiter->arrived_at_ms + input->wait_for_room_ms) {
        command_say(command, "note: the wait ends so early because your token expires, or the "
                             "reservation's own end comes");
    }
    free_times_say(command, &times);
    command_say(command, "hint: 'flyrpc notices' tells what has happened, and 'flyrpc cancel KEY' "
                         "ends the wait");
}

static int put_waiter(struct command *command, const struct launch_input *input,
                      const Fly__V1__DetachedWaiter *waiter)
{
    if (!detached_is_complete(waiter)) {
        return command_fail_text(command, "the edge has returned no waiter");
    }
    const bool waits = waiter->state == FLY__V1__DETACHED_STATE__DETACHED_STATE_WAITING;

    if (!waits && waiter->n_vms == 0) {
        struct failure failure = {.status = FLY_RESOURCE_EXHAUSTED,
                                  .reason = FLY__V1__REASON__REASON_REGION_FULL,
                                  .connected = true};
        detached_outcome(waiter, failure.message);
        return command_fail(command, &failure);
    }
    command_did(command, "an edge has the request with the key %s", waiter->demand->detached->key);
    if (command->json) {
        command_put_json(shape_detached(waiter, shape_vm));
    } else if (waits) {
        put_waiting(command, input, waiter);
    }
    for (size_t i = 0; !command->json && i < waiter->n_vms; i++) {
        reserved_put(stdout, command, waiter->vms[i]);
    }
    return EXIT_DONE;
}

int detach_perform(struct command *command, const struct launch_input *input)
{
    struct launching_spec spec = launch_spec(input, command, (struct fly_bytes){0});
    struct launching_spec more[FLY_PARTS_MAX - 1];
    Fly__V1__DetachRequest request = FLY__V1__DETACH_REQUEST__INIT;
    struct launching_demand demand;
    struct rpc_reply reply = {0};
    char key[KEY_SIZE];
    int code = EXIT_DONE;

    for (; spec.more_count < input->more_count; spec.more_count++) {
        more[spec.more_count] =
            launch_spec(&input->more[spec.more_count], command, (struct fly_bytes){0});
    }
    spec.more = more;
    launching_fill_demand(&spec, &demand);
    if (demand.launch.ttl_s == 0 && demand.launch.ends_at_ms == 0) {
        command_usage("--detach needs --ttl or --until, because you may be away at your turn");
    }
    if (demand.launch.starts_at_ms != 0) {
        command_usage("a booking does not wait in the line: omit --detach");
    }
    if (input->key_given) {
        (void)fly_copy_string(key, sizeof key, input->key.text);
    } else {
        uint8_t random[FLY_KEY_RANDOM_SIZE];
        FLY_CHECK(getrandom(random, sizeof random, 0) == (ssize_t)sizeof random);
        keytext_of_waiter(random, key);
    }
    demand.launch.key = (ProtobufCBinaryData){strlen(key), (uint8_t *)key};
    request.demand = &demand.pb;
    request.wait_s = (uint32_t)(input->wait_for_room_ms / 1000);
    if (!command_connect(command, &code)) {
        return code;
    }
    struct failure failure = {0};

    if (command_try(command, &rpc_line_detach, &request.base, &reply, &failure) == FLY_OK) {
        code = put_waiter(command, input, (const Fly__V1__DetachedWaiter *)reply.message);
    } else if (failure.sent &&
               (failure.status == FLY_UNAVAILABLE || failure.status == FLY_DEADLINE_EXCEEDED ||
                failure.status == FLY_CANCELLED)) {
        code = command_fail_as(command, &failure, EXIT_TRY_AGAIN);
        command_say(command, "an edge may be waiting: repeat this with, or cancel, the key %s",
                    key);
    } else {
        code = command_fail(command, &failure);
    }
    failure_fini(&failure);
    rpc_reply_fini(&reply);
    return code;
}

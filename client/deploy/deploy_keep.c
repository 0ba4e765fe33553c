#include "client/deploy/deploy_keep.h"

#include <sys/random.h>

#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/model/vmid.h"

/* The slice of its copies; 0: of several, or of none. */
static uint32_t only_slice(const struct deploy_copies *copies, const struct release *release)
{
    uint32_t found = 0;

    for (size_t i = 0; i < copies->count; i++) {
        const struct rollout_copy *copy = &copies->copies[i];
        uint64_t id = 0;
        if (release_compare(&copy->release, release) == 0 && vmid_parse(copy->id, &id)) {
            if (found != 0 && found != vmid_tag(id)) {
                return 0;
            }
            found = vmid_tag(id);
        }
    }
    return found;
}

void deploy_keep(struct deploy_rollout *r, const struct release *release, struct fly_bytes workload)
{
    struct launch_input *input = r->input;
    struct command *command = r->command;
    const struct deploy_release *known = deploy_releases_at(&r->releases, release->number);
    const uint32_t home = only_slice(&r->copies, release);
    Fly__V1__LaunchRequest launch = FLY__V1__LAUNCH_REQUEST__INIT;
    Fly__V1__RunRequest request = FLY__V1__RUN_REQUEST__INIT;
    uint8_t random[FLY_KEY_SIZE];
    struct fly_key key;
    bool again = true;

    if (home == 0 || (known != NULL && known->hosts >= 2)) {
        return;
    }
    FLY_CHECK(getrandom(random, sizeof random, 0) == (ssize_t)sizeof random);
    key_mint(&key, home, (uint32_t)(session_wall_ms(&command->session) / 1000), random);
    launch.key = (ProtobufCBinaryData){sizeof key.bytes, key.bytes};
    launch.region = input->region;
    launch.name = (char *)(uintptr_t)input->name;
    launch.arch = (char *)(uintptr_t)(input->program.arch != NULL ? input->program.arch : "");
    launch.cores = input->cores;
    launch.memory_bytes = input->memory_bytes;
    request.launch = &launch;
    request.workload = (ProtobufCBinaryData){workload.size, (uint8_t *)(uintptr_t)workload.data};
    for (bool sent = false; again; sent = true) {
        struct rpc_reply reply = {0};
        struct failure failure = {0};
        const enum fly_status status =
            session_call_again(&command->session, &rpc_edge_keep_release, &request.base,
                               command->timeout_ms, &reply, &failure);
        again = !sent && failure.reason == FLY__V1__REASON__REASON_FOLDER_MISSING &&
                failure.refusal != NULL;
        if (again) {
            const uint32_t slice = failure.refusal->slice;
            failure_fini(&failure);
            again = program_send(&input->program, command, slice, &failure) == FLY_OK;
        }
        if (!again && status != FLY_OK && failure.status != FLY_NOT_FOUND) {
            command_say(command, "only one host has release %u: %s", release->number,
                        failure.message);
        }
        rpc_reply_fini(&reply);
        failure_fini(&failure);
    }
}

/*
 * front_env - the variables of a Run: the edge that a user asks takes them out of the workload, and
 * gives them only to the host, in a box that its agent opens (proto/model/env.h).
 *
 * That is done anew for each owner that is asked: between its calls a launch keeps nothing.
 */
#include <sodium.h>
#include <string.h>

#include "node/cluster/peers/refusal_cause.h"
#include "node/placement/front_key.h"
#include "node/placement/launch.h"
#include "node/server/handler.h"
#include "proto/base/check.h"
#include "proto/model/container/env_names.h"
#include "proto/model/env.h"

/* The loop's thread only. */
static uint8_t memory[ENV_ARENA_SIZE] __attribute__((aligned(16)));
static uint8_t box[ENV_SEALED_MAX];

enum fly_status front_env_split(const struct front *f, struct fly_bytes packed,
                                struct env_launch launch, struct fly_bytes *workload,
                                struct fly_bytes *env, struct fly_error *error)
{
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);

    launch.cluster_key = f->config.keys->env_key;
    return env_take_out(packed, &launch, &arena, workload, env, error);
}

static enum fly_status take_out(const struct front *f, const struct rpc_call *call,
                                struct fly_bytes *workload, struct fly_bytes *env,
                                struct fly_error *error)
{
    const Fly__V1__RunRequest *q = (const Fly__V1__RunRequest *)rpc_call_request(call);
    struct env_launch launch = {.subject = front_user(call)->subject};
    struct fly_key key; /* in its binary form, so that a retry may use another protocol */

    if (q->launch != NULL && front_key_parse(q->launch->key, &key)) {
        launch.key = (struct fly_bytes){key.bytes, sizeof key.bytes};
    }
    return front_env_split(f, (struct fly_bytes){q->workload.data, q->workload.len}, launch,
                           workload, env, error);
}

bool front_env_take_out(const struct front *f, struct rpc_call *call, struct fly_bytes *workload)
{
    struct fly_bytes env;
    struct fly_error error;

    if (take_out(f, call, workload, &env, &error) == FLY_OK) {
        return true;
    }
    refuse_spec(call, &error, error.status == FLY_UNIMPLEMENTED);
    return false;
}

/* Of the host of a slice; NULL: it has none, or has not told it yet. */
static const uint8_t *key_of(const struct front *f, uint32_t slice)
{
    static const uint8_t none[ENV_KEY_SIZE];
    const struct gossip_member *owner = directory_host(f->config.directory, slice);
    const bool here = slice == f->config.tag && f->config.hooks->env_key != NULL;
    const uint8_t *key = here            ? f->config.hooks->env_key(f->config.agent_user)
                         : owner != NULL ? owner->meta.env_key
                                         : none;

    return memcmp(key, none, sizeof none) != 0 ? key : NULL;
}

struct fly_bytes front_env_seal(const struct front *f, uint32_t slice, struct fly_bytes env)
{
    const uint8_t *key = key_of(f, slice);

    return env.size > 0 && key != NULL && crypto_box_seal(box, env.data, env.size, key) == 0
               ? (struct fly_bytes){box, env.size + ENV_SEAL_SIZE}
               : (struct fly_bytes){.size = 0};
}

void front_env_describe(const struct front *f, const struct rpc_call *call, uint32_t slice,
                        struct owner_call *c)
{
    struct fly_bytes env;
    struct fly_error error;

    FLY_CHECK(take_out(f, call, &c->description, &env, &error) == FLY_OK); /* as it was before */
    c->env = front_env_seal(f, slice, env);
}

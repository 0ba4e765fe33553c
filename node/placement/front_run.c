/*
 * front_run - checks the request of a launch with a program, for the edge and for the slice's
 * owner. node/platform/programs/front_place.c then chooses the host.
 */
#include "node/cluster/peers/refusal_cause.h"
#include "node/placement/front_line.h"
#include "node/placement/launch.h"
#include "node/server/handler.h"
#include "proto/model/app/app_volumes.h"
#include "proto/model/failover.h"
#include "proto/model/health_settings.h"
#include "proto/model/workload.h"

bool front_workload(struct rpc_call *call, struct fly_bytes packed, struct fly_workload *digest,
                    struct front_needs *needs)
{
    static _Alignas(16) uint8_t memory[WORKLOAD_ARENA_SIZE]; /* the loop's thread only */
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    const Fly__V1__Workload *workload = NULL;
    struct fly_error error;

    if (workload_check(packed, &arena, &workload, digest, &error) == FLY_OK &&
        app_volumes_check(workload, &error) == FLY_OK) {
        needs->scopes = TOKEN_SCOPE_RUN | (workload_is_demo(workload) ? TOKEN_SCOPE_LAUNCH : 0);
        needs->workload = workload;
        needs->image = workload->image != NULL;
        needs->program =
            workload->n_command > 0 && workload->image == NULL ? workload->command[0] : NULL;
        return true;
    }
    refuse_spec(call, &error, error.status == FLY_UNIMPLEMENTED);
    return false;
}

/* False: refused here. */
static bool failover_fits(struct rpc_call *call, const struct launch_spec *spec,
                          const Fly__V1__Workload *workload)
{
    if (failover_seconds(spec->labels) != 0 && workload->n_volumes > 0) {
        rpc_call_turn_away(
            call, FLY_INVALID_ARGUMENT,
            "an app with a volume has no failover, because a volume stays on its host",
            (struct fly_bytes){.size = 0});
        return false;
    }
    return true;
}

/* False: refused here. */
static bool is_relayed(struct rpc_call *call, const Fly__V1__Workload *workload)
{
    if (workload->subnet != 0) {
        front_turn_away(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                        "deploy the program as an app", "a launched VM cannot have a subnet");
    }
    return workload->subnet == 0;
}

/* A stored release must still run its commands, whatever it has. False: refused here. */
static bool has_no_credential(struct rpc_call *call, const Fly__V1__Workload *w)
{
    for (size_t i = 0; w->release == NULL && w->check != NULL && i < w->check->n_headers; i++) {
        if (health_settings_is_credential(w->check->headers[i])) {
            front_turn_away(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                            "check a path that needs no login, or use a command",
                            "a credential in a health check's header would be stored unencrypted");
            return false;
        }
    }
    return true;
}

bool front_run_read(struct front *f, struct rpc_call *call, struct launch_spec *spec,
                    struct front_needs *needs, struct owner_now now)
{
    const Fly__V1__RunRequest *q = (const Fly__V1__RunRequest *)rpc_call_request(call);
    static const Fly__V1__LaunchRequest nothing = FLY__V1__LAUNCH_REQUEST__INIT;
    struct fly_bytes workload;

    if (q->n_more_parts > 0) {
        front_turn_away(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                        "call LaunchMany without a workload",
                        "a request with several parts runs no program");
        return false;
    }
    const struct front_request in = front_request_of(call, now);

    return (q->launch == NULL || front_line_check_urgent(f, &in, q->launch)) &&
           front_env_take_out(f, call, &workload) &&
           front_workload(call, workload, &spec->workload, needs) &&
           is_relayed(call, needs->workload) && has_no_credential(call, needs->workload) &&
           front_scope(f, call, front_user(call), needs->scopes, now) &&
           /* only those who can build a Dockerfile get a builder's sandbox */
           (!needs->workload->builder ||
            front_scope(f, call, front_user(call), TOKEN_SCOPE_EXEC, now)) &&
           front_launch_read(f, call, q->launch != NULL ? q->launch : &nothing, spec) &&
           failover_fits(call, spec, needs->workload);
}

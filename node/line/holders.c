#include "node/line/holders.h"

#include <stdlib.h>

#include "node/admin/front_settings.h"
#include "node/admin/front_teams.h"
#include "node/line/acting.h"
#include "node/placement/obstacle.h"
#include "node/server/machine_vms.h"
#include "node/slice/host.h"
#include "proto/base/check.h"
#include "proto/model/devices.h"

enum { HOLDERS_MAX = LINE_MACHINES_SHOWN * MACHINE_VMS_MAX };

_Static_assert((int)LINE_MACHINES_SHOWN <= (int)MACHINE_VMS_MACHINES, "one search covers them");

static size_t count_shown(const Fly__V1__WaitReply *reply)
{
    return reply->n_machines < LINE_MACHINES_SHOWN ? reply->n_machines : LINE_MACHINES_SHOWN;
}

/* The line has checked the request already. */
static struct placing_spec spec_of(const struct front *f, const struct rpc_call *call,
                                   const Fly__V1__LaunchRequest *request,
                                   char teams[static FLY_TEAMS_SIZE])
{
    const int64_t now_ms = front_wall_ms(f, host_now());
    const struct vm_terms times = {.lease_s = request->lease_s,
                                   .until_s = (uint32_t)(request->ends_at_ms / 1000)};
    const uint32_t ttl_s =
        request->ttl_s != 0 ? request->ttl_s : front_quota_ttl_s(f, front_user(call)->subject);
    struct placing_spec spec = {.cores = request->cores,
                                .memory_bytes = request->memory_bytes,
                                .reservation = RESERVATION_OF(request),
                                .whole = request->whole_machine,
                                .teams = teams,
                                .now_ms = now_ms,
                                .until_ms = stay_end_ms(&times, ttl_s, now_ms),
                                .keeps_end = request->ends_at_ms != 0};
    struct fly_error error;

    front_teams_of_launch(f, front_user(call), request, teams);
    (void)devices_parse(request->devices, &spec.devices, &error);
    return spec;
}

/* The reply does not say for which part a machine is wanted, so several parts get no obstacles. */
static void add_obstacles(const struct front *f, const struct rpc_call *call,
                          const struct machine_vms *machines, struct obstacle *obstacles,
                          Fly__V1__WaitReply *reply)
{
    const Fly__V1__Demand *demand = ((const Fly__V1__WaitRequest *)rpc_call_request(call))->demand;
    char teams[FLY_TEAMS_SIZE] = "";
    const struct placing_spec spec = spec_of(f, call, demand->launch, teams);
    struct booking_bars none = {0};

    for (size_t m = 0; demand->n_more_parts == 0 && !demand->program && m < count_shown(reply);
         m++) {
        Fly__V1__Obstacle *o = &obstacles[m].pb;
        if (!obstacle_fill(&obstacles[m], f, &spec, reply->machines[m], &machines[m], &none, m)) {
            continue;
        }
        o->bookable_until_ms = 0; /* a booking may not pass this very waiter */
        /* Behind others, only the line's plan says when a machine is free. */
        if (o->free_from_ms != 0 && (reply->position > 1 || reply->at_quota)) {
            o->free_from_ms = o->free_from_until_ms = 0;
            o->no_time = FLY__V1__NO_TIME__NO_TIME_UNKNOWN;
        }
        reply->obstacles[reply->n_obstacles++] = o;
    }
}

static void on_listed(struct front *f, struct rpc_call *call, const struct machine_vms *machines,
                      void *user)
{
    struct vm_message *messages = calloc(HOLDERS_MAX, sizeof *messages);
    struct obstacle *obstacles = calloc(LINE_MACHINES_SHOWN, sizeof *obstacles);
    Fly__V1__Vm *pointers[HOLDERS_MAX];
    Fly__V1__Obstacle *obstacle_pointers[LINE_MACHINES_SHOWN];
    Fly__V1__WaitReply reply = *(Fly__V1__WaitReply *)user;

    FLY_CHECK(messages != NULL && obstacles != NULL);
    reply.obstacles = obstacle_pointers;
    reply.n_obstacles = 0;
    reply.holders = pointers;
    reply.n_holders = 0;
    reply.holders_incomplete = false;
    for (size_t m = 0; call != NULL && m < count_shown(&reply); m++) {
        reply.holders_incomplete = reply.holders_incomplete || machines[m].incomplete;
        for (size_t i = 0; i < machines[m].count; i++, reply.n_holders++) {
            front_vm_fill(f, &messages[reply.n_holders], &machines[m].vms[i]);
            pointers[reply.n_holders] = &messages[reply.n_holders].pb;
        }
    }
    if (call != NULL) {
        add_obstacles(f, call, machines, obstacles, &reply);
        rpc_call_reply(call, &reply.base);
    }
    free(obstacles);
    free(messages);
    fly__v1__wait_reply__free_unpacked(user, NULL);
}

void holders_reply(struct front *f, struct rpc_call *call, Fly__V1__WaitReply *reply)
{
    machine_vms_fetch(f, call, (const char *const *)reply->machines, count_shown(reply), on_listed,
                      reply);
}

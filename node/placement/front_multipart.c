#include "node/placement/front_multipart.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/placement/front_line.h"
#include "node/placement/front_named.h"
#include "node/placement/launch.h"
#include "proto/base/check.h"
#include "proto/base/fnv.h"

static bool refuse(struct rpc_call *call, const char *message)
{
    front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL,
                 "%s", message);
    return false;
}

static uint32_t count_or_one(uint32_t count)
{
    return count > 0 ? count : 1;
}

static bool repeats_request(const Fly__V1__LaunchRequest *q)
{
    return q->key.len > 0 || q->ttl_s != 0 || q->lease_s != 0 || q->holder != 0 ||
           q->owner[0] != '\0' || q->only_existing || q->ticket[0] != '\0' || q->newcomer ||
           q->urgent || q->nested || q->starts_at_ms != 0 || q->ends_at_ms != 0;
}

bool front_multipart_check(struct rpc_call *call, const Fly__V1__Demand *demand)
{
    uint64_t total = count_or_one(demand->count);

    if (demand->n_more_parts == 0) {
        return true;
    }
    if (demand->program || demand->partial) {
        return refuse(call, "a request with several parts gets all of them or none, and runs no "
                            "program");
    }
    for (size_t i = 0; i < demand->n_more_parts; i++) {
        const Fly__V1__LaunchPart *part = demand->more_parts[i];
        if (part->launch == NULL) {
            return refuse(call, "the field `launch` of a part is missing");
        }
        if (repeats_request(part->launch)) {
            return refuse(call, "only the first part has the key, the times, the holder, the owner "
                                "and the place in the line");
        }
        if (demand->launch != NULL && demand->launch->starts_at_ms != 0 &&
            !part->launch->whole_machine) {
            return refuse(call, "only whole machines can be booked");
        }
        total += count_or_one(part->count);
    }
    if (demand->n_more_parts >= FLY_PARTS_MAX || total > FLY_PARTS_VMS_MAX) {
        front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL,
                     "a request can have at most %d parts, and then at most %d VMs", FLY_PARTS_MAX,
                     FLY_PARTS_VMS_MAX);
        return false;
    }
    return true;
}

static uint64_t hash_parts(const struct request_parts *parts)
{
    uint64_t hash = 0;

    for (uint32_t i = 0; i < parts->count; i++) {
        struct fly_digest digest;
        launch_digest(&parts->parts[i].spec, &digest);
        hash = (hash + parts->parts[i].count) * FLY_FNV64_PRIME ^ fly_load_u64(digest.bytes);
    }
    return hash | 1;
}

bool front_multipart_read(struct front *f, struct rpc_call *call, const Fly__V1__Demand *demand,
                          struct launch_spec *spec)
{
    if (demand->n_more_parts == 0) {
        return true;
    }
    const uint32_t count = 1 + (uint32_t)demand->n_more_parts;
    struct request_parts *parts = calloc(1, sizeof *parts + count * sizeof parts->parts[0]);

    FLY_CHECK(parts != NULL);
    spec->terms.reserved = true;
    spec->together = count_or_one(demand->count);
    parts->count = count;
    parts->parts[0] = (struct request_part){.spec = *spec, .count = spec->together};
    for (uint32_t i = 1; i < count; i++) {
        Fly__V1__LaunchRequest q = *demand->more_parts[i - 1]->launch;
        q.key = demand->launch->key;
        q.reserved = true;
        if (!front_launch_read(f, call, &q, &parts->parts[i].spec)) {
            free(parts);
            return false;
        }
        parts->parts[i].count = count_or_one(demand->more_parts[i - 1]->count);
        spec->together += parts->parts[i].count;
    }
    spec->parts = parts;
    spec->parts_hash = hash_parts(parts);
    return true;
}

void front_multipart_follow(const Fly__V1__NodeWaitReply *answer, struct request_parts *parts)
{
    uint32_t vm = 0;

    parts->lacking_part = answer->lacking_part <= parts->count ? answer->lacking_part : 1;
    parts->never_fits = answer->never_fits;
    parts->never_matches = answer->never_matches;
    for (uint32_t i = 0; i < parts->count && i < answer->n_plans; i++) {
        const Fly__V1__PartPlan *plan = answer->plans[i];
        struct request_part *part = &parts->parts[i];
        for (size_t k = 0; k < plan->n_machines && part->spare_count < REGION_LIST_MAX - 1; k++) {
            (void)fly_copy_string(k < part->count ? parts->machines[vm + k]
                                                  : part->spares[part->spare_count++],
                                  FLY_NAME_SIZE, plan->machines[k]);
        }
        vm += part->count;
    }
}

static void describe(const struct launch_spec *part, struct launch_spec *spec)
{
    memcpy(spec->asked, part->asked, sizeof spec->asked);
    memcpy(spec->regions, part->regions, sizeof spec->regions);
    memcpy(spec->name, part->name, sizeof spec->name);
    memcpy(spec->labels, part->labels, sizeof spec->labels);
    memcpy(spec->not_with, part->not_with, sizeof spec->not_with);
    memcpy(spec->where, part->where, sizeof spec->where);
    memcpy(spec->teams, part->teams, sizeof spec->teams);
    spec->region_count = part->region_count;
    spec->any = part->any;
    spec->offline = part->offline;
    spec->cores = part->cores;
    spec->memory_bytes = part->memory_bytes;
    spec->reservation = part->reservation;
    spec->packing = part->packing;
    spec->terms.whole = part->terms.whole;
    spec->terms.devices = part->terms.devices;
}

void front_multipart_select(const struct front *f, uint32_t vm, struct launch_spec *spec)
{
    const struct request_part *part = spec->parts->parts;
    const char *names[REGION_LIST_MAX] = {spec->parts->machines[vm]};

    for (uint32_t rest = vm; rest >= part->count; part++) {
        rest -= part->count;
    }
    describe(&part->spec, spec);
    for (uint32_t i = 0; i < part->spare_count; i++) {
        names[1 + i] = part->spares[i];
    }
    if (names[0][0] != '\0' && !front_named_confine(f, names, 1 + part->spare_count, spec)) {
        /* This edge does not know those machines yet, and any other may be a waiter's. */
        spec->regions[0] = (struct launch_region){.candidate_count = 0};
        memcpy(spec->regions[0].code, part->spec.regions[0].code, FLY_REGION_SIZE);
        memcpy(spec->regions[0].machine, names[0], FLY_NAME_SIZE);
        spec->region_count = 1;
    }
}

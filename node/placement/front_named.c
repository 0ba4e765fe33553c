/*
 * front_named - launches that name their candidate machines.
 *
 * Each candidate becomes one entry of the launch's region list, so the launch state machine tries
 * the candidates in turn under its usual rules: one key creates one VM. The candidates are not part
 * of the key's digest, because a client that retries may have looked up fresh candidates.
 */
#include "node/placement/front_named.h"

#include <stdio.h>
#include <string.h>

#include "node/admin/row_status.h"
#include "node/ledger/ledger_sync.h"
#include "node/placement/front_judge.h"
#include "node/placement/launch.h"
#include "node/server/absence.h"
#include "proto/base/check.h"

static bool refuse(struct rpc_call *call, const char *message)
{
    front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                 "`flyrpc candidates` lists machines with capacity", "%s", message);
    return false;
}

static bool check_request(struct rpc_call *call, const Fly__V1__LaunchRequest *q)
{
    if (q->n_candidates > REGION_LIST_MAX) {
        return refuse(call, "a launch can name at most 8 candidates");
    }
    if (q->packing != FLY__V1__PACKING__PACKING_NONE) {
        return refuse(call, "candidates are tried in order: omit the placement strategy");
    }
    for (size_t i = 0; i < q->n_candidates; i++) {
        if (q->candidates[i][0] == '\0' || strlen(q->candidates[i]) >= FLY_NAME_SIZE) {
            return refuse(call, "a candidate must be a machine name of 1 to 63 characters");
        }
    }
    return true;
}

/* False: refused here. */
static bool check_region(struct rpc_call *call, const struct launch_spec *spec,
                         const struct catalog_machine *machine)
{
    char message[REFUSAL_TEXT_SIZE];
    bool listed = spec->any;

    for (uint32_t i = 0; i < spec->region_count; i++) {
        listed = listed || strcmp(spec->regions[i].code, machine->region) == 0;
    }
    (void)snprintf(message, sizeof message, "candidate %s is in region %s, not in %.128s",
                   machine->name, machine->region, spec->asked);
    return front_may_be_in(call, front_user(call), machine->region) &&
           (listed || refuse(call, message));
}

/* Only a cordon keeps launches off a machine that another slice may have too. False: refused here.
 */
static bool check_settled(const struct front *f, struct rpc_call *call,
                          const struct launch_spec *spec, uint32_t slice,
                          const struct catalog_machine *machine)
{
    if (is_maintenance(&spec->terms) &&
        (ledger_flags(front_ledger(f), slice, machine->name) & LEDGER_BID) != 0) {
        front_refuse(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_BUSY, true,
                     "try again in a moment", "a peer is still adding %s", machine->name);
        return false;
    }
    return true;
}

static struct launch_region entry_of(uint32_t slice, const struct catalog_machine *machine)
{
    struct launch_region entry = {.candidates = {slice}, .candidate_count = 1};

    memcpy(entry.code, machine->region, sizeof entry.code);
    memcpy(entry.machine, machine->name, sizeof entry.machine);
    return entry;
}

static void replace_regions(const struct launch_region named[static REGION_LIST_MAX],
                            uint32_t count, struct launch_spec *spec)
{
    memcpy(spec->regions, named, sizeof spec->regions);
    spec->region_count = count;
    spec->any = false;
    spec->packing = PACKING_NONE;
}

bool front_named_confine(const struct front *f, const char *const *names, size_t name_count,
                         struct launch_spec *spec)
{
    struct launch_region named[REGION_LIST_MAX] = {0};
    uint32_t count = 0;

    for (size_t i = 0; i < name_count && count < REGION_LIST_MAX; i++) {
        struct catalog_machine machine;
        const uint32_t slice = catalog_machine_lookup(f->config.catalog, names[i], &machine);
        if (slice != 0) {
            named[count++] = entry_of(slice, &machine);
        }
    }
    if (count > 0) {
        replace_regions(named, count, spec);
    }
    return count > 0;
}

/* Replaces the spec's regions. False: refused here. */
static bool take_candidates(const struct front *f, struct rpc_call *call,
                            const Fly__V1__LaunchRequest *q, struct launch_spec *spec)
{
    struct launch_region named[REGION_LIST_MAX] = {0};
    uint32_t count = 0;

    for (size_t i = 0; i < q->n_candidates; i++) {
        struct catalog_machine machine;
        const uint32_t slice = catalog_machine_lookup(
            f->config.catalog, row_status_machine_name(f, q->candidates[i]), &machine);
        if (slice == 0) { /* The launch only asks whether the key already has a VM. */
            named[0] = (struct launch_region){.candidate_count = 0};
            memcpy(named[0].code, spec->regions[0].code, sizeof named[0].code);
            (void)fly_copy_string(named[0].machine, sizeof named[0].machine, q->candidates[i]);
            count = 1;
            break;
        }
        if (!check_region(call, spec, &machine) || !check_settled(f, call, spec, slice, &machine)) {
            return false;
        }
        named[count++] = entry_of(slice, &machine);
    }
    replace_regions(named, count, spec);
    return true;
}

/* If no region is left, the launch only asks whether its key already has a VM. */
static void drop_offline(const struct front *f, struct launch_spec *spec)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < spec->region_count; i++) {
        const struct launch_region r = spec->regions[i];
        const bool is_unknown = launch_named(spec) && r.candidate_count == 0;
        if (is_unknown || !catalog_region_offline(catalog_region_find(f->config.catalog, r.code))) {
            spec->regions[kept++] = r;
        }
    }
    spec->offline = kept == 0;
    spec->region_count = kept > 0 ? kept : 1;
}

bool front_launch_places(struct front *f, struct rpc_call *call, const Fly__V1__LaunchRequest *q,
                         struct launch_spec *spec)
{
    const char *regions = q->region[0] != '\0' ? q->region : "any";
    const bool valid = q->n_candidates == 0 ? front_launch_regions(f, call, regions, spec)
                                            : check_request(call, q) &&
                                                  front_launch_regions(f, call, regions, spec) &&
                                                  take_candidates(f, call, q, spec);

    if (valid && !workload_given(&spec->workload) && !is_maintenance(&spec->terms)) {
        drop_offline(f, spec);
    }
    return valid;
}

/* --- refusals --- */

/* A refusal has the status of its most promising candidate, which is the lowest value. */
enum prospect {
    PROSPECT_UNREACHABLE,
    PROSPECT_FULL,
    PROSPECT_CORDONED,
    PROSPECT_NEVER,
    PROSPECT_NO_MATCH
};

struct obstacle {
    enum prospect prospect;
    const char *text; /* follows the machine's name */
};

static struct obstacle host_obstacle(const struct launch_full *full)
{
    switch (full->lack) {
    case HOST_LACKS_ARCH:
        return (struct obstacle){PROSPECT_NEVER, "has another architecture"};
    case HOST_LACKS_PROGRAM:
        return (struct obstacle){PROSPECT_NEVER, "lacks the program"};
    case HOST_LACKS_ACCESS:
        return (struct obstacle){PROSPECT_NEVER, "does not allow the host access"};
    case HOST_LACKS_VOLUME:
        return (struct obstacle){PROSPECT_NEVER, "has the volume in use"};
    case HOST_LACKS_MEMORY:
    case HOST_LACKS_NOTHING:
        break;
    }
    return (struct obstacle){PROSPECT_FULL, full->disk_short      ? "has too little free disk"
                                            : full->apart         ? "is excluded by --not-with"
                                            : full->devices_taken ? "has too few free devices"
                                                                  : "is full"};
}

/* The slice of its volumes is no property of a machine, so the rule has no bit for it. */
#define LACKS_VOLUME PLACING_BIT(PLACING_LACKS)

/* The first reason that applies is told. */
static const struct {
    uint32_t lacks;
    struct obstacle obstacle;
} reasons[] = {
    {PLACING_BIT(PLACING_NO_MATCH), {PROSPECT_NO_MATCH, "does not match the conditions"}},
    {PLACING_BIT(PLACING_CORES) | PLACING_BIT(PLACING_MEMORY), {PROSPECT_NEVER, "is too small"}},
    {PLACING_BIT(PLACING_DEVICES), {PROSPECT_NO_MATCH, "lacks the devices"}},
    {PLACING_BIT(PLACING_HOST), {PROSPECT_NO_MATCH, "is a host, which is never reserved whole"}},
    {LACKS_VOLUME, {PROSPECT_NEVER, "does not have the volume"}},
    {PLACING_BIT(PLACING_TEAM), {PROSPECT_NO_MATCH, "serves only other teams"}},
    {PLACING_BIT(PLACING_UNREACHABLE), {PROSPECT_UNREACHABLE, "is unreachable"}},
    {PLACING_BIT(PLACING_NO_PROGRAMS), {PROSPECT_NEVER, "runs no programs"}},
    {PLACING_BIT(PLACING_CORDONED), {PROSPECT_CORDONED, "is cordoned"}},
    {PLACING_BIT(PLACING_BOOKED), {PROSPECT_FULL, "is booked before this VM would end"}},
};

static struct obstacle explain_candidate(const struct front *f, const struct launch *l,
                                         uint32_t index)
{
    const struct placing_spec spec = front_judge_spec(f, &l->spec);
    const struct launch_region *entry = &l->spec.regions[index];
    const uint32_t slice = entry->candidates[0];
    struct catalog_machine machine;

    if (catalog_machine_lookup(f->config.catalog, entry->machine, &machine) == 0) {
        return (struct obstacle){PROSPECT_NEVER, "was removed"};
    }
    /* A peer that has taken the slice over answers, but may have no right to use this machine. */
    machine.withheld = machine.withheld || l->result.full[index].silent != 0;
    const uint32_t lacks = front_judge_lacks(f, slice, &machine, &spec) |
                           (l->spec.only != 0 && l->spec.only != slice ? LACKS_VOLUME : 0);

    for (size_t i = 0; i < FLY_ARRAY_COUNT(reasons); i++) {
        if ((lacks & reasons[i].lacks) != 0) {
            return reasons[i].obstacle;
        }
    }
    if (spec.whole) {
        return (struct obstacle){PROSPECT_FULL,
                                 spec.starts_ms != 0 ? "is not free at that time" : "is in use"};
    }
    return host_obstacle(&l->result.full[index]);
}

static void explain_unknown(const struct front *f, const char *machine, struct refusal *r)
{
    const uint32_t unheard = absence_unheard(f);

    if (row_status_explain_waiting(f, (struct row_query){.machine = machine}, r)) {
        return;
    }
    if (unheard != 0) {
        absence_refusal(f, unheard, r, "cannot look up machine '%s'", machine);
    } else {
        refusal_set(r, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND, false,
                    "`flyrpc machines` lists the machines", "unknown machine '%s'", machine);
    }
}

void front_named_explain(const struct front *f, const struct launch *l, struct refusal *r)
{
    static const struct {
        enum fly_status status;
        Fly__V1__Reason reason;
    } codes[] = {
        [PROSPECT_FULL] = {FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_REGION_FULL},
        [PROSPECT_CORDONED] = {FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_CORDONED},
        [PROSPECT_NEVER] = {FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_TOO_LARGE},
        [PROSPECT_NO_MATCH] = {FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NO_MATCH},
    };
    enum prospect best = PROSPECT_NO_MATCH;
    uint32_t absent = 0;
    char list[REFUSAL_TEXT_SIZE] = "";

    if (l->spec.regions[0].candidate_count == 0) {
        explain_unknown(f, l->spec.regions[0].machine, r);
        return;
    }
    for (uint32_t i = 0; i < l->spec.region_count; i++) {
        const struct obstacle obstacle = explain_candidate(f, l, i);
        const size_t used = strlen(list);
        absent =
            obstacle.prospect == PROSPECT_UNREACHABLE ? l->spec.regions[i].candidates[0] : absent;
        best = obstacle.prospect < best ? obstacle.prospect : best;
        (void)snprintf(list + used, sizeof list - used, "%s%s %s", i > 0 ? ", " : "",
                       l->spec.regions[i].machine, obstacle.text);
    }
    if (absent != 0) {
        absence_refusal(f, absent, r, "no candidate accepted the VM (%s)", list);
        return;
    }
    if (vm_terms_given(&l->spec.terms)) {
        refusal_set(r, codes[best].status, codes[best].reason, best < PROSPECT_NEVER,
                    "`flyrpc machines` shows the other machines", "%s", list);
        return;
    }
    refusal_set(r, codes[best].status, codes[best].reason, best < PROSPECT_NEVER,
                "look up fresh candidates, or launch without candidates",
                "no candidate accepted the VM: %s", list);
}

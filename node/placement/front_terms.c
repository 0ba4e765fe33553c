#include "node/placement/front_terms.h"

#include <stdio.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "node/admin/front_teams.h"
#include "node/placement/front_times.h"
#include "node/placement/front_where.h"
#include "node/server/version_gate.h"
#include "node/slice/host.h"
#include "proto/base/append.h"
#include "proto/base/id.h"
#include "proto/model/devices.h"
#include "proto/model/region_list.h"

static bool refuse(struct rpc_call *call, const char *message, const char *hint)
{
    front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, hint,
                 "%s", message);
    return false;
}

bool front_terms_take(struct rpc_call *call, bool whole, const char *devices, struct vm_terms *out)
{
    struct fly_error error;

    out->whole = whole;
    if (devices[0] != '\0' && devices_parse(devices, &out->devices, &error) != FLY_OK) {
        return refuse(call, error.text, "for example, gpu=2,fpga=1");
    }
    return true;
}

static bool take_owner(struct front *f, struct rpc_call *call, const char *owner,
                       struct launch_spec *spec)
{
    if (!fly_name_ok(owner)) {
        return refuse(call, "an owner is a user's name: 1 to 63 of a-z, 0-9 and -", NULL);
    }
    if (!front_scope(f, call, front_user(call), TOKEN_SCOPE_ADMIN, host_now())) {
        return false;
    }
    (void)fly_copy_string(spec->subject, sizeof spec->subject, owner);
    (void)fly_copy_string(spec->by, sizeof spec->by, front_user(call)->subject);
    return true;
}

/* Like any launch for a named user, it then passes the quota. */
static bool take_maintenance(struct front *f, struct rpc_call *call,
                             const Fly__V1__LaunchRequest *q, struct launch_spec *spec)
{
    if (q->starts_at_ms == 0 || q->n_candidates != 1 || q->owner[0] != '\0' ||
        rpc_call_method(call) != &rpc_edge_launch) {
        return refuse(call, "a maintenance is the caller's own booking of one named machine", NULL);
    }
    return take_owner(f, call, front_user(call)->subject, spec) &&
           front_requires(f, call, CHANGE_MAINTENANCES);
}

bool front_terms_read(struct front *f, struct rpc_call *call, const Fly__V1__LaunchRequest *q,
                      struct launch_spec *spec)
{
    const bool given = q->whole_machine || q->reserved || q->lease_s != 0 ||
                       q->devices[0] != '\0' || front_times_given(q);

    if ((given || q->owner[0] != '\0') && workload_given(&spec->workload)) {
        return refuse(call,
                      "only an allocation can be a reservation, have devices or a whole machine, "
                      "or be launched for another user",
                      "launch it without a program");
    }
    if (q->lease_s > FLY_LEASE_MAX_S) {
        return refuse(call, "a lease lasts at most a day", "renew a shorter one");
    }
    if (q->holder != 0 && q->lease_s == 0) {
        return refuse(call, "only a VM with a lease has a holder", "set lease_s");
    }
    if (q->maintenance && !take_maintenance(f, call, q, spec)) {
        return false;
    }
    if (!workload_given(&spec->workload)) { /* a host has no teams */
        front_teams_of_launch(f, front_user(call), q, spec->teams);
    }
    spec->terms.reserved = q->reserved;
    spec->terms.lease_s = q->lease_s;
    spec->holder = q->holder;
    return (!given || front_terms_take(call, q->whole_machine, q->devices, &spec->terms)) &&
           (q->owner[0] == '\0' || take_owner(f, call, q->owner, spec));
}

/* --- refusals --- */

/* " in SIN with the devices gpu=2 that matches ssd", behind "machine". */
static void describe_wish(const struct launch_spec *spec, char out[static REFUSAL_TEXT_SIZE])
{
    char devices[DEVICE_COUNTS_SIZE];
    size_t size = 0;

    out[0] = '\0';
    /* A token's region replaces "any", but `asked` keeps the user's word. */
    if (!spec->any && !region_is_any(spec->asked)) {
        fly_text_append(out, REFUSAL_TEXT_SIZE, &size, " in %s", spec->asked);
    }
    if (devices_given(&spec->terms.devices)) {
        fly_text_append(out, REFUSAL_TEXT_SIZE, &size, " with the devices %s",
                        devices_format(&spec->terms.devices, devices));
    }
    if (spec->where[0] != '\0') {
        fly_text_append(out, REFUSAL_TEXT_SIZE, &size, " that matches %s", spec->where);
    }
}

static void explain_full(const struct launch *l, const char *wish, struct refusal *r)
{
    const struct launch_spec *spec = &l->spec;
    char size[RESERVATION_TEXT_SIZE];
    char why[REFUSAL_TEXT_SIZE] = "is free";
    bool devices_taken = false;
    bool apart = false;

    for (uint32_t i = 0; i <= l->result.region; i++) {
        devices_taken = devices_taken || l->result.full[i].devices_taken;
        apart = apart || l->result.full[i].apart;
    }
    if (apart) {
        (void)snprintf(why, sizeof why, "is free and has no VM labelled %s", spec->not_with);
    } else if (devices_taken) {
        (void)snprintf(why, sizeof why, "has enough free devices");
    } else if (!spec->terms.whole) {
        (void)snprintf(why, sizeof why, "has room for those devices and %s",
                       reservation_format(RESERVED(spec), size));
    }
    refusal_set(r, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_REGION_FULL, true, NULL,
                "no machine%s %s", wish, why);
}

void front_terms_explain(const struct front *f, const struct launch *l, struct refusal *r)
{
    static const char look[] = "`flyrpc machines` shows each machine's size, labels and devices";
    const struct launch_spec *spec = &l->spec;
    char size[RESERVATION_TEXT_SIZE];
    char wish[REFUSAL_TEXT_SIZE];

    describe_wish(spec, wish);
    switch (front_where_prospect(f, l)) {
    case PROSPECT_OF_NO_MATCH:
        refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NO_MATCH, false,
                    spec->terms.whole ? "only the machines of a machines file are reserved whole, "
                                        "never a host; see `flyrpc machines`"
                                      : look,
                    "there is no listed machine%s", wish);
        break;
    case PROSPECT_OF_TOO_SMALL:
        refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_TOO_LARGE, false, look,
                    "every machine%s is too small for %s", wish,
                    reservation_format(RESERVED(spec), size));
        break;
    case PROSPECT_OF_CORDONED:
        refusal_set(r, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_CORDONED, true, look,
                    "every suitable machine%s is cordoned", wish);
        break;
    case PROSPECT_OF_FULL:
        explain_full(l, wish, r);
        break;
    case PROSPECT_OF_UNREACHABLE:
        refusal_set(r, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                    "try again; `flyrpc cluster slice list` shows why",
                    "a peer is unreachable, and no other peer has a free machine%s", wish);
        break;
    }
}

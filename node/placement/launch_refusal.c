/* launch_refusal - explains why a launch got no VM. */
#include <stdio.h>

#include "node/placement/front_line.h"
#include "node/placement/front_multipart.h"
#include "node/placement/front_quota.h"
#include "node/placement/front_succession.h"
#include "node/placement/launch.h"
#include "node/server/absence.h"
#include "node/successor/key_home.h"
#include "proto/base/append.h"
#include "proto/base/check.h"

/* Says which node has kept the launch from a decision, and how. */
static void describe_failure(const struct front *f, const struct launch *l,
                             char out[static REFUSAL_TEXT_SIZE])
{
    const struct launch_result *result = &l->result;
    const char *text = result->text != NULL ? result->text : "a slice owner did not respond";

    if (result->blamed == 0) {
        (void)fly_copy_string(out, REFUSAL_TEXT_SIZE, text);
        return;
    }
    const struct absence peer = absence_of(f, result->blamed);
    if (result->unanswered) {
        (void)snprintf(out, REFUSAL_TEXT_SIZE, "%s%s",
                       result->blamed == l->home ? "cannot check the launch's key: " : "",
                       peer.text);
    } else {
        (void)snprintf(out, REFUSAL_TEXT_SIZE, "%s (on %s)", text, peer.who);
    }
}

/* Whether the owners have only such whole machines as exceed the quota. */
static bool exceeds_quota(const struct launch *l)
{
    bool exceeds = false;

    for (uint32_t i = 0; i <= l->result.region; i++) {
        if (l->result.full[i].fits_empty || l->result.full[i].silent != 0) {
            return false;
        }
        exceeds = exceeds || l->result.full[i].over_quota;
    }
    return exceeds;
}

/* Why a launch with `ahead` got no VM. */
static void say_ahead(const struct launch_spec *spec, struct refusal *r)
{
    const char *where = spec->parts == NULL ? spec->where : "";

    refusal_set(
        r, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_REGION_FULL, true,
        spec->terms.starts_s != 0 ? "book a later time; `flyrpc list --waiting` shows the line"
                                  : FRONT_LINE_HINT,
        "%u earlier launch%s for the %s%s", spec->ahead, spec->ahead == 1 ? " waits" : "es wait",
        where[0] != '\0' ? "machines that match " : "same machines", where);
    if (spec->quota_saved) {
        refusal_set(r, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_REGION_FULL, true,
                    FRONT_LINE_HINT, "an earlier launch of yours waits for the rest of your quota");
    }
    r->cause = FLY__V1__CAUSE__CAUSE_EARLIER_WAITERS;
}

/* "part 2 (2 x tgen, gpu=1)" */
static void name_part(const struct request_parts *parts, char out[static REFUSAL_TEXT_SIZE])
{
    const struct request_part *part = &parts->parts[parts->lacking_part - 1];
    const struct launch_spec *spec = &part->spec;
    char devices[DEVICE_COUNTS_SIZE];
    char size[RESERVATION_TEXT_SIZE];
    size_t used = 0;

    fly_text_append(out, REFUSAL_TEXT_SIZE, &used, "part %u (", parts->lacking_part);
    if (part->count > 1) {
        fly_text_append(out, REFUSAL_TEXT_SIZE, &used, "%u x ", part->count);
    }
    fly_text_append(out, REFUSAL_TEXT_SIZE, &used, "%s",
                    devices_given(&spec->terms.devices)
                        ? devices_format(&spec->terms.devices, devices)
                    : spec->terms.whole ? "whole machine"
                                        : reservation_format(RESERVED(spec), size));
    for (uint32_t i = 0; launch_named(spec) && i < spec->region_count; i++) {
        fly_text_append(out, REFUSAL_TEXT_SIZE, &used, "%s%s", i == 0 ? ", on " : " or ",
                        spec->regions[i].machine);
    }
    fly_text_append(out, REFUSAL_TEXT_SIZE, &used, "%s%s)",
                    spec->where[0] != '\0' ? ", where " : "", spec->where);
}

/* Why the line has found no room for `lacking_part`. */
static void say_lacking_part(const struct request_parts *parts, struct refusal *r)
{
    static const char look[] = "`flyrpc machines` shows each machine's size, labels and devices";
    char part[REFUSAL_TEXT_SIZE];

    name_part(parts, part);
    if (parts->never_matches) {
        refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NO_MATCH, false, look,
                    "no machine suits %s", part);
    } else if (parts->never_fits) {
        refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_TOO_LARGE, false, look,
                    "too few machines suit %s beside the other parts, even if all were empty",
                    part);
    } else {
        refusal_set(r, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_REGION_FULL, true,
                    FRONT_LINE_HINT, "there is no room for %s, so no part was reserved", part);
        r->cause = FLY__V1__CAUSE__CAUSE_MACHINES_IN_USE;
    }
}

/* No owner has taken the VM, or none was asked to. */
static void say_nowhere(const struct front *f, const struct launch *l, struct refusal *r)
{
    if (l->spec.succession.lack != SUCCESSION_FOUND) {
        front_succession_say(f, &l->spec, r);
    } else if (l->spec.name_of[0] != '\0') {
        refusal_set(r, FLY_ALREADY_EXISTS, FLY__V1__REASON__REASON_NAME_TAKEN, false,
                    "launch the VM with another --name", "the name %s belongs to %s", l->spec.name,
                    l->spec.name_of);
    } else if (l->spec.bounded &&
               (l->spec.allowed == 0 || (l->spec.ahead == 0 && exceeds_quota(l)))) {
        const struct launch_slot *slot = FLY_CONTAINER(l, struct launch_slot, launch);
        front_quota_say(slot->quota, slot->call, &l->spec, r);
    } else if (l->spec.ahead > 0) {
        say_ahead(&l->spec, r);
    } else if (l->spec.parts != NULL && l->spec.parts->lacking_part != 0) {
        say_lacking_part(l->spec.parts, r);
    } else if (l->spec.only_existing) {
        refusal_set(r, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_REGION_FULL, true,
                    "launch without only_existing", "this key has no VM");
    } else if (l->spec.offline) {
        refusal_set(r, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_CORDONED, true,
                    "choose another region; see `flyrpc regions`",
                    "region %s is offline and accepts no new allocations", l->spec.regions[0].code);
    } else {
        front_no_room_say(f, l, r);
        if (r->reason == FLY__V1__REASON__REASON_REGION_FULL && vm_terms_given(&l->spec.terms)) {
            const bool books = l->spec.terms.starts_s != 0;
            r->cause =
                books ? FLY__V1__CAUSE__CAUSE_TIME_TAKEN : FLY__V1__CAUSE__CAUSE_MACHINES_IN_USE;
            (void)fly_copy_string(r->hint, sizeof r->hint,
                                  books ? "choose another time; see `flyrpc list --booked`"
                                        : FRONT_LINE_HINT);
        }
    }
}

void front_launch_say(struct front *f, const struct launch *l, struct refusal *r)
{
    const struct launch_result *result = &l->result;

    switch (result->code) {
    case OWNER_ELSEWHERE:
        say_nowhere(f, l, r);
        return;
    case OWNER_KEY_REUSED:
        refusal_set(r, FLY_ALREADY_EXISTS, FLY__V1__REASON__REASON_KEY_REUSED, false,
                    "use another key, or repeat the original launch unchanged",
                    "this key belongs to a launch that differs in its region, size, name, program, "
                    "conditions or another option");
        return;
    case OWNER_KEY_EXPIRED:
        if (!key_minted(&l->spec.key) && l->home != router_key_home(f->config.router)) {
            key_home_explain(f, r); /* the home was declared lost during this launch */
            return;
        }
        refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_KEY_EXPIRED, true,
                    "launch again with a fresh key",
                    "this key has expired: the record of its launch is no longer kept");
        return;
    case OWNER_KEY_INVALID:
        refusal_set(r, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_KEY_INVALID, true,
                    "check this machine's clock",
                    "this key has a future timestamp or belongs to an unknown slice");
        return;
    case OWNER_CANCELLED:
        refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_KEY_CANCELLED, false,
                    "launch again with a fresh key",
                    "this key can no longer launch a VM: it was cancelled, on request or because "
                    "its launch was left unfinished");
        return;
    case OWNER_VM:
    case OWNER_EARMARKED:
    case OWNER_BOUND:
    case OWNER_VM_ELSEWHERE:
    case OWNER_DEAD:
    case OWNER_DONE_OK:
    case OWNER_BUSY:
    case OWNER_NOT_FOUND:
    case OWNER_REFUSED:
    case OWNER_UNKNOWN:
    default:
        break;
    }
    enum fly_status status = result->status != FLY_OK ? result->status : FLY_UNAVAILABLE;
    Fly__V1__Reason reason = status == FLY_RESOURCE_EXHAUSTED
                                 ? FLY__V1__REASON__REASON_TABLE_FULL
                                 : FLY__V1__REASON__REASON_OWNER_UNREACHABLE;
    char why[REFUSAL_TEXT_SIZE];
    describe_failure(f, l, why);
    /* The key may have a VM from an earlier request, so nothing is said about that. */
    refusal_set(r, status, reason, true,
                result->unanswered ? absence_of(f, result->blamed).hint
                                   : "try again with the same key",
                "%s", why);
}

void front_launch_say_unknown(const struct front *f, const struct launch *l, struct refusal *r)
{
    char why[REFUSAL_TEXT_SIZE];

    describe_failure(f, l, why);
    refusal_set(r, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OUTCOME_UNKNOWN, true,
                "try again with the same key", "the outcome is not known: %s", why);
}

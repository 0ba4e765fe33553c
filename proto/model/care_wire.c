#include "proto/model/care_wire.h"

#include <stdio.h>

#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

Fly__V1__MachineCare *care_message_fill(struct care_message *m, const struct machine_care *care)
{
    if (machine_care_state(care) == CARE_NONE) {
        return NULL;
    }
    m->pb = (Fly__V1__MachineCare)FLY__V1__MACHINE_CARE__INIT;
    m->pb.state = (Fly__V1__CareState)care->state;
    m->pb.phase = (Fly__V1__CarePhase)care->phase;
    m->pb.since_ms = care->since_ms;
    m->pb.failures = care->failures;
    m->pb.output = (char *)(uintptr_t)care->output;
    m->pb.last_owner = (char *)(uintptr_t)care->last_owner;
    if (care->last_vm != 0) {
        vmid_format(care->last_vm, m->last_vm);
        m->pb.last_vm = m->last_vm;
    }
    return &m->pb;
}

bool care_message_read(const Fly__V1__MachineCare *pb, uint32_t clean_s, struct machine_care *out)
{
    *out = (struct machine_care){.clean_s = clean_s};
    if (pb == NULL) {
        return true;
    }
    out->state = (uint8_t)pb->state;
    out->phase = (uint8_t)pb->phase;
    out->since_ms = pb->since_ms;
    out->failures = pb->failures;
    return (pb->last_vm[0] == '\0' || vmid_parse(pb->last_vm, &out->last_vm)) &&
           fly_copy_string(out->last_owner, sizeof out->last_owner, pb->last_owner) &&
           note_ok(pb->output) && fly_copy_string(out->output, sizeof out->output, pb->output);
}

static const char *name_in(const char *const *names, size_t count, size_t value)
{
    return value < count ? names[value] : NULL;
}

const char *care_state_name(Fly__V1__CareState state)
{
    static const char *const names[] = {NULL, "cleaning", "cleaning_shares", "down"};

    return name_in(names, FLY_ARRAY_COUNT(names), (size_t)state);
}

const char *care_phase_name(Fly__V1__CarePhase phase)
{
    static const char *const names[] = {NULL, "waiting", "running", "paused", "stopping"};

    return name_in(names, FLY_ARRAY_COUNT(names), (size_t)phase);
}

const char *care_change_name(Fly__V1__CareChange change)
{
    static const char *const names[] = {NULL,  "claimed",  "cleaned", "failed",
                                        "due", "declared", "down",    "up"};

    return name_in(names, FLY_ARRAY_COUNT(names), (size_t)change);
}

const char *care_reason(const Fly__V1__MachineCare *pb, char out[static CARE_TEXT_SIZE])
{
    static const char *const phases[] = {"waiting for its other VMs to end",
                                         "waiting for `machines tend`", "the script is running",
                                         "to be tried again", "declared clean, and stopping"};
    const char *phase = name_in(phases, FLY_ARRAY_COUNT(phases), (size_t)pb->phase);
    size_t size = 0;

    out[0] = '\0';
    if (pb->state == FLY__V1__CARE_STATE__CARE_DOWN) {
        fly_text_append(out, CARE_TEXT_SIZE, &size, "check failed");
    } else {
        fly_text_append(out, CARE_TEXT_SIZE, &size, "%s%s; %s",
                        pb->last_owner[0] != '\0' ? "last used by " : "after a loss of data",
                        pb->last_owner, phase != NULL ? phase : "in progress");
    }
    if (pb->failures > 0) {
        fly_text_append(out, CARE_TEXT_SIZE, &size, "; attempt %u failed", pb->failures);
    }
    if (pb->output[0] != '\0') {
        fly_text_append(out, CARE_TEXT_SIZE, &size, ": %s", pb->output);
    }
    return out;
}

const char *care_describe(const Fly__V1__MachineCare *pb, int64_t wall_ms,
                          char out[static CARE_TEXT_SIZE])
{
    const int64_t age_s = wall_ms > pb->since_ms ? (wall_ms - pb->since_ms) / 1000 : 0;
    char reason[CARE_TEXT_SIZE];
    char age[FLY_TIME_TEXT_SIZE] = "0s";

    if (age_s > 0) {
        fly_duration_format((uint32_t)(age_s < 600 ? age_s : age_s / 60 * 60), age);
    }
    (void)snprintf(out, CARE_TEXT_SIZE, "%s for %s so far (%.*s)",
                   pb->state == FLY__V1__CARE_STATE__CARE_DOWN       ? "down"
                   : pb->state == FLY__V1__CARE_STATE__CARE_CLEANING ? "cleaning"
                                                                     : "cleaning a share",
                   age, CARE_TEXT_SIZE - 32 - FLY_TIME_TEXT_SIZE, care_reason(pb, reason));
    return out;
}

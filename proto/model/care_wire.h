/* care_wire - a machine's care as a message, and in words. Pure. */
#ifndef FLY_PROTO_MODEL_CARE_WIRE_H
#define FLY_PROTO_MODEL_CARE_WIRE_H

#include "fly/v1/common.pb-c.h"
#include "proto/model/care.h"
#include "proto/model/vmid.h"

enum { CARE_TEXT_SIZE = 160 + FLY_SUBJECT_SIZE + FLY_NOTE_SIZE };

struct care_message {
    Fly__V1__MachineCare pb;
    char last_vm[VMID_TEXT_SIZE];
};

/* The message borrows the texts of `care`. NULL: the machine is neither cleaning nor down. */
Fly__V1__MachineCare *care_message_fill(struct care_message *m, const struct machine_care *care);
/* `pb` may be NULL. False: it has an impossible value. */
bool care_message_read(const Fly__V1__MachineCare *pb, uint32_t clean_s, struct machine_care *out);

/* Whether the machine takes no VM at all. `pb` may be NULL. */
static inline bool care_closes(const Fly__V1__MachineCare *pb)
{
    return pb != NULL && (pb->state == FLY__V1__CARE_STATE__CARE_CLEANING ||
                          pb->state == FLY__V1__CARE_STATE__CARE_DOWN);
}

static inline bool care_is_down(const Fly__V1__MachineCare *pb)
{
    return pb != NULL && pb->state == FLY__V1__CARE_STATE__CARE_DOWN;
}

/* The names in JSON; NULL for none, and for a value of a later release. */
const char *care_state_name(Fly__V1__CareState state);
const char *care_phase_name(Fly__V1__CarePhase phase);
const char *care_change_name(Fly__V1__CareChange change);

/* Why it is closed: "last used by ana; waiting for `machines tend`". Returns `out`. */
const char *care_reason(const Fly__V1__MachineCare *pb, char out[static CARE_TEXT_SIZE]);
/* The state, its age and that reason: "down for 5m so far (check failed)". Returns `out`. */
const char *care_describe(const Fly__V1__MachineCare *pb, int64_t wall_ms,
                          char out[static CARE_TEXT_SIZE]);

#endif

#include "node/admin/quota_devices.h"

#include <stdio.h>
#include <string.h>

#include "node/placement/core/nearest.h"
#include "node/server/absence.h"
#include "proto/base/append.h"
#include "proto/model/devices.h"
#include "proto/model/quota/quota.h"

enum { KINDS_NAMED_MAX = 8 };

/* The first few kinds of the cluster. */
struct kinds {
    char names[KINDS_NAMED_MAX][FLY_DEVICE_KIND_SIZE];
    size_t count;
    bool more;
};

static void note_kind(struct kinds *kinds, const char *name)
{
    for (size_t i = 0; i < kinds->count; i++) {
        if (strcmp(kinds->names[i], name) == 0) {
            return;
        }
    }
    kinds->more = kinds->count == KINDS_NAMED_MAX;
    if (!kinds->more) {
        memcpy(kinds->names[kinds->count++], name, FLY_DEVICE_KIND_SIZE);
    }
}

/* Drops from `wanted` each kind that a machine has. */
static void survey(const struct front *f, struct device_counts *wanted, struct kinds *kinds)
{
    uint32_t slices[STREAMS_MAX];
    const uint32_t count = front_slices_from(f, 0, slices);
    struct catalog_machine m;

    for (uint32_t i = 0; i < count; i++) {
        uint64_t cursor = 0;
        while (wanted->kind_count > 0 &&
               catalog_machine_next(f->config.catalog, slices[i], &cursor, &m)) {
            for (size_t k = 0; k < devices_kind_count(&m.devices); k++) {
                note_kind(kinds, m.devices.kinds[k].name);
                device_counts_drop(wanted, m.devices.kinds[k].name);
            }
        }
    }
}

static void refuse_unknown(struct rpc_call *call, const char *kind, const struct kinds *kinds)
{
    struct nearest_place names[KINDS_NAMED_MAX];
    char text[REFUSAL_TEXT_SIZE];
    size_t used = 0;
    struct refusal r;

    fly_text_append(text, sizeof text, &used, "no machine has a device called %s", kind);
    for (size_t i = 0; i < kinds->count; i++) {
        names[i] = (struct nearest_place){kinds->names[i], NULL};
    }
    const struct nearest_place *near = nearest_find(kind, names, kinds->count);
    if (near != NULL) {
        fly_text_append(text, sizeof text, &used, " (did you mean %s?)", near->code);
    }
    for (size_t i = 0; i < kinds->count; i++) {
        fly_text_append(text, sizeof text, &used, "%s%s", i == 0 ? "; the cluster has " : ", ",
                        kinds->names[i]);
    }
    refusal_set(&r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                "correct the name, or confirm the quota if such machines will come", "%s%s", text,
                kinds->more ? " and more" : "");
    r.cause = FLY__V1__CAUSE__CAUSE_UNKNOWN_DEVICE;
    refusal_turn_away(call, &r);
}

bool quota_devices_check(const struct front *f, struct rpc_call *call, const Fly__V1__Quota *quota,
                         const struct device_counts *present)
{
    struct device_counts added = {.kind_count = 0};
    struct kinds kinds = {.count = 0};
    struct fly_error error;
    struct refusal r;

    (void)device_counts_read(&added, quota->max != NULL ? quota->max->devices : "", &error);
    for (uint32_t i = 0; i < present->kind_count; i++) {
        device_counts_drop(&added, present->kinds[i].name);
    }
    survey(f, &added, &kinds);
    if (added.kind_count > 0 && absence_unheard(f) != 0) {
        absence_refusal(f, absence_unheard(f), &r, "cannot check whether a machine has %s",
                        added.kinds[0].name);
        refusal_turn_away(call, &r);
        return false;
    }
    if (added.kind_count > 0 && kinds.count > 0) {
        refuse_unknown(call, added.kinds[0].name, &kinds);
        return false;
    }
    return true;
}

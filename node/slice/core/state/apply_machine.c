/*
 * apply_machine - the inventory's commands: add, resize, describe, equip, remove and cordon a
 * machine.
 *
 * A cordon is about placement only, and the leader's: apply() still takes a LAUNCH for a cordoned
 * machine, because its room was promised before the cordon was logged.
 */
#include <string.h>

#include "node/slice/core/state/apply_parts.h"
#include "node/slice/core/state/cleanings.h"
#include "node/slice/core/state/machine_room.h"
#include "proto/base/check.h"
#include "proto/model/devices.h"
#include "proto/model/machine_labels.h"

static bool machine_size_ok(uint32_t cores, uint64_t memory_bytes)
{
    return cores >= 1 && cores <= SLICE_MACHINE_CORES_MAX && memory_bytes >= 1 &&
           memory_bytes <= UINT64_C(1) << 62;
}

static enum slice_code add(struct step *t, const struct command *c)
{
    const struct slice_totals *sum = &t->s->core.totals;
    uint32_t slot = slice_machine_find(t->s, c->name);

    if (slot != SLICE_NONE) {
        const struct slice_machine *m = slice_machine_at(t->s, slot);
        return strcmp(m->region, c->region) == 0 && m->cores == c->cores &&
                       m->memory_bytes == c->memory_bytes
                   ? SLICE_REPLAYED
                   : SLICE_EXISTS;
    }
    if (c->name[0] == '\0' || c->region[0] == '\0' || !machine_size_ok(c->cores, c->memory_bytes)) {
        return SLICE_NO_ROOM;
    }
    if (sum->machines == sum->machines_max) {
        return SLICE_TABLE_FULL;
    }
    slot = t->s->core.machines_used;
    if (sum->machines < slot) { /* a hole: the lowest, so that replicas agree */
        for (slot = 0; slice_machine_at(t->s, slot)->name[0] != '\0'; slot++) {
        }
    }
    struct slice_machine m = {.cores = c->cores, .memory_bytes = c->memory_bytes};
    memcpy(m.name, c->name, sizeof m.name);
    memcpy(m.region, c->region, sizeof m.region);
    state_machine_put(t->s, slot, &m);
    state_machine_describe(t->s, slot, &c->details);
    t->result->machine = slot;
    step_emit_machine(t, EVENT_MACHINE_ADDED, &m);
    return SLICE_OK;
}

static enum slice_code resize(struct step *t, const struct command *c)
{
    uint32_t slot = slice_machine_find(t->s, c->name);

    if (slot == SLICE_NONE) {
        return SLICE_NOT_FOUND;
    }
    if (!machine_size_ok(c->cores, c->memory_bytes)) {
        return SLICE_NO_ROOM;
    }
    const struct slice_machine *m = slice_machine_at(t->s, slot);
    if (m->cores == c->cores && m->memory_bytes == c->memory_bytes) {
        return SLICE_REPLAYED;
    }
    if (m->cores_used > c->cores || m->memory_used_bytes > c->memory_bytes) {
        return SLICE_IN_USE;
    }
    struct slice_machine *w = state_machine_write(t->s, slot);
    t->result->machine = slot;
    w->cores = c->cores;
    w->memory_bytes = c->memory_bytes;
    if (w->whole) {
        machine_fill(w);
    }
    step_emit_machine(t, EVENT_MACHINE_RESIZED, w);
    return SLICE_OK;
}

static enum slice_code describe(struct step *t, const struct command *c)
{
    const uint32_t slot = slice_machine_find(t->s, c->name);

    if (slot == SLICE_NONE) {
        return SLICE_NOT_FOUND;
    }
    if (machine_details_equal(slice_machine_details(t->s, slot), &c->details)) {
        return SLICE_REPLAYED;
    }
    state_machine_describe(t->s, slot, &c->details);
    t->result->machine = slot;
    step_emit_machine(t, EVENT_MACHINE_CHANGED, slice_machine_at(t->s, slot));
    return SLICE_OK;
}

static enum slice_code equip(struct step *t, const struct command *c)
{
    const uint32_t slot = slice_machine_find(t->s, c->name);
    struct devices row = c->terms.devices;
    struct devices devices;

    if (slot == SLICE_NONE) {
        return SLICE_NOT_FOUND;
    }
    slice_machine_devices(t->s, slot, &devices);
    devices_find_gaps(&row);
    if (devices_same_rows(&devices, &row)) {
        return SLICE_REPLAYED;
    }
    if (!devices_resize(&devices, &row)) {
        return SLICE_IN_USE;
    }
    if (slice_machine_at(t->s, slot)->whole) { /* its VM holds them through `whole` */
        devices_set_free(&devices, true);
    }
    state_machine_equip(t->s, slot, &devices);
    t->result->machine = slot;
    step_emit_machine(t, EVENT_MACHINE_CHANGED, slice_machine_at(t->s, slot));
    return SLICE_OK;
}

static enum slice_code take_away(struct step *t, const struct command *c)
{
    uint32_t slot = slice_machine_find(t->s, c->name);

    if (slot == SLICE_NONE) {
        return SLICE_NOT_FOUND;
    }
    struct slice_machine m = *slice_machine_at(t->s, slot);
    if (!machine_is_unused(&m)) {
        return SLICE_IN_USE;
    }
    state_machine_drop(t->s, slot);
    t->result->machine = slot;
    m.cores = 0;
    m.memory_bytes = 0;
    step_emit_machine(t, EVENT_MACHINE_REMOVED, &m);
    return SLICE_OK;
}

static enum slice_code cordon(struct step *t, const struct command *c, bool cordoned)
{
    uint32_t slot = slice_machine_find(t->s, c->name);

    if (slot == SLICE_NONE) {
        return SLICE_NOT_FOUND;
    }
    const bool noted = c->type == COMMAND_MACHINE_CORDON_NOTED;
    if (slice_machine_at(t->s, slot)->cordoned == cordoned && !noted) {
        return SLICE_REPLAYED;
    }
    struct slice_machine *w = state_machine_write(t->s, slot);
    w->cordoned = cordoned;
    t->result->machine = slot;
    struct event *e =
        step_emit_machine(t, cordoned ? EVENT_MACHINE_CORDONED : EVENT_MACHINE_UNCORDONED, w);
    if (noted) {
        memcpy(e->note, c->note, sizeof e->note);
    }
    return SLICE_OK;
}

enum slice_code apply_machine(struct step *t, const struct command *c)
{
    switch (c->type) {
    case COMMAND_MACHINE_ADD:
    case COMMAND_MACHINE_ADD_DESCRIBED:
        return add(t, c);
    case COMMAND_MACHINE_DESCRIBE:
        return describe(t, c);
    case COMMAND_MACHINE_RESIZE:
        return resize(t, c);
    case COMMAND_MACHINE_REMOVE:
        return take_away(t, c);
    case COMMAND_MACHINE_CORDON:
    case COMMAND_MACHINE_UNCORDON:
    case COMMAND_MACHINE_CORDON_NOTED:
        return cordon(t, c, c->type != COMMAND_MACHINE_UNCORDON);
    case COMMAND_MACHINE_EQUIP:
        return equip(t, c);
    case COMMAND_CARE:
        return apply_care(t, c);
    case COMMAND_FOUND:
    case COMMAND_LEAD:
    case COMMAND_LAUNCH:
    case COMMAND_LAUNCH_FOR:
    case COMMAND_LAUNCH_NEXT:
    case COMMAND_LABELLED:
    case COMMAND_CONDITIONAL:
    case COMMAND_BIND:
    case COMMAND_DONE:
    case COMMAND_CANCEL:
    case COMMAND_DESTROY:
    case COMMAND_RELEASE:
    case COMMAND_LOSS:
    case COMMAND_RUN:
    case COMMAND_OBSERVE:
    case COMMAND_WANT:
    case COMMAND_MEMORY:
    case COMMAND_SERIES:
    case COMMAND_CLOCK:
    case COMMAND_EXPLAINED:
    case COMMAND_PROLONG:
    case COMMAND_TERMED:
    case COMMAND_EXTEND:
    case COMMAND_RENEW:
    case COMMAND_LENGTHEN:
    case COMMAND_KEEP:
    case COMMAND_SHORTEN:
    case COMMAND_REVOKE:
    case COMMAND_EXPIRE:
    case COMMAND_DATED:
    case COMMAND_START:
    case COMMAND_STAMP:
    case COMMAND_UNTIL:
    case COMMAND_ACCESS:
    case COMMAND_SUCCEEDING:
    default:
        FLY_UNREACHABLE();
    }
}

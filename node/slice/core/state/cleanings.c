#include "node/slice/core/state/cleanings.h"

#include <string.h>

#include "node/slice/core/state/machine_room.h"
#include "node/slice/core/state/state_parts.h"
#include "proto/model/devices.h"

uint32_t cleanings_max(uint32_t records_max)
{
    return records_max < SLICE_SHARE_CLEANINGS_MAX ? records_max : SLICE_SHARE_CLEANINGS_MAX;
}

const struct slice_care *slice_care_at(const struct slice_state *s, uint32_t machine)
{
    static const struct slice_care none;
    const void *care = machine < s->core.machines_used ? chunks_at(&s->cares, machine) : NULL;

    return care != NULL ? care : &none;
}

struct slice_care *state_care_write(struct slice_state *s, uint32_t machine)
{
    s->core.totals.tending = true;
    return chunks_write(&s->cares, machine);
}

const struct cleaning *slice_next_cleaning(const struct slice_state *s, uint32_t machine)
{
    const struct slice_care *care = slice_care_at(s, machine);

    if (machine_cleans_whole(slice_machine_at(s, machine))) {
        return &care->last;
    }
    return care->first_share != 0 ? chunks_at(&s->shares, care->first_share - 1) : NULL;
}

/* A leased share stays the first one until its lease ends. */
const struct cleaning *slice_leased_cleaning(const struct slice_state *s, uint32_t machine)
{
    const struct slice_care *care = slice_care_at(s, machine);
    const struct cleaning *next = slice_next_cleaning(s, machine);

    return care->lease != 0 && next != NULL && next->vm == care->leased_vm &&
                   care->leased_whole == machine_cleans_whole(slice_machine_at(s, machine))
               ? next
               : NULL;
}

uint64_t slice_lease_left_ms(const struct slice_state *s, uint32_t machine, uint64_t lease,
                             uint32_t lease_s)
{
    const struct slice_care *care = slice_care_at(s, machine);
    const int64_t left_ms = care->until_ms - s->core.totals.slice_ms;
    const int64_t lease_ms = (int64_t)lease_s * 1000;

    if (care->lease != lease || care->phase != CARE_RUNNING || left_ms <= 0) {
        return 0;
    }
    return (uint64_t)(left_ms < lease_ms ? left_ms : lease_ms);
}

void slice_machine_care(const struct slice_state *s, uint32_t machine, struct machine_care *out)
{
    const struct slice_machine *m = slice_machine_at(s, machine);

    *out = (struct machine_care){.clean_s = m->clean_s};
    if (!machine_needs_care(m)) {
        return;
    }
    const struct slice_care *care = slice_care_at(s, machine);
    const bool of_shares = !m->down && !m->sealed && !machine_cleans_whole(m);
    const struct cleaning *cause = of_shares ? slice_next_cleaning(s, machine) : &care->last;

    out->state = m->down ? CARE_DOWN : of_shares ? CARE_CLEANING_SHARES : CARE_CLEANING;
    out->phase = (uint8_t)care->phase;
    out->failures = care->failures;
    out->since_ms = of_shares ? cause->ended_ms : care->since_ms;
    memcpy(out->output, care->output, sizeof out->output);
    if (!m->down) {
        out->last_vm = cause->vm;
        memcpy(out->last_owner, cause->subject, sizeof out->last_owner);
    }
}

bool slice_care_moves(const struct slice_state *s, uint32_t machine, const struct care_step *step)
{
    const struct slice_machine *m = slice_machine_at(s, machine);
    const struct slice_care *care = slice_care_at(s, machine);
    const bool is_lessee = care->lease != 0 && care->lease == step->lease;

    switch (step->action) {
    case CARE_SET_TIME:
        return m->clean_s != step->seconds;
    case CARE_LEASE:
        return care->phase == CARE_WAITING || (is_lessee && care->phase == CARE_RUNNING);
    case CARE_RENEW:
        return is_lessee && care->phase == CARE_RUNNING;
    case CARE_SUCCEED:
    case CARE_FAIL:
    case CARE_GIVE_UP:
    case CARE_LEAVE_DOWN:
        return is_lessee;
    case CARE_LAPSE:
        return care->until_ms != 0;
    case CARE_DECLARE:
        return machine_needs_care(m);
    case CARE_FAIL_CHECK:
        return m->vm_count == 0 && !m->down;
    case CARE_PASS_CHECK:
        return m->down;
    case CARE_SOIL:
        return m->clean_s != 0 && m->vm_count == 0;
    default:
        return false;
    }
}

static struct cleaning *share_write(struct slice_state *s, uint32_t link)
{
    return chunks_write(&s->shares, link - 1);
}

bool state_share_add(struct slice_state *s, uint32_t machine, const struct cleaning *share)
{
    struct slice_machine *m = state_machine_write(s, machine);

    if (s->core.totals.share_cleanings == cleanings_max(s->core.totals.records_max) ||
        !machine_has_room(m, RESERVED(share)) ||
        (devices_given(&share->devices) &&
         !(m->has_devices &&
           devices_take_exact(state_devices_write(s, machine), &share->devices)))) {
        return false;
    }
    const uint32_t link = s->free_share != 0 ? s->free_share : ++s->shares_used;
    s->free_share = share_write(s, link)->next;
    *share_write(s, link) = *share;
    share_write(s, link)->next = 0;
    uint32_t *end = &state_care_write(s, machine)->first_share;
    while (*end != 0) {
        end = &share_write(s, *end)->next;
    }
    *end = link;
    machine_charge(m, RESERVED(share));
    m->cleanings++;
    s->core.totals.share_cleanings++;
    return true;
}

struct cleaning state_share_pop(struct slice_state *s, uint32_t machine)
{
    struct slice_machine *m = state_machine_write(s, machine);
    struct slice_care *care = state_care_write(s, machine);
    const uint32_t link = care->first_share;
    const struct cleaning share = *share_write(s, link);

    care->first_share = share.next;
    share_write(s, link)->next = s->free_share;
    s->free_share = link;
    machine_refund(m, RESERVED(&share));
    if (devices_given(&share.devices)) {
        devices_give_back(state_devices_write(s, machine), &share.devices);
    }
    m->cleanings--;
    s->core.totals.share_cleanings--;
    return share;
}

void state_clean_whole(struct slice_state *s, uint32_t machine)
{
    struct slice_machine *m = state_machine_write(s, machine);

    FLY_CHECK(m->vm_count == 0);
    m->vm_count = 1;
    m->cleanings = 1;
    machine_fill(m);
}

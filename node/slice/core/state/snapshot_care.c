#include "node/slice/core/state/snapshot_care.h"

#include <string.h>

#include "node/slice/core/base/slice_time.h"
#include "node/slice/core/state/cleanings.h"
#include "node/slice/core/state/machine_room.h"
#include "node/slice/core/state/state_parts.h"
#include "proto/events/mp.h"
#include "proto/model/devices.h"

enum {
    FLAG_DOWN = 1 << 0,
    FLAG_SOILED = 1 << 1,
    FLAG_SEALED = 1 << 2,
    FLAG_CLEANS_WHOLE = 1 << 3,
    FLAG_LEASED_WHOLE = 1 << 4,
    FLAGS_END = 1 << 5,
    CLEANING_BYTES_MAX = 64 + FLY_SUBJECT_SIZE + FLY_NAME_SIZE + DEVICES_BYTES_MAX,
    CARE_BYTES_MAX = 64 + FLY_NOTE_SIZE + CLEANING_BYTES_MAX,
};

size_t snapshot_cares_size_max(const struct slice_view *view)
{
    return 4 + (size_t)view->core.machines_used * CARE_BYTES_MAX +
           (size_t)view->core.totals.share_cleanings * CLEANING_BYTES_MAX;
}

static void put_cleaning(struct fly_writer *w, const struct cleaning *c)
{
    struct devices devices = c->devices;

    if (c->whole) { /* shares may have held some when the machine was soiled */
        devices_set_free(&devices, true);
    }
    fly_put_u64(w, c->vm);
    fly_put_u64(w, (uint64_t)c->ended_ms);
    reservation_put_size(w, c->cores, c->memory_bytes, c->reservation);
    fly_put_u32(w, c->limit_s);
    fly_put_u8(w, c->whole);
    fly_put_string8(w, c->subject);
    fly_put_string8(w, c->name);
    devices_put(w, &devices);
}

static bool is_time(int64_t ms)
{
    return ms >= 0 && ms <= SLICE_TIME_MAX;
}

static bool get_cleaning(struct fly_reader *r, struct cleaning *c)
{
    *c = (struct cleaning){.vm = fly_get_u64(r)};
    c->ended_ms = (int64_t)fly_get_u64(r);
    reservation_get_size(r, &c->cores, &c->memory_bytes, &c->reservation);
    c->limit_s = fly_get_u32(r);
    const unsigned whole = fly_get_u8(r);
    c->whole = whole == 1;
    fly_get_string8(r, c->subject, sizeof c->subject);
    fly_get_string8(r, c->name, sizeof c->name);
    (c->whole ? devices_get_cleaned : devices_get)(r, &c->devices);
    return !r->failed && whole <= 1 && c->vm >> 60 == 0 && is_time(c->ended_ms) && c->cores >= 1 &&
           c->cores <= SLICE_MACHINE_CORES_MAX && c->memory_bytes >= 1 &&
           mp_text_ok(c->subject, strlen(c->subject));
}

static void put_care(struct fly_writer *w, const struct slice_view *view,
                     const struct slice_machine *m, const struct slice_care *care)
{
    const bool cleans_whole = machine_cleans_whole(m);

    fly_put_u32(w, m->clean_s);
    fly_put_u8(w, (uint8_t)((m->down ? FLAG_DOWN : 0) | (m->soiled ? FLAG_SOILED : 0) |
                            (m->sealed ? FLAG_SEALED : 0) | (cleans_whole ? FLAG_CLEANS_WHOLE : 0) |
                            (care->leased_whole ? FLAG_LEASED_WHOLE : 0)));
    if (m->soiled) {
        put_cleaning(w, &care->last);
    }
    fly_put_u32(w, cleans_whole ? 0 : m->cleanings);
    for (uint32_t link = care->first_share; link != 0;) {
        const struct cleaning *share = chunks_picture_at(&view->state->shares, link - 1);
        put_cleaning(w, share);
        link = share->next;
    }
    if (machine_needs_care(m)) {
        fly_put_u8(w, (uint8_t)care->phase);
        fly_put_u32(w, care->failures);
        fly_put_u64(w, (uint64_t)care->since_ms);
        fly_put_u64(w, (uint64_t)care->until_ms);
        fly_put_u64(w, care->lease);
        fly_put_u64(w, care->leased_vm);
        fly_put_string8(w, care->output);
    }
}

void snapshot_cares_put(struct fly_writer *w, const struct slice_view *view)
{
    static const struct slice_care none;

    for (uint32_t slot = 0; slot < view->core.machines_used; slot++) {
        const struct slice_machine *m = chunks_picture_at(&view->state->machines, slot);
        if (m != NULL && (m->clean_s != 0 || m->soiled || machine_needs_care(m))) {
            const struct slice_care *care = chunks_picture_at(&view->state->cares, slot);
            fly_put_u32(w, slot);
            put_care(w, view, m, care != NULL ? care : &none);
        }
    }
    fly_put_u32(w, SLICE_NONE);
}

static bool get_progress(struct slice_state *s, struct fly_reader *r, uint32_t slot)
{
    const struct slice_machine *m = slice_machine_at(s, slot);
    struct slice_care *care = state_care_write(s, slot);
    const unsigned phase = fly_get_u8(r);

    care->failures = fly_get_u32(r);
    care->since_ms = (int64_t)fly_get_u64(r);
    care->until_ms = (int64_t)fly_get_u64(r);
    care->lease = fly_get_u64(r);
    care->leased_vm = fly_get_u64(r);
    fly_get_string8(r, care->output, sizeof care->output);
    if (r->failed || phase > CARE_STOPPING) {
        return false;
    }
    care->phase = (enum care_phase)phase;
    const bool is_leased = phase == CARE_RUNNING || phase == CARE_STOPPING;
    const bool may_be_replaced = machine_cleans_whole(m) && !care->leased_whole;
    return note_ok(care->output) && is_time(care->since_ms) && care->until_ms >= 0 &&
           care->until_ms <= SLICE_TIME_END + CARE_LEASE_MAX_S * INT64_C(1000) &&
           (phase == CARE_IDLE) == (m->cleanings == 0) && is_leased == (care->lease != 0) &&
           (care->until_ms != 0) == (is_leased || phase == CARE_PAUSED) &&
           (!is_leased || may_be_replaced || slice_leased_cleaning(s, slot) != NULL);
}

static bool get_care(struct slice_state *s, struct fly_reader *r, uint32_t slot)
{
    struct slice_machine *m = state_machine_write(s, slot);
    struct slice_care *care = state_care_write(s, slot);
    struct cleaning share;

    m->clean_s = fly_get_u32(r);
    const unsigned flags = fly_get_u8(r);
    const bool cleans_whole = (flags & FLAG_CLEANS_WHOLE) != 0;
    m->down = (flags & FLAG_DOWN) != 0;
    m->soiled = (flags & FLAG_SOILED) != 0;
    m->sealed = (flags & FLAG_SEALED) != 0;
    care->leased_whole = (flags & FLAG_LEASED_WHOLE) != 0;
    if (flags >= FLAGS_END || m->clean_s > CARE_CLEAN_MAX_S ||
        (m->soiled ? !get_cleaning(r, &care->last) : m->sealed || cleans_whole) ||
        (cleans_whole ? m->vm_count > 0 : care->leased_whole)) {
        return false;
    }
    if (cleans_whole) {
        state_clean_whole(s, slot);
    }
    for (uint32_t count = fly_get_u32(r); count > 0; count--) {
        if (!get_cleaning(r, &share) || !state_share_add(s, slot, &share)) {
            return false;
        }
    }
    const bool may_be_maintained = m->whole && !cleans_whole;
    return (!m->down || m->vm_count == 0 || may_be_maintained) &&
           (!machine_needs_care(m) || get_progress(s, r, slot));
}

bool snapshot_cares_get(struct slice_state *s, struct fly_reader *r)
{
    uint32_t least = 0;

    for (uint32_t slot = fly_get_u32(r); slot != SLICE_NONE; slot = fly_get_u32(r)) {
        if (r->failed || slot < least || slice_machine_at(s, slot)->name[0] == '\0' ||
            !get_care(s, r, slot)) {
            return false;
        }
        least = slot + 1;
    }
    return !r->failed;
}

#include "proto/model/placement.h"

#include <string.h>

#include "proto/base/text.h"
#include "proto/model/machine.h"

bool labels_ok(const char *text)
{
    static const char good[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._=/:-";
    size_t size = 0;

    for (const char *at = text;; at += size + 1) {
        size = strspn(at, good);
        if (size == 0 || (at[size] != ',' && at[size] != '\0')) {
            return false;
        }
        for (const char *other = text; other < at; other += strcspn(other, ",") + 1) {
            if (strcspn(other, ",") == size && memcmp(other, at, size) == 0) {
                return false;
            }
        }
        if (at[size] == '\0') {
            return at + size - text < FLY_LABELS_SIZE;
        }
    }
}

bool earmark_equal(const struct earmark_id *a, const struct earmark_id *b)
{
    return a->slice == b->slice && a->term == b->term && a->boot == b->boot &&
           a->counter == b->counter;
}

bool vm_seen_equal(const struct vm_seen *a, const struct vm_seen *b)
{
    return a->restarts == b->restarts && a->port == b->port && a->exit_code == b->exit_code &&
           a->signal == b->signal && a->reason == b->reason && a->healthy == b->healthy;
}

void vm_seen_put(struct fly_writer *w, const struct vm_seen *seen)
{
    fly_put_u32(w, seen->restarts);
    fly_put_u16(w, seen->port);
    fly_put_u8(w, seen->exit_code);
    fly_put_u8(w, seen->signal);
    fly_put_u8(w, seen->reason);
    fly_put_u8(w, seen->healthy);
}

void vm_seen_get(struct fly_reader *r, struct vm_seen *out)
{
    out->restarts = fly_get_u32(r);
    out->port = fly_get_u16(r);
    out->exit_code = fly_get_u8(r);
    out->signal = fly_get_u8(r);
    out->reason = fly_get_u8(r);
    unsigned healthy = fly_get_u8(r);
    out->healthy = healthy == 1;
    r->failed = r->failed || healthy > 1;
}

bool vm_state_follows(enum vm_want want, enum vm_state state)
{
    if (state == VM_STOPPED || state == VM_FAILED) {
        return true; /* it may have ended before it was told to */
    }
    return want == VM_WANT_RUN ? state == VM_CREATING || state == VM_STARTED : state == VM_STOPPING;
}

bool note_ok(const char *text)
{
    const size_t length = strnlen(text, FLY_NOTE_SIZE);
    uint32_t c = 0;

    for (size_t at = 0, size; at < length; at += size) {
        size = fly_text_next(text + at, length - at, &c);
        if (size == 0 || c < ' ' || (c >= 0x7f && c < 0xa0)) {
            return false;
        }
    }
    return length < FLY_NOTE_SIZE;
}

void room_widen(struct owner_room *room, const struct owner_room *seen)
{
    room->machines += seen->machines;
    room->cordoned += seen->cordoned;
    room->fits_empty |= seen->fits_empty;
    room->disk_short |= seen->disk_short;
    room->apart |= seen->apart;
    room->over_quota |= seen->over_quota;
    room->devices_taken |= seen->devices_taken;
    room->folder_missing = room->folder_missing != 0 ? room->folder_missing : seen->folder_missing;
    if (seen->lack.kind != HOST_LACKS_NOTHING) {
        bool others = room->lack.kind != HOST_LACKS_NOTHING || seen->lack.others;
        room->lack = seen->lack.kind > room->lack.kind ? seen->lack : room->lack;
        room->lack.others = others;
    }
    if (seen->cores_max > room->cores_max) {
        room->cores_max = seen->cores_max;
    }
    if (seen->memory_max_bytes > room->memory_max_bytes) {
        room->memory_max_bytes = seen->memory_max_bytes;
    }
    const uint64_t had = machine_millicores(room->cores_free_max, room->extra_millicores_free);
    const uint64_t has = machine_millicores(seen->cores_free_max, seen->extra_millicores_free);
    if (has > had || (has == had && seen->memory_free_max_bytes > room->memory_free_max_bytes)) {
        room->extra_millicores_free = seen->extra_millicores_free;
        room->cores_free_max = seen->cores_free_max;
        room->memory_free_max_bytes = seen->memory_free_max_bytes;
    }
}

/* machine_slot - reads and writes the machine in a slot, and its devices. */
#include "node/slice/core/state/state_parts.h"
#include "proto/base/check.h"
#include "proto/model/devices.h"

static const struct slice_machine no_machine;
static const struct devices no_devices;

const struct slice_machine *slice_machine_at(const struct slice_state *s, uint32_t slot)
{
    const void *m = slot < s->core.machines_used ? chunks_at(&s->machines, slot) : NULL;
    return m != NULL ? m : &no_machine;
}

void slice_machine_devices(const struct slice_state *s, uint32_t slot, struct devices *out)
{
    const struct slice_machine *m = slice_machine_at(s, slot);

    *out = m->has_devices ? *(const struct devices *)chunks_at(&s->devices, slot) : no_devices;
    if (m->whole) {
        devices_set_free(out, false);
    }
}

struct slice_machine *state_machine_write(struct slice_state *s, uint32_t slot)
{
    FLY_CHECK(slot < s->core.machines_used);
    return chunks_write(&s->machines, slot);
}

struct devices *state_devices_write(struct slice_state *s, uint32_t slot)
{
    FLY_CHECK(slice_machine_at(s, slot)->has_devices);
    return chunks_write(&s->devices, slot);
}

#include "node/cluster/peers/device_wire.h"

#include <string.h>

#include "proto/model/devices.h"
#include "proto/model/quota/quota.h"

static Fly__V1__DeviceKind *add_kind(struct devices_message *m, const char *name, uint32_t count)
{
    const size_t at = m->pb.n_kinds++;
    Fly__V1__DeviceKind *kind = &m->kinds[at];

    *kind = (Fly__V1__DeviceKind)FLY__V1__DEVICE_KIND__INIT;
    (void)fly_copy_string(m->names[at], sizeof m->names[at], name);
    kind->name = m->names[at];
    kind->count = count;
    m->pointers[at] = kind;
    m->pb.kinds = m->pointers;
    return kind;
}

Fly__V1__DeviceKinds *devices_message_fill(struct devices_message *m, const struct devices *d)
{
    m->pb = (Fly__V1__DeviceKinds)FLY__V1__DEVICE_KINDS__INIT;
    for (size_t i = 0; i < devices_kind_count(d); i++) {
        add_kind(m, d->kinds[i].name, d->kinds[i].count)->numbers = device_kind_told(&d->kinds[i]);
    }
    return &m->pb;
}

Fly__V1__DeviceKinds *device_counts_message_fill(struct devices_message *m,
                                                 const struct device_counts *counts)
{
    m->pb = (Fly__V1__DeviceKinds)FLY__V1__DEVICE_KINDS__INIT;
    for (size_t i = 0; i < counts->kind_count; i++) {
        (void)add_kind(m, counts->kinds[i].name, counts->kinds[i].count);
    }
    return &m->pb;
}

bool devices_message_read(const Fly__V1__DeviceKinds *pb, struct devices *out)
{
    memset(out, 0, sizeof *out);
    for (size_t i = 0; pb != NULL && i < pb->n_kinds; i++) {
        const Fly__V1__DeviceKind *kind = pb->kinds[i];
        if (!devices_add_kind(out, kind->name, kind->count, kind->numbers)) {
            return false;
        }
    }
    return true;
}

bool device_counts_message_read(const Fly__V1__DeviceKinds *pb, struct device_counts *out)
{
    memset(out, 0, sizeof *out);
    for (size_t i = 0; pb != NULL && i < pb->n_kinds; i++) {
        const Fly__V1__DeviceKind *kind = pb->kinds[i];
        if (device_counts_find(out, kind->name) != NULL ||
            !device_counts_put(out, kind->name, kind->count)) {
            return false;
        }
    }
    return true;
}

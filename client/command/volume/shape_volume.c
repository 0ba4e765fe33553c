#include "client/command/volume/shape_volume.h"

#include "client/lib/output/shape.h"
#include "client/lib/volume/space.h"
#include "proto/base/time.h"

json_t *shape_volume(const Fly__V1__HostVolume *v)
{
    json_t *snapshots = json_array();
    json_t *vms = json_array();
    json_t *apps = json_array();
    char time[FLY_TIME_TEXT_SIZE];

    for (size_t i = 0; i < v->n_snapshots; i++) {
        fly_time_format(v->snapshots[i]->time_ms, time);
        (void)json_array_append_new(
            snapshots, json_pack("{s:I, s:s, s:I}", "number", (json_int_t)v->snapshots[i]->number,
                                 "made_at", time, "bytes", (json_int_t)v->snapshots[i]->bytes));
    }
    for (size_t i = 0; i < v->n_vms; i++) {
        (void)json_array_append_new(vms, shape_text(v->vms[i]));
    }
    for (size_t i = 0; i < v->n_apps; i++) {
        (void)json_array_append_new(apps, shape_text(v->apps[i]));
    }
    return json_pack(
        "{s:o, s:o, s:o, s:o, s:I, s:o, s:o, s:o, s:b, s:I, s:o, s:I, s:b, s:I, s:o, s:o, s:o}",
        "name", shape_text(v->name), "user", shape_text(v->subject), "machine",
        shape_text(v->machine), "region", shape_text(v->region), "size_bytes",
        (json_int_t)v->size_bytes, "vm", shape_text(v->vm), "vm_name", shape_text(v->vm_name),
        "snapshots", snapshots, "busy", (int)v->busy, "percent", (json_int_t)v->percent, "failed",
        shape_text(v->failed), "used_bytes", (json_int_t)v->used_bytes, "thin", (int)v->thin,
        "growing_to_bytes", (json_int_t)v->growing_to_bytes, "vms", vms, "apps", apps, "free_bytes",
        volume_free_json(v));
}

#include "node/platform/runtime/agent/volume/moment.h"

#include <stdio.h>
#include <string.h>

#include "node/platform/runtime/agent/volume/volume.h"
#include "proto/base/append.h"
#include "proto/base/id.h"
#include "proto/model/image_stream.h"

enum { STAMP_TEXT_SIZE = 2 * IMAGE_STAMP_SIZE + 1 };

enum fly_status moment_check(struct agent *a, const Fly__V1__OpenVolumeTransfer *q,
                             struct fly_error *error)
{
    struct volume volume;

    if (q->n_volumes == 0 || q->n_volumes > IMAGE_MOMENT_VOLUMES_MAX || q->snapshot != 0) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "one moment needs 1 to %d volumes, and no snapshot",
                             IMAGE_MOMENT_VOLUMES_MAX);
    }
    for (size_t i = 0; i < q->n_volumes; i++) {
        const Fly__V1__StampedVolume *v = q->volumes[i];
        /* the order of the names is also the order of the locks */
        if ((i > 0 && strcmp(q->volumes[i - 1]->name, v->name) >= 0) ||
            (v->stamp.len != 0 && v->stamp.len != IMAGE_STAMP_SIZE)) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "the volumes must be sorted by name, and a stamp has %d bytes",
                                 IMAGE_STAMP_SIZE);
        }
        if (!volume_read(a, q->subject, v->name, &volume) || volume.pb.size_bytes == 0) {
            return fly_error_set(error, FLY_NOT_FOUND, "the host has no volume '%.64s'", v->name);
        }
    }
    return FLY_OK;
}

bool moment_start(struct agent *a, struct child_run *child, const Fly__V1__OpenVolumeTransfer *q,
                  const char *words, int stream)
{
    char list[IMAGE_MOMENT_VOLUMES_MAX * (VOLUME_NAME_SIZE + STAMP_TEXT_SIZE) + 1] = "";
    char limit[VOLUME_NUMBER_SIZE];
    size_t size = 0;

    for (size_t i = 0; i < q->n_volumes; i++) {
        const Fly__V1__StampedVolume *v = q->volumes[i];
        char stamp[STAMP_TEXT_SIZE] = "";
        if (v->stamp.len > 0) {
            fly_hex_encode(v->stamp.data, IMAGE_STAMP_SIZE, stamp);
        }
        fly_text_append(list, sizeof list, &size, "%s:%s ", v->name, stamp);
    }
    (void)snprintf(limit, sizeof limit, "%u", q->pause_limit_ms);
    return volume_script_run(a, child, "moment", q->subject,
                             (const char *const[]){list, limit, NULL}, words, stream);
}

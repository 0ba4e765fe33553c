#include "client/lib/app_output/old_copy.h"

#include <stdio.h>
#include <string.h>

static long long seconds(int64_t span_ms)
{
    return (span_ms + 999) / 1000;
}

bool old_copy_needs_owner(const Fly__V1__VolumeCopy *copy)
{
    return strcmp(copy->lead, "ahead") == 0 || strcmp(copy->lead, "unknown") == 0;
}

const char *old_copy_describe(const Fly__V1__VolumeCopy *copy, char out[static OLD_COPY_TEXT_SIZE])
{
    out[0] = '\0';
    if (strcmp(copy->lead, "unknown") == 0) {
        (void)snprintf(out, OLD_COPY_TEXT_SIZE,
                       "may have an unknown amount of writes that the volume lacks");
    } else if (strcmp(copy->lead, "ahead") == 0) {
        (void)snprintf(out, OLD_COPY_TEXT_SIZE,
                       "may have up to %lld s of writes that the volume lacks, which exceeds the "
                       "bound of %lld s",
                       seconds(copy->lead_ms), seconds(copy->max_loss_ms));
    } else if (copy->lead_unsynced) {
        (void)snprintf(out, OLD_COPY_TEXT_SIZE, "may have unsynced writes that the volume lacks");
    } else if (copy->lead_ms > 0) {
        (void)snprintf(out, OLD_COPY_TEXT_SIZE,
                       "may have up to %lld s of writes that the volume lacks",
                       seconds(copy->lead_ms));
    }
    return out;
}

const Fly__V1__VolumeCopy *old_copy_last_resort(const Fly__V1__VolumeGroup *g)
{
    const Fly__V1__VolumeCopy *latest = NULL;

    if (g->standby != NULL && g->standby->time_ms != 0) {
        return g->standby;
    }
    for (size_t i = 0; i < g->n_others; i++) {
        const Fly__V1__VolumeCopy *copy = g->others[i];
        const bool has_data = copy->old ? copy->size_bytes != 0 : copy->time_ms != 0;
        if (has_data && (latest == NULL || copy->time_ms > latest->time_ms)) {
            latest = copy;
        }
    }
    return latest;
}

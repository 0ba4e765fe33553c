#include "node/placement/core/place.h"

#include <string.h>

#include "proto/base/time.h"

/* Of several the one in the region: two hosts may have made one of a name at the same moment. */
static const Fly__V1__HostVolume *find(const Fly__V1__VolumesReply *told, const char *owner,
                                       const char *name, const char *region)
{
    const Fly__V1__HostVolume *found = NULL;

    for (size_t i = 0; i < told->n_volumes; i++) {
        const Fly__V1__HostVolume *v = told->volumes[i];
        if (strcmp(v->name, name) != 0 || strcmp(v->subject, owner) != 0) {
            continue;
        }
        bool here = strcmp(v->region, region) == 0;
        bool better = found == NULL || (here && strcmp(found->region, region) != 0) ||
                      (here && v->slice < found->slice);
        found = better ? v : found;
    }
    return found;
}

static enum fly_status check(const Fly__V1__Workload *w, const Fly__V1__Volume *wanted,
                             const Fly__V1__HostVolume *has, const char *region,
                             struct fly_error *error)
{
    char size[FLY_TIME_TEXT_SIZE];

    if (strcmp(has->region, region) != 0) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "volume '%s' is on machine %s in region %s: launch there, or use "
                             "another volume",
                             has->name, has->machine, has->region);
    }
    /* a release from before the volume grew must still run; `flyrpc deploy` checks new ones */
    if (w->release == NULL && !has->thin && wanted->size_bytes != 0 &&
        wanted->size_bytes < has->size_bytes) {
        fly_size_format(has->size_bytes, size);
        return fly_error_set(
            error, FLY_FAILED_PRECONDITION,
            "volume '%s' already exists with size %s, and cannot shrink: omit the size", has->name,
            size);
    }
    return FLY_OK;
}

enum fly_status volumes_place(const Fly__V1__Workload *w, const char *region,
                              const Fly__V1__VolumesReply *told, uint32_t *slice,
                              struct fly_error *error)
{
    const Fly__V1__HostVolume *first = NULL;

    for (size_t i = 0; i < w->n_volumes; i++) {
        const Fly__V1__HostVolume *has = find(told, w->owner, w->volumes[i]->name, region);
        if (has != NULL && check(w, w->volumes[i], has, region, error) != FLY_OK) {
            return error->status;
        }
        if (has != NULL && first != NULL && has->slice != first->slice) {
            return fly_error_set(
                error, FLY_FAILED_PRECONDITION,
                "volume '%s' is on machine %s, and '%s' on %s: a VM's volumes must be on one host",
                first->name, first->machine, has->name, has->machine);
        }
        first = first != NULL ? first : has;
    }
    *slice = first != NULL ? first->slice : 0;
    return FLY_OK;
}

#include "client/lib/volume/missing.h"

#include <stdio.h>
#include <string.h>

#define CAUSE(name) FLY__V1__MISSING_VOLUME_CAUSE__MISSING_VOLUME_##name

const Fly__V1__MissingVolume *volume_find_missing(const Fly__V1__VolumesReply *list,
                                                  const char *name)
{
    for (size_t i = 0; i < list->n_missing; i++) {
        if (strcmp(list->missing[i]->name, name) == 0) {
            return list->missing[i];
        }
    }
    return NULL;
}

bool volume_is_away(const Fly__V1__MissingVolume *missing)
{
    return missing->cause == CAUSE(HOST_ABSENT);
}

const char *volume_absent_host(const Fly__V1__VolumesReply *list, const char *name)
{
    const Fly__V1__MissingVolume *missing = volume_find_missing(list, name);

    if (missing != NULL && volume_is_away(missing)) {
        return missing->host;
    }
    return !list->all_recorded && list->n_unreachable > 0 ? list->unreachable[0] : NULL;
}

const char *volume_missing_text(const Fly__V1__MissingVolume *missing,
                                char out[static MISSING_VOLUME_TEXT_SIZE])
{
    if (volume_is_away(missing)) {
        (void)snprintf(out, MISSING_VOLUME_TEXT_SIZE,
                       "volume '%.63s' of %.63s is on host %.63s, which is absent", missing->name,
                       missing->subject, missing->host);
    } else {
        (void)snprintf(out, MISSING_VOLUME_TEXT_SIZE,
                       "volume '%.63s' of %.63s %s host %.63s: restore it, or give it up with "
                       "`flyrpc volume remove`",
                       missing->name, missing->subject,
                       missing->cause == CAUSE(HOST_REMOVED) ? "was lost with"
                                                             : "has vanished from",
                       missing->host);
    }
    return out;
}

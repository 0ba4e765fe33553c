/* old_copy - what an old copy of a volume may have that the volume lacks, in words. */
#ifndef FLY_CLIENT_LIB_APP_OUTPUT_OLD_COPY_H
#define FLY_CLIENT_LIB_APP_OUTPUT_OLD_COPY_H

#include <stdbool.h>

#include "fly/v1/standby.pb-c.h"

enum { OLD_COPY_TEXT_SIZE = 200 };

/* Whether the copy may be ahead by more than the bound, so that only its owner removes it. */
bool old_copy_needs_owner(const Fly__V1__VolumeCopy *copy);
/* Completes "the old copy …". Empty: its host does not tell, or the copy is not ahead at all. */
const char *old_copy_describe(const Fly__V1__VolumeCopy *copy, char out[static OLD_COPY_TEXT_SIZE]);
/* The copy to fall back on if the group's primary is lost: a complete standby, or else the latest
 * other copy with data. NULL: no host that answered has one. */
const Fly__V1__VolumeCopy *old_copy_last_resort(const Fly__V1__VolumeGroup *g);

#endif

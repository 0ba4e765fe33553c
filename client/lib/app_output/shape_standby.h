/*
 * shape_standby - standbys and old copies of volumes as JSON. The caller frees the results.
 */
#ifndef FLY_CLIENT_LIB_APP_OUTPUT_SHAPE_STANDBY_H
#define FLY_CLIENT_LIB_APP_OUTPUT_SHAPE_STANDBY_H

#include <jansson.h>

#include "fly/v1/standby.pb-c.h"

json_t *shape_volume_copies(Fly__V1__VolumeCopy *const *copies, size_t count);
json_t *shape_volume_group(const Fly__V1__VolumeGroup *group);
/* Those of one volume. `list` may be NULL. */
json_t *shape_stranded_snapshots(const Fly__V1__ListStandbysReply *list, const char *owner,
                                 const char *volume);
/* "synchronous" or "stale"; NULL: the standby follows in rounds. */
const char *shape_sync_name(Fly__V1__StandbySync sync);

#endif

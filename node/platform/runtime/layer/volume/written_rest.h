/* written_rest - finds a replica's changes that `flyrpc apps keep` leaves out. Shell. */
#ifndef FLY_NODE_RUNTIME_LAYER_VOLUME_WRITTEN_REST_H
#define FLY_NODE_RUNTIME_LAYER_VOLUME_WRITTEN_REST_H

#include "fly/v1/trash.pb-c.h"

/* Sets `left_out` and its count, after written_scan_run. A directory of caches or logs counts once.
 */
void written_rest_describe(Fly__V1__WrittenFiles *files);

#endif

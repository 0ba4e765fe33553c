/* shape_trash - the trash as JSON, for both `flyrpc --json` and the HTTP API. */
#ifndef FLY_CLIENT_SHAPE_TRASH_H
#define FLY_CLIENT_SHAPE_TRASH_H

#include <stdbool.h>

#include "client/lib/output/shape_reply.h"
#include "fly/v1/trash.pb-c.h"

/* "volume", "app", "files", "database" or "unknown" */
const char *shape_trash_kind(Fly__V1__TrashKind kind);
/* An array with one element for each id, the newest first: the entries that some host still has,
 * or with `evicted` those that every host has evicted. The caller owns it. */
json_t *shape_trash_entries(const Fly__V1__TrashReply *reply, bool evicted);
shape_reply shape_trash; /* TrashReply */
/* What each replica has written outside its volumes, from predicted entries. `reply` may be NULL.
 */
json_t *shape_written(const Fly__V1__TrashReply *reply);
json_t *shape_written_reply(const ProtobufCMessage *message);

#endif

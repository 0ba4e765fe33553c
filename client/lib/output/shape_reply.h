/*
 * shape_reply - RPC replies as JSON, for both `flyrpc --json` and the HTTP API. Field names are
 * published: add fields, never rename them.
 */
#ifndef FLY_CLIENT_SHAPE_REPLY_H
#define FLY_CLIENT_SHAPE_REPLY_H

#include <jansson.h>
#include <protobuf-c/protobuf-c.h>

#include "client/lib/output/json_out.h"
#include "fly/v1/edge.pb-c.h"

/* The caller owns the result. NULL: out of memory, or the reply is incomplete. */
typedef json_t *shape_reply(const ProtobufCMessage *message);

shape_reply shape_candidates;  /* CandidatesReply */
shape_reply shape_deleted_log; /* LogsReply */
shape_reply shape_follow_hook; /* FollowHook */
shape_reply shape_stats;       /* StatsReply, without its samples */
shape_reply shape_store;       /* ReplicasReply */

/* The same for a reply with a long list. */
typedef void shape_page(struct json_out *out, const ProtobufCMessage *message);

shape_page shape_put_history; /* HistoryReply */

/* The field `absent` of a reply. */
json_t *shape_absent_peers(Fly__V1__AbsentPeer *const *absent, size_t count);

#endif

/* votes - converts a peer's votes to and from the message that is stored and sent. */
#ifndef FLY_NODE_CLUSTER_FILE_VOTES_H
#define FLY_NODE_CLUSTER_FILE_VOTES_H

#include "fly/v1/machines_file_nodes.pb-c.h"
#include "node/cluster_file/core/agreement.h"
#include "node/server/pool.h"

/* The message is in the pool, and borrows from the votes. */
Fly__V1__FileVotes *file_votes_message(const struct file_votes *votes, struct pool *pool);
/* False: the message is absent or invalid, and *out is unchanged. */
bool file_votes_read(const Fly__V1__FileVotes *m, struct file_votes *out);
bool file_digest_read(ProtobufCBinaryData bytes, struct file_digest *out);

#endif

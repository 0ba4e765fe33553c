/*
 * known_uses - what the users had in each slice when this edge last heard of it.
 *
 * While any quota is set, the edge asks a slice's owner again soon after each of its events. A
 * slice that stops answering then still counts against its users' quotas.
 */
#ifndef FLY_NODE_ADMIN_KNOWN_USES_H
#define FLY_NODE_ADMIN_KNOWN_USES_H

#include "fly/v1/slice.pb-c.h"
#include "node/server/handler.h"
#include "proto/model/quota/quota.h"

/* Adds the subject's last known use of the slice. False: none is known. */
bool known_uses_add(const struct front *f, uint32_t slice, const char *subject,
                    struct quota_use *sum);

/* Reads use number `i`. False: it is invalid. */
bool use_read(const Fly__V1__UsesReply *told, size_t i, struct quota_use *out);

void known_uses_turn(struct front *f, int64_t now_ms);
int64_t known_uses_deadline(const struct front *f);
void known_uses_destroy(struct front *f);

#endif

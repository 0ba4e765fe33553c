/*
 * copies - what this host tells an edge of its copies, and the removal of old ones.
 */
#ifndef FLY_NODE_STANDBY_COPIES_H
#define FLY_NODE_STANDBY_COPIES_H

#include "node/platform/standby/parts.h"

/* The reply is borrowed. It is NULL if, and only if, there is an `error`. */
typedef void copies_done(void *user, uint64_t context, const Fly__V1__StandbyCopiesReply *reply,
                         const char *error);
/* Calls `done` once, perhaps before it returns. The caller has checked the user's rights. */
void copies_answer(struct front *f, const Fly__V1__StandbyCopiesRequest *q, copies_done *done,
                   void *user, uint64_t context);

#endif

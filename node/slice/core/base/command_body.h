/* command_body - the bytes of each type of command, without what entry.c puts before them. Pure. */
#ifndef FLY_NODE_SLICE_CORE_BASE_COMMAND_BODY_H
#define FLY_NODE_SLICE_CORE_BASE_COMMAND_BODY_H

#include "node/slice/core/base/entry.h"

void command_body_put(struct fly_writer *w, const struct command *c);
/* `c` has its type already. False: a type of a newer node. */
bool command_body_get(struct fly_reader *r, struct command *c);

#endif

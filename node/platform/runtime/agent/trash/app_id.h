/* app_id - the id of a destroyed app's entry, which every node derives alike. */
#ifndef FLY_NODE_RUNTIME_AGENT_TRASH_APP_ID_H
#define FLY_NODE_RUNTIME_AGENT_TRASH_APP_ID_H

#include "node/platform/runtime/trash/store.h"

void trash_app_id(const char *owner, const char *name, int64_t destroyed_ms,
                  char out[static TRASH_ID_SIZE]);

#endif

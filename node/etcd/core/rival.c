#include "node/etcd/core/rival.h"

/* A lost peer may return after weeks, with VMs that the other log has destroyed and forgotten. Its
 * log must not undo those weeks, so only its new launches count. */
bool rival_keeps_own(const struct rival_logs *logs)
{
    return logs->served && logs->own_recent > 0 && logs->own_recent >= logs->stored;
}

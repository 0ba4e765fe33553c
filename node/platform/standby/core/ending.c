#include "node/platform/standby/core/ending.h"

#include "proto/base/check.h"

/* The file systems write their cache through the daemon, so the daemon must end last. */
static const enum ending_step steps[] = {ENDING_UNMOUNT, ENDING_END_DAEMON};

enum ending_step ending_step_at(size_t index)
{
    return index < FLY_ARRAY_COUNT(steps) ? steps[index] : ENDING_DONE;
}

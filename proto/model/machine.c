#include "proto/model/machine.h"

const char *machine_state(bool reachable, bool cordoned, uint64_t memory_free_bytes)
{
    if (!reachable) {
        return "unreachable";
    }
    if (cordoned) {
        return "cordoned";
    }
    return memory_free_bytes == 0 ? "full" : "free";
}

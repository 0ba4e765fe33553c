#include "proto/model/machine.h"

const char *machine_state(bool reachable, bool cordoned, enum care_state care,
                          uint64_t memory_free_bytes)
{
    if (!reachable) {
        return "unreachable";
    }
    if (cordoned) {
        return "cordoned";
    }
    if (care == CARE_CLEANING || care == CARE_DOWN) {
        return care == CARE_DOWN ? "down" : "cleaning";
    }
    return memory_free_bytes == 0 ? "full" : "free";
}

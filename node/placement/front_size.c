#include "node/placement/front_size.h"

static bool refuse(struct rpc_call *call, const char *message, const char *hint)
{
    front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, hint,
                 "%s", message);
    return false;
}

bool front_launch_size(struct rpc_call *call, const Fly__V1__LaunchRequest *q,
                       struct launch_spec *spec)
{
    spec->cores = q->cores;
    spec->memory_bytes = q->memory_bytes;
    spec->reservation = RESERVATION_OF(q);
    if (q->whole_machine) {
        return (q->cores == 0 && q->memory_bytes == 0 && q->reserved_millicores == 0 &&
                q->reserved_memory_bytes == 0) ||
               refuse(call, "a whole machine has no size", "omit the cores and the memory");
    }
    if (q->cores < 1) {
        return refuse(call, "cores must be at least 1", "use --cores 1 or more");
    }
    if (launch_memory(spec) < SLICE_VM_MEMORY_MIN) {
        return refuse(call, "memory must be at least 1 MB", "--memory 6 means 6 GB");
    }
    if (!reservation_ok(q->cores, q->memory_bytes, spec->reservation)) {
        return refuse(call, "the reservation does not match the size",
                      "set reserved_memory_bytes to at most memory_bytes, and cores to "
                      "reserved_millicores (0, or at least 10) rounded up");
    }
    return true;
}

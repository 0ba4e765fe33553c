/*
 * A packet of a node or of flyagent. What is decoded is within the bounds that agents rely on, and
 * means the same when it is encoded again.
 */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "node/platform/runtime/agent/message.h"
#include "proto/base/check.h"
#include "proto/base/id.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_vm(const struct agent_vm *vm)
{
    FLY_CHECK(fly_name_ok(vm->name) && vm->turn != 0 && vm->age_ms >= 0 && vm->cores > 0);
    FLY_CHECK(vm->want == VM_WANT_RUN || vm->want == VM_WANT_STOP);
    FLY_CHECK(vm->state != VM_DESTROYED && workload_given(&vm->workload));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t first[MESSAGE_SIZE_MAX];
    static uint8_t second[MESSAGE_SIZE_MAX];
    struct message m;

    if (!message_decode((struct fly_bytes){data, size}, &m)) {
        return 0;
    }
    if (m.kind == MESSAGE_WANT) {
        check_vm(&m.step.vm);
    }
    FLY_CHECK(m.upload.bytes.size <= (m.kind == MESSAGE_TOLD || m.question == AGENT_STAGE
                                          ? AGENT_BYTES_MAX
                                          : ARCHIVE_PIECE_MAX));
    FLY_CHECK(m.kind != MESSAGE_UPLOAD || fly_name_ok(m.upload.subject));
    FLY_CHECK(m.kind != MESSAGE_BEGIN ||
              (strchr(m.place.region, '/') == NULL && strchr(m.place.bind, '/') == NULL));
    size_t told = message_encode(&m, first);
    FLY_CHECK(told <= size && message_decode((struct fly_bytes){first, told}, &m));
    FLY_CHECK(message_encode(&m, second) == told && memcmp(first, second, told) == 0);
    return 0;
}

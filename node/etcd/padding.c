#include "node/etcd/padding.h"

enum { ENTRY_BYTES = 8192 };

void padding_send(struct h2 *h, size_t request_bytes)
{
    /* A packed DeleteRangeRequest for a key that never exists: a Raft entry, but no revision. */
    static const uint8_t request[] = {0x0a, 5, 'n', 'e', 'v', 'e', 'r'};

    for (size_t i = 0; i < request_bytes / ENTRY_BYTES && h2_takes(h); i++) {
        h2_call(h, "/etcdserverpb.KV/DeleteRange", (struct fly_bytes){request, sizeof request}, 0);
    }
}

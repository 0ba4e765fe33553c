#include "node/platform/runtime/agent/trash/app_id.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/bytes.h"
#include "proto/base/id.h"

void trash_app_id(const char *owner, const char *name, int64_t destroyed_ms,
                  char out[static TRASH_ID_SIZE])
{
    char text[3 * TRASH_NAME_SIZE];
    uint8_t hash[crypto_generichash_BYTES_MIN];

    (void)snprintf(text, sizeof text, "%.63s %.63s %" PRId64, owner, name, destroyed_ms);
    (void)crypto_generichash(hash, sizeof hash, (const uint8_t *)text, strlen(text), NULL, 0);
    fly_crockford_encode(fly_load_u64(hash) >> 4, TRASH_ID_DIGITS, out);
}

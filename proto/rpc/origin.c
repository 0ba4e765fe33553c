#include "proto/rpc/origin.h"

#include <arpa/inet.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/bytes.h"

uint64_t rpc_origin_of(const char *remote)
{
    uint8_t bytes[16] = {0};
    uint8_t hash[crypto_generichash_BYTES];
    char host[64];

    (void)snprintf(host, sizeof host, "%s", remote[0] == '[' ? remote + 1 : remote);
    host[strcspn(host, remote[0] == '[' ? "]" : ":")] = '\0';
    if (inet_pton(AF_INET6, host, bytes) == 1) {
        memset(bytes + 7, 0, sizeof bytes - 7);
    } else if (inet_pton(AF_INET, host, bytes + 12) != 1) {
        return 0; /* a socket of this machine */
    }
    (void)crypto_generichash(hash, sizeof hash, bytes, sizeof bytes, NULL, 0);
    return fly_load_u64(hash) | 1;
}

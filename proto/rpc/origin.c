#include "proto/rpc/origin.h"

#include <arpa/inet.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/bytes.h"

uint64_t rpc_origin_of(const char *remote)
{
    static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff}; /* IPv4, at a listener of IPv6 */
    uint8_t bytes[16] = {0};
    uint8_t hash[crypto_generichash_BYTES];
    char host[64];

    (void)snprintf(host, sizeof host, "%s", remote[0] == '[' ? remote + 1 : remote);
    host[strcspn(host, remote[0] == '[' ? "]" : ":")] = '\0';
    if (inet_pton(AF_INET6, host, bytes) == 1) {
        if (memcmp(bytes, mapped, sizeof mapped) == 0) {
            memset(bytes, 0, sizeof mapped);
        } else {
            memset(bytes + 7, 0, sizeof bytes - 7);
        }
    } else if (inet_pton(AF_INET, host, bytes + 12) != 1) {
        return 0; /* a socket of this machine */
    }
    (void)crypto_generichash(hash, sizeof hash, bytes, sizeof bytes, NULL, 0);
    return fly_load_u64(hash) | 1;
}

/*
 * bench_division - prints how many rows of the cluster's file each slice gets, as a JSON object.
 *
 *   bench_division SLICE... <NAMES
 *
 * tests/bench/peers waits until the cluster has reached this division.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/inventory/assign.h"
#include "proto/base/check.h"

int main(int argc, char **argv)
{
    struct assign_peers peers = {.count = (uint32_t)argc - 1};
    uint32_t rows[ASSIGN_PEERS_MAX] = {0};
    char name[64];

    FLY_CHECK(argc > 1 && peers.count <= ASSIGN_PEERS_MAX);
    for (uint32_t i = 0; i < peers.count; i++) {
        peers.slices[i] = (uint32_t)strtoul(argv[i + 1], NULL, 16);
    }
    while (scanf("%63s", name) == 1) {
        rows[assign_place(&peers, name)]++;
    }
    for (uint32_t i = 0; i < peers.count; i++) {
        (void)printf("%c\"%s\":%" PRIu32, i == 0 ? '{' : ',', argv[i + 1], rows[i]);
    }
    (void)puts("}");
    return 0;
}

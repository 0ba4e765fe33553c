/*
 * bench_etcd - the control of `standby`: transactions that compare one key and put an entry of one
 * launch's size, one at a time, with no node around them. Prints how many there were a second.
 *
 *   bench_etcd SERVERS SECONDS
 */
#include <stdio.h>
#include <stdlib.h>

#include "node/etcd/etcd.h"
#include "node/etcd/txn.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { ENTRY_BYTES = 164 };

static void on_answer(void *user, uint64_t id, struct fly_bytes reply)
{
    struct txn_answer answer;
    struct fly_error error;

    FLY_CHECK(txn_read(REPLICA_APPEND, id, reply, &answer, &error) == FLY_OK && answer.answer.done);
    txn_answer_fini(&answer);
    *(uint64_t *)user = id;
}

int main(int argc, char **argv)
{
    static const uint8_t entry[ENTRY_BYTES];
    const long seconds = argc == 3 ? strtol(argv[2], NULL, 10) : 0;
    struct etcd *etcd = NULL;
    struct fly_error error;
    uint64_t done = 0;

    if (seconds <= 0) {
        (void)fprintf(stderr, "usage: bench_etcd SERVERS SECONDS\n");
        return 64;
    }
    const struct etcd_config config = {
        .loop = uv_default_loop(), .servers = argv[1], .tls = {.ca = "", .cert = "", .key = ""}};
    FLY_CHECK(etcd_create(&etcd, &config, &error) == FLY_OK);
    for (const int64_t end_ms = fly_clock_boot_ms() + 1000 * seconds;
         fly_clock_boot_ms() < end_ms;) {
        const struct replica_ask ask = {
            .kind = REPLICA_APPEND, .index = done + 1, .data = {entry, sizeof entry}};
        etcd_txn(etcd, txn_pack("bench/", &ask), ask.index, on_answer, &done);
        while (done < ask.index) {
            (void)uv_run(config.loop, UV_RUN_ONCE);
        }
    }
    (void)printf("%ld\n", (long)done / seconds);
    return 0;
}

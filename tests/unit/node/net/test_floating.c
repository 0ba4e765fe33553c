/* floating: hosts and their kernels on a simulated link, with deaths, partitions and loss. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/platform/net/lan/floating.h"
#include "proto/base/rng.h"

enum { HOSTS = 4, STEP_MS = 50, EXPIRY_SLACK_MS = 300, SEEDS = 2000, NOBODY = HOSTS };

static const uint8_t floating_address[4] = {10, 0, 0, 50};

struct host {
    struct floating floating;
    bool runs; /* its process */
    bool eligible;
    unsigned side;    /* of a partition */
    int64_t until_ms; /* its kernel has the address */
    int64_t tick_ms;
};

static struct link {
    struct host hosts[HOSTS];
    int64_t now_ms;
    unsigned router; /* the host to which a router on side 0 sends */
    unsigned takes;
    unsigned loss_per_mille;
    struct fly_rng rng;
} link;

static bool has(unsigned i)
{
    return link.hosts[i].until_ms > link.now_ms;
}

static unsigned holders(void)
{
    unsigned count = 0;

    for (unsigned i = 0; i < HOSTS; i++) {
        count += has(i) && link.hosts[i].side == 0;
    }
    return count;
}

static void start(unsigned i)
{
    struct host *h = &link.hosts[i];

    floating_init(&h->floating, floating_address, (const uint8_t[]){2, 0, 0, 0, 0, (uint8_t)i});
    h->runs = h->eligible = true;
    h->tick_ms = link.now_ms + (int64_t)fly_rng_below(&link.rng, FLOATING_TICK_MS);
}

static void reset(uint64_t seed)
{
    link = (struct link){.router = NOBODY};
    fly_rng_seed(&link.rng, seed);
}

static void transmit(unsigned from, const struct floating_step *step)
{
    const bool broadcast = step->to[0] == 0xff;
    const bool announcement = memcmp(step->arp + 14, floating_address, 4) == 0;

    link.router = announcement && link.hosts[from].side == 0 ? from : link.router;
    for (unsigned k = 0; k < HOSTS; k++) {
        if (k == from || link.hosts[k].side != link.hosts[from].side ||
            !(broadcast || step->to[5] == k) || fly_rng_chance(&link.rng, link.loss_per_mille)) {
            continue;
        }
        floating_receive(&link.hosts[k].floating, (struct fly_bytes){step->arp, sizeof step->arp},
                         broadcast);
        if (has(k) && !announcement) {
            const uint8_t reply[FLOATING_ARP_SIZE] = {0, 1, 8, 0, 6,          4,  0, 2, 2,
                                                      0, 0, 0, 0, (uint8_t)k, 10, 0, 0, 50};
            floating_receive(&link.hosts[from].floating, (struct fly_bytes){reply, sizeof reply},
                             false);
        }
    }
}

static void run_for(int64_t ms)
{
    for (const int64_t end_ms = link.now_ms + ms; link.now_ms < end_ms; link.now_ms += STEP_MS) {
        for (unsigned i = 0; i < HOSTS; i++) {
            struct host *h = &link.hosts[i];
            if (!h->runs || link.now_ms < h->tick_ms) {
                continue;
            }
            h->tick_ms = link.now_ms + FLOATING_TICK_MS;
            const struct floating_step step = floating_tick(&h->floating, h->eligible);
            link.takes += step.renew && !has(i);
            h->until_ms = step.release ? 0
                          : step.renew
                              ? link.now_ms + (int64_t)FLOATING_LIFETIME_S * 1000 + EXPIRY_SLACK_MS
                              : h->until_ms;
            if (step.send) {
                transmit(i, &step);
            }
        }
    }
}

static void expect_one_holder(const char *what, uint64_t seed)
{
    if (holders() != 1 || link.router == NOBODY || !has(link.router) ||
        !link.hosts[link.router].runs || !link.hosts[link.router].eligible) {
        fail_msg("seed %llu, %s: %u holders, and the router uses host %u", (unsigned long long)seed,
                 what, holders(), link.router);
    }
}

static void test_the_address_moves_once_and_within_five_seconds(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        reset(seed);
        for (unsigned i = 0; i < HOSTS; i++) {
            start(i);
        }
        run_for(3000 + (int64_t)fly_rng_below(&link.rng, 1000));
        expect_one_holder("the start", seed);
        const unsigned lost = link.router;
        link.hosts[lost].runs = seed % 3 != 0;
        link.hosts[lost].eligible = seed % 3 != 1;
        link.hosts[lost].side = seed % 3 == 2;
        run_for(4500);
        expect_one_holder("a loss", seed);
        link.hosts[lost].side = 0;
        link.hosts[lost].until_ms = 0;
        start(lost);
        run_for(10000);
        assert_int_equal(link.takes, 2);
    }
}

static void test_another_device_keeps_its_address(void **state)
{
    (void)state;
    reset(1);
    start(0);
    link.hosts[3].until_ms = INT64_MAX;
    run_for(60000);
    assert_int_equal(link.takes, 0);

    link.hosts[3].side = 1;
    run_for(2000);
    assert_true(has(0));
    link.hosts[3].side = 0;
    run_for(6000);
    assert_false(has(0));
}

static void test_one_holder_remains_after_faults(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        reset(seed);
        link.loss_per_mille = 400;
        for (int round = 0; round < 20; round++) {
            const unsigned i = (unsigned)fly_rng_below(&link.rng, HOSTS);
            if (fly_rng_chance(&link.rng, 500)) {
                start(i);
            }
            link.hosts[i].runs = link.hosts[i].runs && fly_rng_chance(&link.rng, 800);
            link.hosts[i].side = (unsigned)fly_rng_below(&link.rng, 3);
            run_for((int64_t)fly_rng_below(&link.rng, 3000));
        }
        link.loss_per_mille = 0;
        for (unsigned i = 0; i < HOSTS; i++) {
            link.hosts[i].side = 0;
            if (!link.hosts[i].runs) {
                start(i);
            }
        }
        run_for(6000);
        expect_one_holder("after faults", seed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_address_moves_once_and_within_five_seconds),
        cmocka_unit_test(test_another_device_keeps_its_address),
        cmocka_unit_test(test_one_holder_remains_after_faults),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

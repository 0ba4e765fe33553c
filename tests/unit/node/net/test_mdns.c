/* mdns: responders of one or two clusters on a simulated link, and single packets. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "node/platform/net/lan/mdns.h"
#include "proto/base/rng.h"

enum { EDGES = 4, STEP_MS = 10, CLIENT = 200, SEEDS = 100 };

struct edge {
    struct mdns *mdns; /* NULL: dead */
    struct mdns_address address;
    unsigned side; /* of a partition */
};

/* What a client has heard about "shop". */
struct heard {
    unsigned probes;
    unsigned answers;
    unsigned goodbyes;
    unsigned unicasts;
    unsigned by; /* the last byte of the last answer's address */
    int64_t first_answer_ms;
};

static struct link {
    struct edge edges[EDGES];
    int64_t now_ms;
    struct heard heard;
    unsigned conflicts;
    unsigned packets;
    unsigned loss_per_mille;
    struct fly_rng rng;
} link;

static const struct mdns_name shop[] = {{"shop"}};

static struct mdns_address address(unsigned last)
{
    return (struct mdns_address){4, {10, 0, 0, (uint8_t)last}};
}

static void count_conflict(void *user, const char *label, const struct mdns_address *rival)
{
    (void)user;
    (void)label;
    (void)rival;
    link.conflicts++;
}

static void kill_edge(unsigned i)
{
    free(link.edges[i].mdns);
    link.edges[i].mdns = NULL;
}

static int reset(void **state)
{
    (void)state;
    for (unsigned i = 0; i < EDGES; i++) {
        kill_edge(i);
    }
    link = (struct link){.now_ms = 1000};
    return 0;
}

/* `cluster` has a bit for each edge of the same cluster. */
static void introduce(unsigned i, unsigned cluster)
{
    struct mdns_address siblings[EDGES];
    uint32_t count = 0;

    for (unsigned k = 0; k < EDGES; k++) {
        if (k != i && (cluster >> k & 1) != 0) {
            siblings[count++] = address(k + 1);
        }
    }
    mdns_set_siblings(link.edges[i].mdns, siblings, count, (int64_t)i * 30, link.now_ms);
}

static void start_edge(unsigned i, unsigned cluster)
{
    struct edge *e = &link.edges[i];

    e->address = address(i + 1);
    e->mdns = mdns_init(calloc(1, mdns_size()), &e->address, count_conflict, NULL);
    introduce(i, cluster);
    mdns_set_names(e->mdns, shop, 1, link.now_ms);
}

static void listen_as_client(const struct mdns_peer *to, struct fly_bytes packet)
{
    struct mdns_reader r;
    struct mdns_item item;
    struct heard *h = &link.heard;

    assert_true(mdns_read_header(&r, packet));
    h->unicasts += to->port != 0;
    while (mdns_read_item(&r, &item)) {
        const bool is_shop = strcmp(item.label, "shop") == 0 && item.type == MDNS_TYPE_A;
        h->probes += is_shop && item.section == MDNS_AUTHORITY;
        if (is_shop && item.section == MDNS_ANSWER) {
            h->first_answer_ms = h->answers == 0 ? link.now_ms : h->first_answer_ms;
            h->answers += item.ttl_s != 0;
            h->goodbyes += item.ttl_s == 0;
            h->by = item.data.data[3];
        }
    }
    assert_int_equal(r.bytes.offset, packet.size);
}

static void multicast(const struct mdns_peer *from, unsigned side, struct fly_bytes packet)
{
    for (unsigned k = 0; k < EDGES; k++) {
        if (link.edges[k].mdns != NULL && link.edges[k].side == side &&
            !fly_rng_chance(&link.rng, link.loss_per_mille)) {
            mdns_receive(link.edges[k].mdns, from, packet, link.now_ms);
        }
    }
}

static void run_for(int64_t ms)
{
    uint8_t packet[MDNS_SEND_MAX];
    struct mdns_peer to;

    for (const int64_t end_ms = link.now_ms + ms; link.now_ms < end_ms; link.now_ms += STEP_MS) {
        for (unsigned i = 0; i < EDGES; i++) {
            const struct edge *e = &link.edges[i];
            size_t size = 0;
            while (e->mdns != NULL && mdns_deadline(e->mdns) <= link.now_ms &&
                   (size = mdns_next(e->mdns, link.now_ms, &to, packet)) > 0) {
                link.packets++;
                listen_as_client(&to, (struct fly_bytes){packet, size});
                if (to.port == 0) {
                    multicast(&(struct mdns_peer){e->address, MDNS_PORT, true}, e->side,
                              (struct fly_bytes){packet, size});
                }
            }
        }
    }
}

/* `known`: the edge whose record the client has cached; 0: none. */
static void ask(const char *label, uint16_t port, bool on_link, unsigned known)
{
    uint8_t packet[MDNS_SEND_MAX];
    struct fly_writer w = fly_writer_over(packet, sizeof packet);
    const struct mdns_address cached = address(known);

    link.heard = (struct heard){.answers = 0};
    mdns_put_header(&w, &(struct mdns_header){.id = 7, .counts = {1, known != 0}});
    mdns_put_question(&w, label, MDNS_TYPE_A);
    if (known != 0) {
        mdns_put_address(&w, label, &cached, MDNS_TTL_S, false);
    }
    multicast(&(struct mdns_peer){address(CLIENT), port, on_link}, 0,
              (struct fly_bytes){packet, w.size});
}

static enum mdns_state state_of(unsigned i)
{
    return mdns_find(link.edges[i].mdns, "shop");
}

static void test_probes_announces_and_says_goodbye(void **state)
{
    (void)state;
    start_edge(0, 1);
    ask("shop", MDNS_PORT, true, 0);
    run_for(700);
    assert_int_equal(state_of(0), MDNS_PROBING);
    assert_int_equal(link.heard.probes, 3);
    assert_int_equal(link.heard.answers, 0);
    run_for(60000);
    assert_int_equal(state_of(0), MDNS_ANSWERED);
    assert_int_equal(link.heard.answers, 2);
    assert_true(mdns_deadline(link.edges[0].mdns) == INT64_MAX);

    ask("SHOP", MDNS_PORT, true, 0);
    run_for(STEP_MS);
    assert_int_equal(link.heard.answers, 1);
    mdns_set_names(link.edges[0].mdns, NULL, 0, link.now_ms);
    ask("shop", MDNS_PORT, true, 0);
    run_for(5000);
    assert_int_equal(link.heard.goodbyes, 1);
    assert_int_equal(link.heard.answers, 0);
    assert_int_equal(state_of(0), MDNS_ABSENT);
}

static void test_queries(void **state)
{
    static const struct {
        const char *what;
        const char *label;
        uint16_t port;
        bool on_link;
        unsigned known, answers, unicasts;
    } rows[] = {
        {"a query", "shop", MDNS_PORT, true, 0, 1, 0},
        {"another name", "shops", MDNS_PORT, true, 0, 0, 0},
        {"a known answer", "shop", MDNS_PORT, true, 1, 0, 0},
        {"a known answer of another edge", "shop", MDNS_PORT, true, 2, 1, 0},
        {"a one-shot query", "shop", 40000, true, 0, 1, 1},
        {"a one-shot query from another subnet", "shop", 40000, false, 0, 0, 0},
    };

    (void)state;
    start_edge(0, 1);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        run_for(5000);
        ask(rows[i].label, rows[i].port, rows[i].on_link, rows[i].known);
        run_for(2000);
        if (link.heard.answers != rows[i].answers || link.heard.unicasts != rows[i].unicasts) {
            fail_msg("%s: %u answers", rows[i].what, link.heard.answers);
        }
    }
    link.packets = 0;
    for (int i = 0; i < 300; i++) {
        ask("shop", MDNS_PORT, true, 0);
        run_for(STEP_MS);
    }
    assert_int_equal(link.packets, 3); /* one a second */
}

static void test_one_edge_answers_and_the_next_takes_over(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 3; i++) {
        start_edge(i, 7);
    }
    for (unsigned i = 0; i < 3; i++) {
        run_for(5000);
        const int64_t asked_ms = link.now_ms;
        ask("shop", MDNS_PORT, true, 0);
        run_for(2000);
        assert_int_equal(link.heard.answers, 1);
        assert_int_equal(link.heard.by, i + 1);
        assert_true(link.heard.first_answer_ms - asked_ms <= 100);
        kill_edge(i);
    }
    assert_int_equal(link.conflicts, 0);
}

static void test_the_first_owner_keeps_a_name(void **state)
{
    (void)state;
    start_edge(0, 1);
    run_for(5000);
    start_edge(1, 2);
    run_for(100000);
    assert_int_equal(state_of(0), MDNS_ANSWERED);
    assert_int_equal(state_of(1), MDNS_CONFLICT);
    assert_int_equal(link.conflicts, 1);
    assert_int_equal(link.heard.by, 1);
    kill_edge(0);
    run_for(MDNS_RETRY_MS + 1000);
    assert_int_equal(state_of(1), MDNS_ANSWERED);
}

static void test_a_late_introduction_ends_a_conflict(void **state)
{
    (void)state;
    start_edge(0, 3);
    run_for(5000);
    introduce(0, 1);
    start_edge(1, 2);
    run_for(1000);
    assert_int_equal(state_of(1), MDNS_CONFLICT);
    introduce(0, 3);
    introduce(1, 3);
    run_for(1000);
    assert_int_equal(state_of(1), MDNS_ANSWERED);
}

static void test_simultaneous_probes(void **state)
{
    (void)state;
    start_edge(0, 1);
    start_edge(1, 2);
    run_for(5000);
    assert_int_equal(state_of(0), MDNS_CONFLICT); /* the later address wins */
    assert_int_equal(state_of(1), MDNS_ANSWERED);
}

static void test_ten_thousand_names(void **state)
{
    enum { COUNT = 10000 };
    struct mdns_name *names = calloc(COUNT, sizeof *names);

    (void)state;
    for (unsigned i = 0; i < COUNT; i++) {
        (void)snprintf(names[i].label, sizeof names[i].label, "%0*u", i < COUNT / 2 ? 63 : 5, i);
    }
    start_edge(0, 1);
    mdns_set_names(link.edges[0].mdns, names, COUNT, link.now_ms);
    run_for(800);
    for (unsigned i = 0; i < COUNT; i++) {
        assert_int_equal(mdns_find(link.edges[0].mdns, names[i].label), MDNS_ANSWERED);
    }
    free(names);
}

/* Two clusters want one name through restarts, partitions and loss. Afterwards one has it. */
static void simulate(uint64_t seed)
{
    fly_rng_seed(&link.rng, seed);
    const unsigned first = 1 + (unsigned)fly_rng_below(&link.rng, 14);
    unsigned owners = 0;

    link.loss_per_mille = 300;
    for (unsigned round = 0; round < 12 + EDGES; round++) {
        const unsigned i = round < EDGES ? round : (unsigned)fly_rng_below(&link.rng, EDGES);
        if (round < EDGES || fly_rng_chance(&link.rng, 500)) {
            kill_edge(i);
            start_edge(i, (first >> i & 1) != 0 ? first : ~first);
        }
        link.edges[i].side = (unsigned)fly_rng_below(&link.rng, 2);
        ask("shop", MDNS_PORT, true, 0);
        run_for((int64_t)fly_rng_below(&link.rng, 1500));
    }
    link.loss_per_mille = 0;
    for (unsigned i = 0; i < EDGES; i++) {
        link.edges[i].side = 0;
    }
    for (int second = 0; second < 80; second += 5) {
        ask("shop", MDNS_PORT, true, 0);
        run_for(5000);
    }
    for (unsigned i = 0; i < EDGES; i++) {
        owners |= (unsigned)(state_of(i) == MDNS_ANSWERED) << i;
    }
    if (owners != first && owners != (~first & 15)) {
        fail_msg("seed %llu: the edges %#x answer, and the first cluster is %#x",
                 (unsigned long long)seed, owners, first);
    }
}

static void test_two_clusters_settle(void **state)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        (void)reset(state);
        simulate(seed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_probes_announces_and_says_goodbye, reset, reset),
        cmocka_unit_test_setup_teardown(test_queries, reset, reset),
        cmocka_unit_test_setup_teardown(test_one_edge_answers_and_the_next_takes_over, reset,
                                        reset),
        cmocka_unit_test_setup_teardown(test_the_first_owner_keeps_a_name, reset, reset),
        cmocka_unit_test_setup_teardown(test_a_late_introduction_ends_a_conflict, reset, reset),
        cmocka_unit_test_setup_teardown(test_simultaneous_probes, reset, reset),
        cmocka_unit_test_setup_teardown(test_ten_thousand_names, reset, reset),
        cmocka_unit_test_setup_teardown(test_two_clusters_settle, reset, reset),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

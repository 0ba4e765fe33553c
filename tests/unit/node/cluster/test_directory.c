/* directory: which member leads which slice, and how members' addresses read. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/cluster/peers/directory.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"

static struct gossip_member member(uint8_t number, uint32_t roles, uint32_t tag, uint64_t epoch)
{
    struct gossip_member m = {.state = GOSSIP_ALIVE};

    m.credential.id.bytes[0] = number;
    m.credential.roles = roles;
    m.credential.slice_tag = tag;
    m.meta.serving = true;
    if (tag != 0) {
        m.meta.slices[m.meta.slice_count++] = (struct gossip_slice){.tag = tag, .epoch = epoch};
    }
    return m;
}

/* The number of the slice's leader; 0: none is known. */
static unsigned leader(const struct directory *d, uint32_t tag)
{
    const struct gossip_member *m = directory_owner(d, tag);

    return m != NULL ? m->credential.id.bytes[0] : 0;
}

static void test_leaders(void **state)
{
    struct directory d;

    (void)state;
    directory_init(&d);
    assert_int_equal(leader(&d, 7), 0);
    d.members[0] = member(1, NODE_ROLE_PEER | NODE_ROLE_EDGE, 7, 3);
    d.members[1] = member(2, NODE_ROLE_EDGE, 7, 9); /* no peer: its claim is nothing */
    d.members[2] = member(3, NODE_ROLE_PEER, 8, 1);
    directory_update(&d, 3);
    assert_int_equal(leader(&d, 7), 1);
    assert_int_equal(leader(&d, 8), 3);
    assert_int_equal(leader(&d, 9), 0);

    d.members[3] = member(4, NODE_ROLE_PEER, 7, 4); /* a later epoch leads, wherever it stands */
    directory_update(&d, 4);
    assert_int_equal(leader(&d, 7), 4);
    d.members[3].meta.slices[0].epoch = 2; /* and an older word does not take it back */
    directory_update(&d, 4);
    assert_int_equal(leader(&d, 7), 4);

    d.members[0].state = GOSSIP_DEAD; /* a dead leader stays named */
    d.members[0].meta.slices[0].epoch = 5;
    directory_update(&d, 4);
    assert_int_equal(leader(&d, 7), 1);
    d.members[0].meta.slice_count = 0; /* a restarting one tells nothing of its slice for a while */
    directory_update(&d, 4);
    assert_int_equal(leader(&d, 7), 1);
    directory_update(&d, 0); /* reaped */
    assert_int_equal(leader(&d, 7), 0);
    assert_non_null(directory_slice(&d, 7));
    directory_fini(&d);
}

/* Another node leads a slice only if it and the slice's own share their logs. */
static void test_others_lead(void **state)
{
    struct directory d;

    (void)state;
    directory_init(&d);
    d.members[0] = member(2, NODE_ROLE_PEER, 8, 1);
    d.members[0].meta.slices[d.members[0].meta.slice_count++] =
        (struct gossip_slice){.tag = 7, .epoch = 9};
    directory_update(&d, 1);
    assert_int_equal(leader(&d, 7), 0);
    d.members[0].meta.shares = true;
    directory_update(&d, 1); /* its own node is not known */
    assert_int_equal(leader(&d, 7), 2);
    assert_null(directory_host(&d, 7));

    d.members[1] = member(1, NODE_ROLE_PEER, 7, 3);
    directory_update(&d, 2); /* it is, and its log is its own */
    assert_int_equal(leader(&d, 7), 1);
    d.members[1].meta.shares = true;
    directory_update(&d, 2);
    assert_int_equal(leader(&d, 7), 2);
    assert_int_equal(directory_host(&d, 7)->credential.id.bytes[0], 1);
    d.members[1].meta.slices[0].epoch = 10; /* it is back */
    directory_update(&d, 2);
    assert_int_equal(leader(&d, 7), 1);
    directory_fini(&d);
}

/* Each member's clock, [0] this node's; the cluster's of it; what is said of [0] and of the last.
 */
static void test_clocks(void **state)
{
    static const int64_t minute_ms = 60000;
    static const int64_t wall_ms = 1795262400000;
    static const struct {
        const char *what;
        int count;
        int64_t minutes[4];
        int64_t cluster;
        const char *own;
        const char *last;
    } rows[] = {
        {"alone", 1, {0}, 0, "", ""},
        {"nobody can tell", 2, {0, 10}, 0, "", "10 min ahead of the responding node"},
        {"the last is wrong", 3, {0, 0, -10}, 0, "", "10 min behind the other nodes"},
        {"this one is wrong", 3, {0, 180, 180}, 180, "3 h behind the other nodes", ""},
        {"two are wrong", 4, {0, 0, -10, 4320}, 0, "", "3 d ahead of the other nodes"},
        {"half of them are", 4, {0, 10, 0, 10}, 0, "", "10 min ahead of the other nodes"},
    };
    struct directory d;
    char text[DIRECTORY_CLOCK_SIZE];

    (void)state;
    directory_init(&d);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        for (int k = 0; k < rows[i].count; k++) {
            d.members[k] = member((uint8_t)(k + 1), NODE_ROLE_PEER, 0, 0);
            d.members[k].self = k == 0;
            d.members[k].told_clock = k != 0;
            d.members[k].clock_ms = wall_ms + rows[i].minutes[k] * minute_ms;
        }
        directory_pass_time(&d, 5000, wall_ms + 5000);
        directory_update(&d, (uint32_t)rows[i].count);
        directory_clock_text(&d, &d.members[0], text);
        bool right = d.clock_ms == wall_ms + rows[i].cluster * minute_ms &&
                     strstr(text, rows[i].own) != NULL &&
                     (text[0] == '\0') == (rows[i].own[0] == '\0');
        directory_clock_text(&d, &d.members[rows[i].count - 1], text);
        if (!right || strstr(text, rows[i].last) == NULL) {
            fail_msg("%s: %ld, %s", rows[i].what, (long)(d.clock_ms - wall_ms), text);
        }
    }
    /* of three, this node's own is set: the cluster's time stays, and it is known at once */
    d.members[2].clock_ms = d.members[1].clock_ms;
    directory_update(&d, 3);
    assert_int_equal(d.clock_ms, wall_ms + 10 * minute_ms);
    directory_pass_time(&d, 6000, wall_ms + 6000 + 600 * minute_ms);
    assert_int_equal(d.clock_ms, wall_ms + 10 * minute_ms);
    assert_int_equal(directory_clock_ahead_ms(&d, &d.members[0]), 590 * minute_ms);
    directory_fini(&d);
}

static void test_slices_have_a_maximum(void **state)
{
    struct directory d;

    (void)state;
    directory_init(&d);
    for (uint32_t i = 0; i < DIRECTORY_MEMBERS_MAX; i++) {
        d.members[i] = member(1, NODE_ROLE_PEER, i + 1, 1);
    }
    directory_update(&d, DIRECTORY_MEMBERS_MAX + 1);
    assert_int_equal(d.member_count, DIRECTORY_MEMBERS_MAX);
    assert_int_equal(d.slice_count, DIRECTORY_SLICES_MAX);
    assert_int_equal(d.slices_lost, DIRECTORY_MEMBERS_MAX - DIRECTORY_SLICES_MAX);
    assert_int_equal(leader(&d, DIRECTORY_SLICES_MAX), 1);
    assert_int_equal(leader(&d, DIRECTORY_SLICES_MAX + 1), 0);
    directory_fini(&d);
}

static void test_serves(void **state)
{
    static const struct {
        enum gossip_state state;
        bool serving;
        bool expected;
    } rows[] = {
        {GOSSIP_ALIVE, true, true}, {GOSSIP_ALIVE, false, false}, {GOSSIP_SUSPECT, true, false},
        {GOSSIP_DEAD, true, false}, {GOSSIP_LEFT, true, false},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct gossip_member m = member(1, NODE_ROLE_PEER, 1, 1);
        m.state = rows[i].state;
        m.meta.serving = rows[i].serving;
        assert_int_equal(directory_serves(&m), rows[i].expected);
    }
    assert_string_equal(directory_state_name(GOSSIP_SUSPECT), "suspect");
    assert_string_equal(directory_state_name((enum gossip_state)99), "unknown");
}

static void test_texts(void **state)
{
    static const uint8_t v4[16] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 10, 0, 0, 5};
    static const uint8_t v6[16] = {0xfd, [15] = 5};
    struct gossip_member m = member(1, NODE_ROLE_PEER, 1, 1);
    char text[DIRECTORY_URL_SIZE];

    (void)state;
    memcpy(m.meta.address.ip, v4, sizeof v4);
    m.meta.address.port = 7400;
    m.meta.rpc_port = 7401;
    directory_rpc_url(&m, text);
    assert_string_equal(text, "tcp://10.0.0.5:7401");
    directory_gossip_text(&m, text);
    assert_string_equal(text, "10.0.0.5:7400");
    directory_pub_url(&m, text);
    assert_string_equal(text, "");
    directory_http_url(&m, text);
    assert_string_equal(text, "");
    m.meta.http_port = 7403;
    directory_http_url(&m, text);
    assert_string_equal(text, "http://10.0.0.5:7403");
    m.meta.https = true;
    directory_http_url(&m, text);
    assert_string_equal(text, "https://10.0.0.5:7403");
    memcpy(m.meta.address.ip, v6, sizeof v6);
    m.meta.tls = true;
    m.meta.pub_port = 7402;
    directory_rpc_url(&m, text);
    assert_string_equal(text, "tls+tcp://[fd00::5]:7401");
    directory_pub_url(&m, text);
    assert_string_equal(text, "tcp://[fd00::5]:7402");
    directory_nng_url(&m, text);
    assert_string_equal(text, "");
    m.meta.nng_port = 7405;
    directory_nng_url(&m, text);
    assert_string_equal(text, "nng+tls+tcp://[fd00::5]:7405");
}

/* Cookies know no ports. */
static void test_vms_do_not_share_the_host_of_a_dashboard(void **state)
{
    (void)state;
    assert_string_equal(directory_vm_host("127.0.0.1"), "127.0.0.2");
    assert_string_equal(directory_vm_host("127.0.1.1"), "127.0.0.2");
    assert_string_equal(directory_vm_host("[::1]"), "127.0.0.2");
    assert_string_equal(directory_vm_host("::1"), "127.0.0.2");
    assert_string_equal(directory_vm_host("10.0.0.5"), "10.0.0.5");
    assert_string_equal(directory_vm_host("[fd00::1]"), "[fd00::1]");
}

static bool has_role(const struct gossip_member *m, const void *role)
{
    return directory_serves(m) && (m->credential.roles & *(const uint32_t *)role) != 0;
}

static void test_the_lowest_eligible_id_acts(void **state)
{
    const uint32_t peer = NODE_ROLE_PEER;
    const uint32_t admit = NODE_ROLE_ADMIT;
    struct directory d;

    (void)state;
    directory_init(&d);
    d.members[0] = member(200, NODE_ROLE_PEER, 0, 0);
    d.members[1] = member(1, NODE_ROLE_EDGE, 0, 0);
    d.members[2] = member(5, NODE_ROLE_PEER, 0, 0);
    d.members[3] = member(5, NODE_ROLE_PEER, 0, 0);
    d.members[2].credential.id.bytes[NODE_ID_SIZE - 1] = 1;
    directory_update(&d, 4);
    const struct node_id *last = &d.members[0].credential.id;
    assert_null(directory_acting(&d, has_role, &admit));
    assert_ptr_equal(directory_acting(&d, has_role, &peer), &d.members[3]);
    assert_int_equal(directory_rank(&d, &d.members[3].credential.id, SIZE_MAX, has_role, &peer), 0);
    assert_int_equal(directory_rank(&d, last, SIZE_MAX, has_role, &peer), 2);
    assert_int_equal(directory_rank(&d, last, 1, has_role, &peer), 1);
    d.members[3].state = GOSSIP_DEAD;
    assert_ptr_equal(directory_acting(&d, has_role, &peer), &d.members[2]);
    assert_int_equal(directory_rank(&d, last, SIZE_MAX, has_role, &peer), 1);
    directory_fini(&d);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_vms_do_not_share_the_host_of_a_dashboard),
        cmocka_unit_test(test_leaders),
        cmocka_unit_test(test_others_lead),
        cmocka_unit_test(test_clocks),
        cmocka_unit_test(test_slices_have_a_maximum),
        cmocka_unit_test(test_serves),
        cmocka_unit_test(test_the_lowest_eligible_id_acts),
        cmocka_unit_test(test_texts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

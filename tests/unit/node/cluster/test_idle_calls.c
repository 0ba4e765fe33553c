/* How often an idle node calls the others. This file stands in for the links. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "fly/v1/slice.pb-c.h"
#include "node/auth/feature_state.h"
#include "node/auth/holder_exchange.h"
#include "node/auth/key_holder.h"
#include "node/cluster/peers/hosts.h"
#include "node/server/forward.h"

enum { PEERS_MAX = 64, TURN_MS = 500, EXCHANGE_MS = 10000, SETTLED_MS = 100000, SPAN_MS = 480000 };

struct call {
    links_done *done; /* NULL: none is open */
    void *user;
    uint64_t context;
};

static struct {
    struct directory directory;
    struct auth_state auth;
    struct key_view keys;
    struct front front;
    struct call open[PEERS_MAX];
    unsigned calls[PEERS_MAX];
    bool is_host[PEERS_MAX];
    bool fails[PEERS_MAX];
    unsigned busy_turns;
    int64_t now_ms;
} w;

const struct feature auth_feature;

void *feature_state(const struct front *f, const struct feature *feature)
{
    (void)f;
    (void)feature;
    return &w.auth;
}

bool key_holder_proof_valid(const struct front *f, const struct node_id *node,
                            ProtobufCBinaryData proof)
{
    (void)f;
    (void)node;
    (void)proof;
    return true;
}

static void open_call(const struct node_id *to, struct call call)
{
    assert_null(w.open[to->bytes[0]].done);
    w.open[to->bytes[0]] = call;
    w.calls[to->bytes[0]]++;
}

bool front_send(struct front *f, const struct remote_call *remote, links_done *done, void *user,
                uint64_t context)
{
    (void)f;
    open_call(&remote->to->credential.id, (struct call){done, user, context});
    return true;
}

enum fly_status links_call(struct links *l, const struct node_id *id,
                           const struct rpc_method *method, const ProtobufCMessage *request,
                           const struct rpc_call_options *options, int64_t now_ms, links_done *done,
                           void *user, uint64_t context)
{
    (void)l;
    (void)method;
    (void)request;
    (void)options;
    (void)now_ms;
    open_call(id, (struct call){done, user, context});
    return FLY_OK;
}

static void answer_all(void)
{
    Fly__V1__Host host = FLY__V1__HOST__INIT;
    Fly__V1__HostReply message = FLY__V1__HOST_REPLY__INIT;
    bool was_busy = false;

    for (uint32_t i = 0; i < PEERS_MAX; i++) {
        const struct call call = w.open[i];
        struct rpc_reply reply = {.status = w.fails[i] ? FLY_UNAVAILABLE : FLY_OK,
                                  .message = &message.base};
        if (call.done != NULL) {
            w.open[i].done = NULL;
            message.slice = i + 1;
            message.host = w.is_host[i] ? &host : NULL;
            call.done(call.user, call.context, &reply);
            was_busy = true;
        }
    }
    w.busy_turns += was_busy;
}

static void add_peer(void)
{
    const uint32_t i = w.directory.member_count;

    w.directory.members[i] = (struct gossip_member){
        .state = GOSSIP_ALIVE,
        .generation = 1,
        .credential = {.id.bytes = {(uint8_t)i},
                       .roles = NODE_ROLE_PEER | NODE_ROLE_ADMIT,
                       .slice_tag = i + 1},
        .meta = {.serving = true, .slice_count = 1, .slices = {{.tag = i + 1, .epoch = 1}}}};
    directory_update(&w.directory, i + 1);
}

static int begin(void **state)
{
    (void)state;
    memset(&w, 0, sizeof w);
    directory_init(&w.directory);
    w.front.config.directory = &w.directory;
    w.front.config.keys = &w.keys;
    w.keys.issuer_count = 1;
    w.now_ms = 1000;
    return 0;
}

static int end(void **state)
{
    (void)state;
    directory_fini(&w.directory);
    return 0;
}

/* Counts anew for so long. */
static void run(void (*turn)(void *), void *what, int64_t span_ms)
{
    memset(w.calls, 0, sizeof w.calls);
    w.busy_turns = 0;
    for (const int64_t end_ms = w.now_ms + span_ms; w.now_ms < end_ms; w.now_ms += TURN_MS) {
        turn(what);
        answer_all();
    }
}

/* --- the facts of hosts --- */

static void hosts_turn(void *hosts)
{
    hosts_tick(hosts, w.now_ms);
    assert_true(hosts_deadline(hosts) > w.now_ms);
}

static struct hosts *make_hosts(void)
{
    return hosts_create(
        &(struct hosts_config){.directory = &w.directory, .links = (struct links *)&w});
}

static void test_hosts_are_asked_together(void **state)
{
    struct hosts *hosts = make_hosts();

    (void)state;
    for (uint32_t i = 0; i < 25; i++) {
        w.is_host[i] = true;
        add_peer();
        run(hosts_turn, hosts, TURN_MS);
        assert_int_equal(w.calls[i], 1);
    }
    run(hosts_turn, hosts, SETTLED_MS);
    run(hosts_turn, hosts, SPAN_MS);
    for (uint32_t i = 0; i < 25; i++) {
        assert_int_equal(w.calls[i], SPAN_MS / HOSTS_EVERY_MS);
    }
    assert_int_equal(w.busy_turns, SPAN_MS / HOSTS_EVERY_MS);
    hosts_destroy(hosts);
}

static void test_only_a_certain_non_host_is_asked_seldom(void **state)
{
    enum { NO_HOST, STARTING, FORMER_HOST, FAILING, COUNT };
    struct hosts *hosts = make_hosts();

    (void)state;
    for (uint32_t i = 0; i < COUNT; i++) {
        add_peer();
    }
    w.directory.members[STARTING].meta.serving = false;
    w.is_host[FORMER_HOST] = w.fails[FAILING] = true;
    run(hosts_turn, hosts, SETTLED_MS);
    w.is_host[FORMER_HOST] = false;
    run(hosts_turn, hosts, SPAN_MS);
    assert_int_equal(w.calls[NO_HOST], SPAN_MS / HOSTS_NONE_MS);
    for (uint32_t i = STARTING; i < COUNT; i++) {
        assert_int_equal(w.calls[i], SPAN_MS / HOSTS_EVERY_MS);
    }
    w.directory.members[NO_HOST].generation++;
    run(hosts_turn, hosts, TURN_MS);
    assert_int_equal(w.calls[NO_HOST], 1);
    hosts_destroy(hosts);
}

static bool describe_own(void *is_open, struct host_facts *out)
{
    out->slice = *(bool *)is_open ? 1 : 0;
    return *(bool *)is_open;
}

static void test_a_host_that_opens_late_is_known_at_once(void **state)
{
    bool is_open = false;
    uint32_t count = 0;
    struct hosts *hosts = hosts_create(&(struct hosts_config){.directory = &w.directory,
                                                              .links = (struct links *)&w,
                                                              .own = describe_own,
                                                              .user = &is_open});

    (void)state;
    add_peer();
    w.directory.members[0].meta.serving = false;
    run(hosts_turn, hosts, HOSTS_EVERY_MS);
    assert_int_equal(hosts_all(hosts, &count)[0].slice, 0);
    is_open = w.is_host[0] = w.directory.members[0].meta.serving = true;
    run(hosts_turn, hosts, TURN_MS);
    assert_int_equal(hosts_all(hosts, &count)[0].slice, 1);
    assert_int_equal(w.calls[0], 1);
    run(hosts_turn, hosts, TURN_MS);
    assert_int_equal(w.calls[0], 0);
    hosts_destroy(hosts);
}

/* --- the records of key holders --- */

static int64_t interval_ms(const struct front *f, bool proved)
{
    (void)f;
    (void)proved;
    return EXCHANGE_MS;
}

static const ProtobufCMessage *make_request(struct front *f, size_t index, struct pool *pool)
{
    (void)f;
    (void)index;
    (void)pool;
    return NULL;
}

static ProtobufCBinaryData proof_in(const ProtobufCMessage *reply)
{
    return ((const Fly__V1__HostReply *)reply)->issuer_proof;
}

static void take_reply(struct front *f, size_t index, const ProtobufCMessage *reply)
{
    (void)f;
    (void)index;
    (void)reply;
}

static void exchange_turn(void *exchange)
{
    (void)holder_exchange_turn(exchange, w.now_ms);
}

static struct holder_exchange *make_exchange(void)
{
    static const struct exchange_kind kind = {.interval_ms = interval_ms,
                                              .request = make_request,
                                              .proof = proof_in,
                                              .reply = take_reply};
    static struct holder_exchange x;
    static uint8_t notes[HOLDERS_MAX];

    holder_exchange_init(&x, &w.front, &kind, notes, sizeof notes[0]);
    return &x;
}

static void test_holders_keep_their_rate(void **state)
{
    struct holder_exchange *x = make_exchange();

    (void)state;
    for (uint32_t count = 2; count <= PEERS_MAX; count *= 2) {
        while (w.directory.member_count < count) {
            add_peer();
        }
        run(exchange_turn, x, SETTLED_MS);
        run(exchange_turn, x, SPAN_MS);
        for (uint32_t i = 0; i < count; i++) {
            assert_int_equal(w.calls[i] * count, (count < 8 ? count : 8) * SPAN_MS / EXCHANGE_MS);
        }
    }

    /* A change goes out at once, also during a call, and a failure does not postpone the next try.
     */
    w.fails[3] = true;
    holder_exchange_hurry(x);
    exchange_turn(x);
    holder_exchange_hurry(x);
    answer_all();
    run(exchange_turn, x, EXCHANGE_MS + TURN_MS);
    for (uint32_t i = 0; i < PEERS_MAX; i++) {
        assert_int_equal(w.calls[i], w.fails[i] ? 2 : 1);
    }
}

static struct holder_exchange *settle_many_holders(void)
{
    struct holder_exchange *x = make_exchange();

    while (w.directory.member_count < PEERS_MAX) {
        add_peer();
    }
    run(exchange_turn, x, SETTLED_MS);
    return x;
}

static void test_holders_that_left_delay_no_call(void **state)
{
    struct holder_exchange *x = settle_many_holders();

    (void)state;
    directory_update(&w.directory, 2);
    run(exchange_turn, x, SETTLED_MS);
    run(exchange_turn, x, SPAN_MS);
    assert_int_equal(w.calls[0], SPAN_MS / EXCHANGE_MS);
}

static void test_a_dropped_key_renews_all_proofs(void **state)
{
    struct holder_exchange *x = settle_many_holders();

    (void)state;
    w.keys.issuers[0].bytes[0] = 1;
    w.keys.issuer_count = 2;
    run(exchange_turn, x, TURN_MS);
    assert_int_equal(w.busy_turns, 0);
    w.keys.issuer_count = 1;
    run(exchange_turn, x, EXCHANGE_MS);
    for (uint32_t i = 0; i < PEERS_MAX; i++) {
        assert_int_equal(w.calls[i], 1);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_hosts_are_asked_together, begin, end),
        cmocka_unit_test_setup_teardown(test_only_a_certain_non_host_is_asked_seldom, begin, end),
        cmocka_unit_test_setup_teardown(test_a_host_that_opens_late_is_known_at_once, begin, end),
        cmocka_unit_test_setup_teardown(test_holders_keep_their_rate, begin, end),
        cmocka_unit_test_setup_teardown(test_holders_that_left_delay_no_call, begin, end),
        cmocka_unit_test_setup_teardown(test_a_dropped_key_renews_all_proofs, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* flyrpc reserve against a scripted edge: renewals that are late or refused. */
#include "tests/unit/support/edge_fixture.h"
#include "tests/unit/support/flyrpc_fixture.h"

#include <poll.h>

#define HELD "flyrpc reserve --lease 5s --timeout 10s -- echo it has started"

static const struct act ok = {.kind = ACT_OK};

enum answer { RENEWED, LATE, REVOKED, ENDED, TIME_UP, UNAVAILABLE, LOST };

static struct {
    const enum answer *answers; /* to two renewals; the second repeats */
    unsigned renewals;
    unsigned releases;
    unsigned cancels;
    bool has_vm; /* the cancelled key */
    bool has_waited;
} script;

static void answer_lease(struct rpc_call *call, Fly__V1__Vm *vm, bool releases)
{
    const enum answer answer = releases ? ENDED : script.answers[script.renewals > 0];
    Fly__V1__LeaseReply reply = FLY__V1__LEASE_REPLY__INIT;

    script.renewals += !releases;
    script.releases += releases;
    if (answer == UNAVAILABLE) {
        refuse(call, &(struct act){.status = FLY_UNAVAILABLE, .reason = R(OWNER_UNREACHABLE)});
        return;
    }
    if (answer == LOST) {
        refuse(call, &(struct act){.status = FLY_NOT_FOUND, .reason = R(NOT_FOUND)});
        return;
    }
    if (answer == LATE) { /* counted from the answer, the time would suffice */
        (void)poll(NULL, 0, 800);
    }
    reply.left_ms = answer == RENEWED ? 5000 : answer == LATE ? 2000 : 0;
    vm->revoked_by = answer == REVOKED ? "ben" : "";
    vm->state = answer == ENDED ? FLY__V1__VM_STATE__VM_STATE_DESTROYED : vm->state;
    reply.vm = vm;
    rpc_call_reply(call, &reply.base);
}

static bool takes_held(struct edge *edge, struct rpc_call *call)
{
    Fly__V1__LaunchReply launched = FLY__V1__LAUNCH_REPLY__INIT;
    Fly__V1__Vm vm = FLY__V1__VM__INIT;

    vm.id = "0123456789ab";
    vm.state = FLY__V1__VM_STATE__VM_STATE_STARTED;
    vm.whole_machine = vm.reserved = vm.held = true;
    launched.vm = &vm;
    (void)pthread_mutex_lock(&edge->lock);
    if (rpc_call_method(call) == &rpc_edge_lease) {
        answer_lease(call, &vm, ((const Fly__V1__LeaseRequest *)rpc_call_request(call))->release);
    } else {
        rpc_call_reply(call, &launched.base);
    }
    (void)pthread_mutex_unlock(&edge->lock);
    return true;
}

static void test_first_renewal(void **state)
{
    static const struct {
        const char *what;
        enum answer answers[2];
        int code;
        const char *says;
        unsigned releases;
    } rows[] = {
        {"renewed", {RENEWED, RENEWED}, 0, "it has started", 1},
        {"a takeover", {UNAVAILABLE, RENEWED}, 0, "it has started", 1},
        {"the time counts from the sending", {LATE, ENDED}, 75, "has not run", 0},
        {"destroyed meanwhile", {REVOKED, REVOKED}, 75, "has not run: ben has destroyed", 1},
        {"ended meanwhile", {ENDED, ENDED}, 75, "has not run", 0},
        {"its slice was given up", {LOST, RENEWED}, 75, "has not run", 0},
        {"no time is left", {TIME_UP, TIME_UP}, 124, "has not run", 1},
    };
    char output[OUTPUT_SIZE];
    struct edge edge;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        edge_start(&edge, &ok, 1);
        (void)pthread_mutex_lock(&edge.lock);
        script.answers = rows[i].answers;
        script.renewals = script.releases = 0;
        edge.takes = takes_held;
        (void)pthread_mutex_unlock(&edge.lock);
        const int code = flyrpc(edge.url, HELD, output);
        edge_stop(&edge);
        if (code != rows[i].code || script.releases != rows[i].releases ||
            strstr(output, rows[i].says) == NULL ||
            (code != 0 && strstr(output, "has started") != NULL)) {
            fail_msg("%s: exit code %d after %u releases: %s", rows[i].what, code, script.releases,
                     output);
        }
    }
}

/* No launch is answered until its key is cancelled. The first Cancel meets the takeover too. */
static bool takes_until_cancelled(struct edge *edge, struct rpc_call *call)
{
    const bool is_cancel = rpc_call_method(call) == &rpc_edge_cancel;

    (void)pthread_mutex_lock(&edge->lock);
    const bool refuses = is_cancel ? script.cancels++ == 0 : script.cancels < 2;
    if (is_cancel && script.has_vm) {
        memcpy(edge->launched.bytes,
               ((const Fly__V1__CancelRequest *)rpc_call_request(call))->key.data, FLY_KEY_SIZE);
    }
    (void)pthread_mutex_unlock(&edge->lock);
    if (refuses) {
        refuse(call, &(struct act){.status = FLY_UNAVAILABLE, .reason = R(OUTCOME_UNKNOWN)});
    }
    return refuses;
}

static void test_waiter_settles_an_unknown_outcome(void **state)
{
    static const struct {
        const char *what;
        bool waits;
        bool key_given;
        bool has_vm;
        enum outcome_step end;
    } rows[] = {
        {"nothing was launched", true, false, false, OUTCOME_NOT_DONE},
        {"the VM exists", true, false, true, OUTCOME_OK},
        {"a user's key is not cancelled", true, true, false, OUTCOME_UNKNOWN},
        {"no waiter", false, false, false, OUTCOME_UNKNOWN},
    };
    struct edge edge;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const struct launching_spec spec = {.region = "SIN",
                                            .name = "",
                                            .timeout_ms = A_WHILE,
                                            .key_given = rows[i].key_given,
                                            .settle_until_ms = rows[i].waits ? INT64_MAX : 0};
        struct launching_result result;
        struct session session;
        edge_start(&edge, &ok, 1);
        (void)pthread_mutex_lock(&edge.lock);
        script.cancels = 0;
        script.has_vm = rows[i].has_vm;
        edge.takes = takes_until_cancelled;
        (void)pthread_mutex_unlock(&edge.lock);
        session_init(&session, edge.url, "");
        launching_run(&session, &spec, &result);
        session_fini(&session);
        edge_stop(&edge);
        if (result.end != rows[i].end ||
            (result.end == OUTCOME_NOT_DONE && !result.failure.retryable) ||
            memcmp(&edge.keys[0], &edge.launched, sizeof edge.launched) != 0) {
            fail_msg("%s: end %d: %s", rows[i].what, (int)result.end, result.failure.message);
        }
        launching_result_fini(&result);
    }
}

/* Launches have an unknown outcome until the client has given up a try and asked about room. */
static bool takes_during_takeover(struct edge *edge, struct rpc_call *call)
{
    (void)pthread_mutex_lock(&edge->lock);
    script.has_waited = script.has_waited || rpc_call_method(call) == &rpc_edge_watch;
    const bool refuses = !script.has_waited && rpc_call_method(call) == &rpc_edge_launch;
    (void)pthread_mutex_unlock(&edge->lock);
    if (refuses) {
        refuse(call, &(struct act){.status = FLY_UNAVAILABLE, .reason = R(OUTCOME_UNKNOWN)});
    }
    return refuses;
}

static void test_waiter_with_a_key_outlasts_a_takeover(void **state)
{
    static const struct {
        const char *wait;
        struct act then;
        int code;
        const char *says;
    } rows[] = {
        {"1m", {.kind = ACT_OK}, 0, "0123456789ab"},
        {"4s",
         {ACT_REFUSE, FLY_RESOURCE_EXHAUSTED, R(REGION_FULL), .retryable = true},
         75,
         "a VM may have been launched"},
        {"1m", {ACT_REFUSE, FLY_FAILED_PRECONDITION, R(KEY_CANCELLED), .retryable = false}, 1, ""},
    };
    char output[OUTPUT_SIZE];
    char line[160];
    struct edge edge;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        edge_start(&edge, &rows[i].then, 1);
        (void)pthread_mutex_lock(&edge.lock);
        script.has_waited = false;
        edge.takes = takes_during_takeover;
        (void)pthread_mutex_unlock(&edge.lock);
        (void)snprintf(line, sizeof line,
                       "flyrpc launch --region SIN --cores 1 --memory 1 --key order-17 "
                       "--timeout 1s --wait-for-room %s",
                       rows[i].wait);
        const int code = flyrpc(edge.url, line, output);
        edge_stop(&edge);
        if (code != rows[i].code || !script.has_waited || edge.cancels != 0 ||
            strstr(output, rows[i].says) == NULL) {
            fail_msg("row %zu: exit code %d: %s", i, code, output);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_first_renewal),
        cmocka_unit_test(test_waiter_settles_an_unknown_outcome),
        cmocka_unit_test(test_waiter_with_a_key_outlasts_a_takeover)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}

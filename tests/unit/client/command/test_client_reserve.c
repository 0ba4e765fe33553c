/* flyrpc reserve against a scripted edge: older edges, and renewals that are late or refused. */
#include "tests/unit/support/edge_fixture.h"
#include "tests/unit/support/flyrpc_fixture.h"

#include <poll.h>

#define HELD "flyrpc reserve --lease 5s --timeout 10s -- echo it has started"

static const struct act ok = {.kind = ACT_OK};

enum answer { RENEWED, LATE, REVOKED, ENDED, TIME_UP, UNAVAILABLE };

static struct {
    const enum answer *answers; /* to two renewals; the second repeats */
    unsigned renewals;
    unsigned releases;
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

static void test_older_edges(void **state)
{
    static const char *const lines[] = {"flyrpc reserve", "flyrpc reserve --cores 1 --memory 1",
                                        "flyrpc reserve --device gpu=1",
                                        "flyrpc launch --region SIN --whole-machine", HELD};
    char output[OUTPUT_SIZE];
    struct edge edge;

    (void)state;
    for (size_t i = 0; i < 2 * FLY_ARRAY_COUNT(lines); i++) {
        const bool says_so = i % 2 == 0; /* or else it only ignores the new fields */
        edge_start(&edge, &ok, 1);
        (void)pthread_mutex_lock(&edge.lock);
        edge.version = says_so ? "0.18.0" : NULL;
        (void)pthread_mutex_unlock(&edge.lock);
        const int code = flyrpc(edge.url, lines[i / 2], output);
        edge_stop(&edge);
        if (code != 75 || edge.at != (says_so ? 0 : 1) || strstr(output, "has started") != NULL ||
            strstr(output, says_so ? "runs a release" : "only a plain allocation") == NULL) {
            fail_msg("%s: exit code %d after %zu launches: %s", lines[i / 2], code, edge.at,
                     output);
        }
    }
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

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_older_edges),
                                       cmocka_unit_test(test_first_renewal)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}

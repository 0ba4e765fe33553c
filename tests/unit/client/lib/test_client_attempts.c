/* The failure that a repeated call reports, for each order of answers and silences. */
#include "client/lib/session/attempts.h"
#include "tests/unit/support/edge_fixture.h"

/* A: the peer is absent. U: the edge does not know the outcome. N: not found. S: the edge stops.
 * h: no answer to HELLO. t: no answer to the request. c: no connection. */
static struct failure attempt(char kind)
{
    struct failure failure = {.status = FLY_UNAVAILABLE, .message = {'<', kind, '>'}};

    failure.connected = kind != 'h' && kind != 'c';
    failure.sent = kind == 't' || kind == 'U';
    if (kind == 'h' || kind == 't') {
        failure.status = FLY_DEADLINE_EXCEEDED;
    } else if (kind != 'c') {
        failure.status = kind == 'N' ? FLY_NOT_FOUND : FLY_UNAVAILABLE;
        failure.reason = kind == 'A'   ? R(OWNER_UNREACHABLE)
                         : kind == 'U' ? R(OUTCOME_UNKNOWN)
                         : kind == 'N' ? R(NOT_FOUND)
                                       : R(STOPPING);
        failure.refusal = fly__v1__refusal__unpack(NULL, 0, (const uint8_t *)"");
    }
    return failure;
}

static void test_orders(void **state)
{
    static const struct {
        const char *attempts;
        bool changes;
        enum fly_status status;
        uint32_t reason;
        const char *words;
    } rows[] = {
        {"hh", true, FLY_DEADLINE_EXCEEDED, 0, "<h>"},
        {"Ah", true, FLY_UNAVAILABLE, R(OWNER_UNREACHABLE), "<A>"},
        {"hAhc", true, FLY_UNAVAILABLE, R(OWNER_UNREACHABLE), "<A>"},
        {"At", false, FLY_UNAVAILABLE, R(OWNER_UNREACHABLE), "<A>"},
        {"tA", false, FLY_UNAVAILABLE, R(OWNER_UNREACHABLE), "<A>"},
        {"At", true, FLY_DEADLINE_EXCEEDED, 0, "taken effect; the last answer was: <A>"},
        {"tAh", true, FLY_DEADLINE_EXCEEDED, 0, "taken effect; the last answer was: <A>"},
        {"tA", true, FLY_UNAVAILABLE, R(OUTCOME_UNKNOWN), "the last answer was: <A>"},
        {"UA", true, FLY_UNAVAILABLE, R(OUTCOME_UNKNOWN), "the last answer was: <A>"},
        {"AUh", true, FLY_UNAVAILABLE, R(OUTCOME_UNKNOWN), "<U>"},
        {"AN", true, FLY_NOT_FOUND, R(NOT_FOUND), "<N>"},
        {"Sc", true, FLY_UNAVAILABLE, 0, "<c>"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct attempts attempts = {0};
        struct failure failure = {0};
        for (const char *at = rows[i].attempts; *at != '\0'; at++) {
            attempts_keep(&attempts, &failure);
            failure = attempt(*at);
            attempts_count(&attempts, rows[i].changes ? &rpc_edge_destroy : &rpc_edge_status,
                           &failure);
        }
        if (attempts_report(&attempts, &failure) != rows[i].status ||
            failure.reason != rows[i].reason || strstr(failure.message, rows[i].words) == NULL ||
            failure.sent != (strpbrk(rows[i].attempts, "tU") != NULL)) {
            fail_msg("%s: status %d, reason %u: %s", rows[i].attempts, (int)failure.status,
                     failure.reason, failure.message);
        }
        failure_fini(&failure);
        attempts_fini(&attempts);
    }
}

static void test_a_launch_stays_unknown(void **state)
{
    static const struct act acts[] = {{.kind = ACT_REFUSE,
                                       .status = FLY_UNAVAILABLE,
                                       .reason = R(OWNER_UNREACHABLE),
                                       .retryable = true},
                                      {.kind = ACT_SILENT}};
    const struct launching_spec spec = {.region = "SIN",
                                        .cores = 1,
                                        .memory_bytes = 1000000000,
                                        .name = "",
                                        .timeout_ms = 2 * (int64_t)A_WHILE};
    struct launching_result result;
    struct failure ignored;
    struct session session;
    static struct edge edge;

    (void)state;
    edge_start(&edge, acts, FLY_ARRAY_COUNT(acts));
    session_init(&session, edge.url, "");
    assert_int_equal(session_connect(&session, ALL_THE_TIME, &ignored), FLY_OK);
    launching_run(&session, &spec, &result);
    assert_int_equal(result.end, OUTCOME_UNKNOWN);
    assert_true(result.has_key);
    assert_non_null(strstr(result.failure.message, "the last answer was"));
    launching_result_fini(&result);
    session_fini(&session);
    edge_stop(&edge);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_orders),
        cmocka_unit_test(test_a_launch_stays_unknown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

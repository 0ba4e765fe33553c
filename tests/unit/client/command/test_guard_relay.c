/* guard_relay: how far each of the client's signals has reached. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/command/reserve/guard_relay.h"
#include "proto/base/check.h"

struct event {
    char to; /* w: the witness, g: the guard, t: the twin, c: the client */
    int64_t at_ms;
    pid_t sender;
};

static void take_due(struct relay *relay, int64_t now_ms, char *reaches, size_t *count)
{
    while (relay_due_ms(relay) <= now_ms) {
        int number = 0;
        reaches[(*count)++] = "cge"[relay_take(relay, &number)];
        assert_int_equal(number, SIGTERM);
    }
}

static void test_senders(void **state)
{
    static const struct {
        struct event events[5];
        const char *reaches; /* c: the client alone, g: the group, e: each process */
    } cases[] = {
        {{{'c', 0, 7}}, "c"},
        {{{'c', 0, 7}, {'c', 1, 7}}, "cc"},
        {{{'w', 0, 7}, {'c', 1, 7}}, "g"},
        {{{'c', 0, 7}, {'c', 20, 7}, {'w', 21, 7}}, "gg"},    /* timeout */
        {{{'c', 0, 7}, {'g', 5, 7}, {'w', 6, 7}}, "e"},       /* systemd */
        {{{'w', 0, 7}, {'g', 5000, 7}, {'c', 9000, 7}}, "e"}, /* Jenkins */
        {{{'g', 0, 7}, {'c', 1, 7}}, "c"},                    /* pidof */
        {{{'w', 0, 7}, {'c', RELAY_ECHO_MS, 8}}, "c"},
        {{{'w', 0, 7}, {'c', 1, 7}, {'w', 2, 0}, {'c', 3, 0}}, "gg"}, /* a terminal closes */
        {{{'c', 0, 7}, {'t', 1, 7}}, "e"},                            /* pkill -f */
        {{{'t', 0, 7}, {'c', 1000, 7}}, "c"},
        {{{'w', 0, 7}, {'c', 1, 7}, {'c', 1000, 7}}, "gc"},
        {{{'c', 0, 7}, {'w', 1000, 7}, {'c', 1001, 7}}, "cg"},
        {{{'w', 0, 7}, {'c', RELAY_MEMORY_MS, 7}}, "c"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        struct relay relay = {0};
        char reaches[8] = "";
        size_t count = 0;
        for (const struct event *e = cases[i].events; e->to != '\0'; e++) {
            const struct relay_signal signal = {.number = SIGTERM, .sender = e->sender};
            take_due(&relay, e->at_ms, reaches, &count);
            if (e->to == 'c') {
                relay_add(&relay, signal, e->at_ms);
            } else {
                relay_seen(&relay,
                           e->to == 'w'   ? RELAY_WITNESS
                           : e->to == 't' ? RELAY_TWIN
                                          : RELAY_GUARD,
                           signal, e->at_ms);
            }
        }
        take_due(&relay, INT64_MAX - 1, reaches, &count);
        assert_string_equal(reaches, cases[i].reaches);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_senders)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* own_address: which addresses a host has, and the words for one that it has not. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/cluster/peers/own_address.h"
#include "proto/base/check.h"

static void test_addresses(void **state)
{
    static const struct {
        const char *rpc;
        const char *gossip;
        const char *missing; /* NULL: none */
    } rows[] = {
        {"127.0.0.1", "127.0.0.1", NULL},
        {"0.0.0.0", "::", NULL},
        {"192.0.2.1", "127.0.0.1", "192.0.2.1"}, /* RFC 5737: nobody's */
        {"127.0.0.1", "2001:db8::1", "2001:db8::1"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct config_run run = {.roles = 0};
        struct fly_error error = {.text = ""};
        assert_true(config_address_parse(rows[i].rpc, 1, &run.rpc));
        assert_true(config_host_parse(rows[i].gossip, &run.gossip));
        enum fly_status status = own_address_wait(&run, 0, &error);
        if ((status == FLY_OK) != (rows[i].missing == NULL) ||
            (rows[i].missing != NULL &&
             strncmp(error.text, rows[i].missing, strlen(rows[i].missing)) != 0)) {
            fail_msg("%s: %s", rows[i].rpc, error.text);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_addresses)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* domain_map: a domain leads only to a backend that has the replicas of its own app. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "node/platform/net/proxy/domain_proxy_parts.h"

static void expect_map(const struct domain_proxy *d, const struct plan *plan, const char *expected)
{
    char *map = domain_proxy_map(d, plan);

    assert_string_equal(map, expected);
    free(map);
}

static void a_name_that_changes_hands_takes_no_domain_along(void **state)
{
    static struct plan plan;
    const struct plan_copy adas = {.name = "shop", .subject = "ada", .vm = 1, .healthy = true};
    const struct plan_copy bobs = {.name = "shop", .subject = "bob", .vm = 2, .healthy = true};
    struct domain_route routes[] = {
        {.name = "*.example.net", .app = "shop", .owner = "bob"},
        {.name = "example.org", .app = "shop", .owner = "ada", .thumbprint = "t"}};
    struct domain_routes all = {.routes = routes, .count = 2};
    const struct domain_proxy d = {.routes = &all};
    struct plan_step step;
    int64_t due_ms = 0;

    (void)state;
    plan_want(&plan, &adas, 1);
    plan_begin(&plan);
    expect_map(&d, &plan, "example.net/ANY nobody:http:\nexample.org b0:http:t\n");
    plan_want(&plan, &bobs, 1); /* ada's replica still serves in that backend */
    expect_map(&d, &plan, "example.net/ANY nobody:http:\nexample.org nobody:http:t\n");
    while (plan_next(&plan, 0, &step, &due_ms)) {
        plan_did(&plan, &step, true, 0);
    }
    expect_map(&d, &plan, "example.net/ANY b0:http:\nexample.org nobody:http:t\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_name_that_changes_hands_takes_no_domain_along),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

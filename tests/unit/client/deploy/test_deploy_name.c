/* deploy_name: the default names of apps. */
#include "client/deploy/source/name.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void test_names(void **state)
{
    char name[FLY_NAME_SIZE];

    (void)state;
    deploy_name_of_path("/srv/My Shop_/", name);
    assert_string_equal(name, "my-shop");
    deploy_name_of_path("git@host:shop.git", name);
    assert_string_equal(name, "shop");
    deploy_name_of_path("/", name);
    assert_string_equal(name, "app");
    deploy_name_of_image("ghcr.io:443/me/shop:3@sha256:00", name);
    assert_string_equal(name, "shop");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_names)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}

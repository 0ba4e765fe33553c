/* The app platform's routes, in a dashboard with the platform and in one without it. */
#include "dash/platform/hooks.h"
#include "tests/unit/support/dash_fixture.h"

#define GOOD "Authorization: Bearer good\r\n"

static bool segments_overlap(const char *a, const char *b)
{
    const size_t size = strcspn(a, "/");

    return *a == '{' || *b == '{' || (size == strcspn(b, "/") && memcmp(a, b, size) == 0);
}

/* Whether some path matches both patterns. */
static bool patterns_overlap(const char *a, const char *b)
{
    for (; a != NULL && b != NULL; a = strchr(a + 1, '/'), b = strchr(b + 1, '/')) {
        if (!segments_overlap(a + 1, b + 1)) {
            return false;
        }
    }
    return a == b;
}

/* So the order of the two tables decides neither which route answers, nor the Allow header. */
static void test_no_path_is_in_both_tables(void **state)
{
    (void)state;
    assert_true(patterns_overlap("/v1/{name}/file", "/v1/machines/{name}"));
    for (const struct api_route *own = api_routes; own->path != NULL; own++) {
        for (const struct api_route *added = api_app_platform.routes; added->path != NULL;
             added++) {
            if (patterns_overlap(own->path, added->path)) {
                fail_msg("%s overlaps %s", own->path, added->path);
            }
        }
    }
}

static void expect(const struct dash *dash, const char *method, const char *path, unsigned status,
                   const char *words)
{
    struct answer a;

    if (dash_ask(dash, method, path, GOOD, NULL, &a) != status ||
        strstr((const char *)a.body, words) == NULL) {
        fail_msg("%s %s: %u %s", method, path, a.status, (const char *)a.body);
    }
    free(a.body);
}

static void test_without_the_platform(void **state)
{
    static const char *const methods[] = {
        [HTTP_GET] = "GET", [HTTP_POST] = "POST", [HTTP_DELETE] = "DELETE", [HTTP_PUT] = "PUT"};
    struct dash_config config = fixture_config();

    (void)state;
    config.platform = NULL;
    struct dash *dash = fixture_dash(&config);
    for (const struct api_route *route = api_app_platform.routes; route->path != NULL; route++) {
        expect(dash, methods[route->method], route->path, 404, "without the app platform");
    }
    expect(dash, "POST", "/v1/hooks/shop", 404, "without the app platform");
    expect(dash, "GET", "/v1/regions", 200, "");
    expect(dash, "PUT", "/v1/vms", 405, "\"GET, POST\"");

    struct browser b = browser_dial(dash, 0);
    assert_int_equal(browser_upgrade(&b, "/v1/vms/abc/terminal", GOOD), 404);
    browser_hang_up(&b);
    dash_destroy(dash);
}

static void test_refusals_with_the_platform(void **state)
{
    const struct dash_config config = fixture_config();
    struct dash *dash = fixture_dash(&config);

    (void)state;
    expect(dash, "GET", "/v1/nothing", 404, "\"no such route: /v1/nothing\"");
    expect(dash, "GET", "/v1/nothing", 404, "see docs/openapi.json");
    expect(dash, "PATCH", "/v1/backups", 405, "\"method not allowed for /v1/backups\"");
    expect(dash, "PATCH", "/v1/backups", 405, "\"POST, GET, PUT, DELETE\"");
    expect(dash, "PUT", "/api/v1/work", 400, "{\"error\":\"unsupported\"}");
    dash_destroy(dash);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_path_is_in_both_tables),
        cmocka_unit_test(test_without_the_platform),
        cmocka_unit_test(test_refusals_with_the_platform),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

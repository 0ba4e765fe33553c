/* Where an image's name leads, a registry's challenge, and the kinds of skopeo's failures. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "client/source/image/head.h"
#include "client/source/image/skopeo.h"
#include "client/source/toml/toml.h"
#include "proto/base/check.h"

#define HUB "[[registry]]\nprefix = 'docker.io'\nlocation = 'lan:5000/hub'\ninsecure = true\n"

static void test_resolve(void **state)
{
    static const struct {
        const char *name;
        const char *settings;
        const char *place; /* "?": only skopeo knows */
    } rows[] = {
        {"nginx", "", "docker.io library/nginx latest"},
        {"nginx:1.27@sha256:00", "", "docker.io library/nginx 1.27"},
        {"ada/shop:2", "", "docker.io ada/shop 2"},
        {"index.docker.io/redis", "", "docker.io library/redis latest"},
        {"localhost/shop", "", "localhost shop latest"},
        {"lan:5000/a/b", "", "lan:5000 a/b latest"},
        {"nginx", HUB, "lan:5000 hub/library/nginx latest insecure"},
        {"docker.io.example/a", HUB, "docker.io.example a latest"},
        {"ada/shop", HUB "[[registry]]\nprefix = 'docker.io/ada'\nlocation = 'b.example'",
         "b.example shop latest"},
        {"nginx", HUB "[[registry]]\nlocation = 'docker.io'", "docker.io library/nginx latest"},
        {"nginx", HUB "[[registry.mirror]]\nlocation = 'near'", "?"},
        {"a.example/b", "[[registry]]\nlocation = 'a.example'\nblocked = true", "?"},
        {"a.example/b", "[[registry]]\nprefix = '*.example'\nblocked = true", "?"},
        {"a.example/b:1", "[[registry]]\nprefix = 'a.example/b:1'\nlocation = 'c.example/d:2'",
         "?"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct fly_error error = {0};
        struct reference found;
        struct toml toml;
        char place[4 * REFERENCE_SIZE];
        json_t *registries = json_array();
        assert_int_equal(toml_read(&toml, rows[i].settings, &error), FLY_OK);
        (void)json_array_extend(registries, json_object_get(toml.root, "registry"));
        reference_resolve(rows[i].name, registries, &found);
        (void)snprintf(place, sizeof place, "%s %s %s%s", found.host, found.repository, found.tag,
                       found.insecure ? " insecure" : "");
        assert_string_equal(found.certain ? place : "?", rows[i].place);
        json_decref(registries);
        toml_fini(&toml);
    }
}

static void test_loopback(void **state)
{
    static const char *const local[] = {"localhost", "localhost:5000", "127.8.0.1:80", "[::1]:80"};
    static const char *const remote[] = {"localhost.example", "127.0.0.1.example", "128.0.0.1", ""};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(local); i++) {
        assert_true(reference_is_loopback(local[i]));
        assert_false(reference_is_loopback(remote[i]));
    }
}

static void test_challenges(void **state)
{
    static const char *const rows[][2] = {
        {"Bearer realm=\"https://a.example/token\",service=\"b.example\",scope=\"c\"",
         "https://a.example/token?scope=repository:ada/shop:pull&service=b.example"},
        {"bearer realm=\"https://a.example/t?v=2\"",
         "https://a.example/t?v=2&scope=repository:ada/shop:pull"},
        {"Basic realm=\"https://a.example/\"", ""},
        {"Bearer realm=\"ftp://a.example/\"", ""},
        {"Bearer realm=\"https://a.example/\r\nOther: b\"", ""},
        {"Bearer service=\"b\"\r\nOther: realm=\"https://a.example/\"", ""},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        char headers[256];
        (void)snprintf(headers, sizeof headers, "HTTP/2 401\r\nwww-authenticate: %s\r\n",
                       rows[i][0]);
        char *url = head_token_url(headers, "ada/shop");
        assert_string_equal(url != NULL ? url : "", rows[i][1]);
        free(url);
    }
}

static void test_faults(void **state)
{
    static const struct {
        const char *message;
        enum skopeo_fault fault;
    } rows[] = {
        {"reading manifest 1 in docker.io/library/a: toomanyrequests: wait", SKOPEO_RATE_LIMIT},
        {"reading manifest 1 in a.example/b: unauthorized: sign in", SKOPEO_UNAUTHORIZED},
        {"reading manifest 1 in a.example/b: requested access to the resource is denied",
         SKOPEO_UNAUTHORIZED},
        {"pinging container registry a: dial tcp 192.0.2.1:443: i/o timeout", SKOPEO_UNREACHABLE},
        {"writing blob: happened during read: unexpected EOF", SKOPEO_INTERRUPTION},
        {"reading blob sha256:429: received unexpected HTTP status: 502 Bad Gateway",
         SKOPEO_INTERRUPTION},
        {"Get \"https://a/v2/\": http: server gave HTTP response to HTTPS client",
         SKOPEO_PLAIN_HTTP},
        {"reading manifest 429 in a.example/timeout: manifest unknown", SKOPEO_OTHER},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        if (skopeo_classify(rows[i].message) != rows[i].fault) {
            fail_msg("%s", rows[i].message);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_resolve), cmocka_unit_test(test_loopback),
        cmocka_unit_test(test_challenges), cmocka_unit_test(test_faults)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}

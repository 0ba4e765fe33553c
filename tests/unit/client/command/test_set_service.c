/* Which Compose service a port on the command line of `apps set` belongs to. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/command/apps/set_service.h"
#include "proto/base/check.h"

static void test_owners(void **state)
{
    static const struct {
        const char *what;
        const char *image; /* of the second service */
        uint32_t port;
        int service; /* -1: none */
    } cases[] = {
        {"the main port", "postgres:16", 80, 0},
        {"a published target", "busybox", 9000, 1},
        {"a port on the edges only", "busybox", 9001, -1},
        {"a database", "postgres:16", 5432, 1},
        {"a database in a registry", "host:5000/library/mariadb@sha256:00", 3306, 1},
        {"the port of another database", "postgres", 3306, -1},
        {"a tool for a database", "postgres-exporter:1", 5432, -1},
    };
    static struct program programs[2];
    static struct deploy_process services[2];
    Fly__V1__Image image = FLY__V1__IMAGE__INIT;
    Fly__V1__PublishedPort published = FLY__V1__PUBLISHED_PORT__INIT;
    Fly__V1__PublishedPort *list[] = {&published};

    (void)state;
    published.port = 9001;
    published.target = 9000;
    services[0].program = &programs[0];
    services[1].program = &programs[1];
    programs[0].workload.port = 80;
    programs[1].workload.port = 80;
    programs[1].workload.image = &image;
    programs[1].workload.publish = list;
    programs[1].workload.n_publish = 1;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        image.name = (char *)(uintptr_t)cases[i].image;
        if (set_service_with_port(services, 2, cases[i].port) !=
            (cases[i].service >= 0 ? &services[cases[i].service] : NULL)) {
            fail_msg("%s", cases[i].what);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_owners)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* app_change_check: the requests that are refused before any node is asked. */
#include "proto/model/ports/subnet.h"
#include "tests/unit/node/apps/fixture.h"

static char long_text[302];

static void test_texts(void **state)
{
    static Fly__V1__AppFollow follow = FLY__V1__APP_FOLLOW__INIT;
    static char *users[1];
    static const struct {
        const char *what;
        char **field;
        const char *value;
        const char *refusal;
    } cases[] = {
        {"a valid deploy", &x.request.owner, "ada", NULL},
        {"an upper-case app name", &x.request.name, "Shop", "invalid app name or owner 'Shop'"},
        {"no app name", &x.request.name, "", "invalid app name"},
        {"an owner with a slash", &x.request.owner, "a/b", "invalid app name or owner 'a/b'"},
        {"a process name with _", &x.web.name, "web_2", NULL},
        {"a process name with a space", &x.web.name, "a b", "invalid process name 'a b'"},
        {"a process name of 64 letters", &x.web.name,
         "abcdefghijklmnopqrstuvwxyzabcdefghijklmnopqrstuvwxyzabcdefghijkl",
         "invalid process name"},
        {"two processes with one name", &x.worker.name, "web", "have the same name or digest"},
        {"two processes with one digest", &x.worker.digest, "aa", "have the same name or digest"},
        {"a digest that would add a label", &x.web.digest, "aa,x=1", "a hexadecimal digest"},
        {"no digest", &x.web.digest, "", "a hexadecimal digest"},
        {"a line break in the Host header", &x.web.probe_host, "a\r\nb: c",
         "invalid architecture, host"},
        {"a long source", &x.release.source, long_text, "are too long"},
        {"a long description", &x.rollout.what, long_text, "are too long"},
        {"a follow without a URL", &follow.url, "", "the followed URL or branch is empty"},
        {"a branch with a line break", &follow.branch, "a\nb", "the followed URL or branch"},
        {"an invalid collaborator", &users[0], "Bob!", "invalid user name 'Bob!'"},
    };

    (void)state;
    memset(long_text, 'x', sizeof long_text - 1);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        reset();
        x.release.n_processes = 2;
        follow.url = TEXT("https://git.example/shop");
        follow.branch = users[0] = TEXT("main");
        x.request.follow = &follow;
        x.request.add = users;
        x.request.n_add = 1;
        *cases[i].field = TEXT(cases[i].value);
        expect(cases[i].what, cases[i].refusal != NULL ? FLY_INVALID_ARGUMENT : FLY_OK,
               cases[i].refusal);
    }
}

static void test_numbers(void **state)
{
    static const struct {
        const char *what;
        uint32_t *field;
        uint32_t value;
        const char *refusal;
    } cases[] = {
        {"no replicas", &x.web.count, 0, NULL},
        {"1,001 replicas in all", &x.web.count, 1000, "limited to 1000 replicas"},
        {"a count that overflows the sum", &x.web.count, UINT32_MAX, "limited to 1000 replicas"},
        {"two replicas with a volume", &x.worker.count, 2, "limited to one replica"},
        {"no cores", &x.web.cores, 0, "needs at least 1 core"},
        {"a process of another release", &x.web.release, 2, "needs the release's number"},
        {"release 0", &x.release.number, 0, "needs a release with a number"},
        {"a fixed host without a volume", &x.web.slice, 1, "invalid architecture, host"},
        {"a routed process", &x.web.subnet, PRIVATE_SUBNET, NULL},
        {"another subnet", &x.web.subnet, 0x0a000000, "the subnet of process web"},
        {"the shortest lease", &x.release.failover_s, 10, NULL},
        {"a lease that is too short", &x.release.failover_s, 9, "from 10 s to 3600 s"},
        {"a lease that is too long", &x.release.failover_s, 3601, "from 10 s to 3600 s"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        reset();
        x.release.n_processes = 2;
        x.release.failover = FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE;
        x.release.failover_s = 60;
        give_volume(&x.worker);
        *cases[i].field = cases[i].value;
        expect(cases[i].what, cases[i].refusal != NULL ? FLY_INVALID_ARGUMENT : FLY_OK,
               cases[i].refusal);
    }
}

static void refused(const char *what, const char *text)
{
    expect(what, FLY_INVALID_ARGUMENT, text);
    assert_null(x.app);
    reset();
}

static void test_shapes(void **state)
{
    (void)state;
    reset();
    x.request.change = CHANGE(NONE);
    refused("no kind", "a known kind");
    x.request.change = (Fly__V1__AppChange)99;
    refused("the kind of a later version", "a known kind");
    x.request.id = 0;
    refused("no id", "an id other than 0");
    x.request.rollout = NULL;
    refused("a deploy without a rollout", "a deploy needs a release");
    x.release.n_processes = 0;
    refused("a release without processes", "1 to 128 processes");
    x.web.subnet = PRIVATE_SUBNET;
    x.web.host_network = true;
    refused("a routed process on the host's network", "the subnet of process web");
    x.request.any_revision = true;
    refused("a deploy for any revision", "needs the revision");
    x.web.memory_bytes = 999999;
    refused("too little memory", "1 MB of memory");
    x.web.cores = 1025;
    expect("too many cores", FLY_FAILED_PRECONDITION, "is limited to 1024 cores");
    assert_int_equal(x.refusal.reason, FLY__V1__REASON__REASON_TOO_LARGE);
    reset();
    x.release.n_processes = 2;
    give_volume(&x.web);
    give_volume(&x.worker);
    refused("two processes with one volume", "cannot share a volume");
    x.rollout.command = &x.worker;
    x.worker.digest = x.web.digest;
    refused("a release command that is a replica", "has the digest of process web");
    x.request.name = TEXT("a-name-that-leaves-no-room-for-the-labels-of-its-replicas");
    x.web.digest = TEXT("0123456789abcdef01234567");
    refused("a long name", "limited to 44 characters");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_texts),
        cmocka_unit_test(test_numbers),
        cmocka_unit_test(test_shapes),
    };
    return cmocka_run_group_tests(tests, NULL, free_fixture);
}

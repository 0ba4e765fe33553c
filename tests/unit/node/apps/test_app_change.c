/* app_change: permissions, quotas, regions, and why a change is refused. */
#include "tests/unit/node/apps/fixture.h"

static char *bob[] = {TEXT("bob")};

static void share_with_bob(void)
{
    prepare(CHANGE(COLLABORATORS));
    x.request.add = bob;
    x.request.n_add = 1;
    assert_true(submit());
}

static void test_permissions(void **state)
{
    static const struct {
        const char *what;
        Fly__V1__AppChange change;
        bool collaborator_may;
    } cases[] = {
        {"deploy", CHANGE(DEPLOY), true},    {"scale", CHANGE(SCALE), true},
        {"stop", CHANGE(STOP), true},        {"start", CHANGE(START), true},
        {"move", CHANGE(MOVE), true},        {"follow", CHANGE(FOLLOW), true},
        {"destroy", CHANGE(DESTROY), false}, {"share", CHANGE(COLLABORATORS), false},
    };
    static const char *const callers[] = {"ada", "root", "bob", "eve"};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        for (size_t k = 0; k < FLY_ARRAY_COUNT(callers); k++) {
            const bool may = k < 2 || (k == 2 && cases[i].collaborator_may);
            reset();
            deploy();
            share_with_bob();
            prepare(cases[i].change);
            x.caller.subject = callers[k];
            x.caller.admin = k == 1;
            expect(cases[i].what, may ? FLY_OK : FLY_PERMISSION_DENIED,
                   may ? NULL : "the app shop belongs to ada, but the token belongs to");
            assert_string_equal(x.app->owner, "ada");
        }
    }
}

static void test_access_ends(void **state)
{
    Fly__V1__AppFollow follow = FLY__V1__APP_FOLLOW__INIT;

    (void)state;
    reset();
    deploy();
    share_with_bob();
    prepare(CHANGE(FOLLOW));
    follow.url = TEXT("https://git.example/shop");
    follow.by = TEXT("ada");
    x.request.follow = &follow;
    x.caller.subject = "bob";
    assert_true(submit());
    assert_string_equal(x.app->follow->by, "bob");
    prepare(CHANGE(COLLABORATORS));
    x.request.remove = bob;
    x.request.n_remove = 1;
    x.caller.subject = "ada";
    assert_true(submit());
    assert_null(x.app->follow);

    share_with_bob();
    prepare(CHANGE(DESTROY));
    assert_true(submit());
    prepare(CHANGE(DEPLOY));
    deploy();
    prepare(CHANGE(STOP));
    x.caller.subject = "bob";
    expect("a collaborator of the destroyed app", FLY_PERMISSION_DENIED, "belongs to ada");
}

static void test_quota(void **state)
{
    static const struct {
        const char *what;
        struct app_use quota;
        struct app_use used; /* including the app's two replicas */
        uint32_t count;
        const char *refusal;
    } cases[] = {
        {"no quota", {0}, {9, 9000, 9 * GB}, 4, NULL},
        {"up to the quota", {4, 4000, 4 * GB}, {2, 2000, 2 * GB}, 4, NULL},
        {"the same count at the quota", {2, 2000, 2 * GB}, {2, 2000, 2 * GB}, 2, NULL},
        {"one VM too many", {3, 0, 0}, {2, 2000, 2 * GB}, 4, "exceeds ada's quota of 3 VMs"},
        {"other VMs count", {4, 0, 0}, {3, 3000, 3 * GB}, 4, "quota of 4 VMs"},
        {"cores", {0, 2000, 0}, {2, 2000, 2 * GB}, 3, "quota of 2 cores"},
        {"memory", {0, 0, 2 * GB}, {2, 2000, 2 * GB}, 3, "quota of 2"},
        {"shrinking above a lowered quota", {1, 1000, GB}, {5, 5000, 5 * GB}, 1, NULL},
    };

    (void)state;
    for (size_t i = 0; i < 2 * FLY_ARRAY_COUNT(cases); i++) {
        const size_t at = i / 2;
        reset();
        x.web.count = 2;
        deploy();
        prepare(i % 2 == 0 ? CHANGE(SCALE) : CHANGE(DEPLOY));
        x.web.count = x.count.count = cases[at].count;
        x.caller.quota = cases[at].quota;
        x.caller.used = cases[at].used;
        expect(cases[at].what, cases[at].refusal != NULL ? FLY_FAILED_PRECONDITION : FLY_OK,
               cases[at].refusal);
    }
}

static void test_regions(void **state)
{
    static const struct {
        const char *what;
        const char *region;
        const char *token_region;
        uint32_t count;
        enum fly_status status;
        const char *result; /* the spread, or the refusal */
    } cases[] = {
        {"anywhere", "", "", 3, FLY_OK, "111"},
        {"one region", "SIN", "", 4, FLY_OK, "220"},
        {"a region in lower case", "fra", "", 2, FLY_OK, "002"},
        {"the first region is preferred", "FRA,any", "", 1, FLY_OK, "001"},
        {"spreading comes before the preference", "FRA,SIN", "", 2, FLY_OK, "101"},
        {"a token narrows any", "any", "FRA", 2, FLY_OK, "002"},
        {"a token for another region", "FRA,SIN", "FRA", 1, FLY_PERMISSION_DENIED,
         "valid only for region FRA, not for SIN"},
        {"a region without hosts", "LAX", "", 1, FLY_FAILED_PRECONDITION,
         "no machine in region LAX runs programs"},
        {"a full region", "FRA", "", 5, FLY_RESOURCE_EXHAUSTED,
         "only 4 of the 5 replicas of web fit"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        reset();
        x.release.region = TEXT(cases[i].region);
        x.caller.region = cases[i].token_region;
        x.web.count = cases[i].count;
        expect(cases[i].what, cases[i].status, cases[i].status != FLY_OK ? cases[i].result : NULL);
        if (cases[i].status == FLY_OK && strcmp(spread(), cases[i].result) != 0) {
            fail_msg("%s: %s", cases[i].what, spread());
        }
    }
}

static void test_region_token_and_other_regions(void **state)
{
    static const struct {
        const char *what;
        const char *region;
        uint32_t count;
        Fly__V1__AppChange change;
        bool allowed;
    } cases[] = {
        {"scale in its region", "SIN", 1, CHANGE(SCALE), true},
        {"stop an app that runs only there", "any", 1, CHANGE(STOP), true},
        {"scale an app that could grow elsewhere", "any", 1, CHANGE(SCALE), false},
        {"destroy replicas elsewhere", "any", 3, CHANGE(DESTROY), false},
        {"deploy over replicas elsewhere", "FRA", 1, CHANGE(DEPLOY), false},
        {"destroy another region's app without replicas", "FRA", 0, CHANGE(DESTROY), false},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        reset();
        x.release.region = TEXT(cases[i].region);
        x.web.count = cases[i].count;
        deploy();
        prepare(cases[i].change);
        x.caller.region = "SIN";
        expect(cases[i].what, cases[i].allowed ? FLY_OK : FLY_PERMISSION_DENIED,
               cases[i].allowed ? NULL : "valid only for region SIN");
    }
}

enum trouble { TOO_LARGE, OTHER_ARCH, CORDONED, EVACUATING, UNREACHABLE, FULL, OTHER_REGION };

static void test_placement_refusals(void **state)
{
    static const struct {
        enum trouble trouble; /* of host 3, the only one in FRA */
        bool volume;          /* on that host */
        enum fly_status status;
        const char *text;
    } cases[] = {
        {TOO_LARGE, false, FLY_FAILED_PRECONDITION, "no host in FRA is large enough for 5 cores"},
        {OTHER_ARCH, false, FLY_FAILED_PRECONDITION, "machine three is amd64, not arm64"},
        {CORDONED, false, FLY_FAILED_PRECONDITION, "machine three is cordoned"},
        {EVACUATING, false, FLY_FAILED_PRECONDITION, "machine three is shutting down"},
        {UNREACHABLE, false, FLY_UNAVAILABLE, "host three is unreachable"},
        {FULL, false, FLY_RESOURCE_EXHAUSTED, "the most available is 0 cores"},
        {CORDONED, true, FLY_FAILED_PRECONDITION, "which has the app's volume, is cordoned"},
        {UNREACHABLE, true, FLY_UNAVAILABLE, "which has the app's volume, is unreachable"},
        {FULL, true, FLY_RESOURCE_EXHAUSTED, "machine three has the app's volume and only 0 cores"},
        {OTHER_REGION, true, FLY_FAILED_PRECONDITION, "three, which is not in region SIN"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        const enum trouble trouble = cases[i].trouble;
        reset();
        x.release.region = trouble == OTHER_REGION ? TEXT("SIN") : TEXT("FRA");
        x.web.cores = trouble == TOO_LARGE ? 5 : 1;
        x.web.arch = trouble == OTHER_ARCH ? TEXT("arm64") : TEXT("");
        x.up[2].cordoned = trouble == CORDONED;
        x.up[2].evacuating = trouble == EVACUATING;
        x.up[2].millicores_free = trouble == FULL ? 0 : 4000;
        if (trouble == UNREACHABLE) {
            lose_host(3, 1000);
        }
        if (cases[i].volume) {
            give_volume(&x.web);
            x.web.slice = 3;
        }
        expect(cases[i].text, cases[i].status, cases[i].text);
    }
}

static void test_other_refusals(void **state)
{
    (void)state;
    reset();
    x.caller.name_taken = "an app of the user bob";
    expect("a taken name", FLY_ALREADY_EXISTS, "the name shop belongs to an app of the user bob");
    prepare(CHANGE(STOP));
    expect("no app", FLY_NOT_FOUND, "no such app: shop");

    reset();
    give_volume(&x.web);
    deploy();
    prepare(CHANGE(SCALE));
    x.count.count = 2;
    expect("two replicas with a volume", FLY_INVALID_ARGUMENT, "limited to one replica");
    x.count.process = TEXT("mail");
    expect("an unknown process", FLY_INVALID_ARGUMENT, "shop has no process 'mail'");
    prepare(CHANGE(CANCEL));
    expect("nothing to cancel", FLY_FAILED_PRECONDITION, "the rollout has already ended");
    prepare(CHANGE(DEPLOY));
    x.release.number = x.web.release = 1;
    expect("a used number", FLY_ABORTED, "release number 1 has already been used");
    prepare(CHANGE(DEPLOY));
    x.request.revision--;
    expect("an old revision", FLY_ABORTED, "shop was changed meanwhile");
    x.request.revision++;
    assert_true(submit());
    prepare(CHANGE(SCALE));
    expect("during a rollout", FLY_ABORTED, "ada is deploying release 2 of shop");
    prepare(CHANGE(CANCEL));
    x.request.number = 1;
    expect("cancelling another rollout", FLY_FAILED_PRECONDITION, "already ended");
}

static void test_follow_progress(void **state)
{
    Fly__V1__AppFollow follow = FLY__V1__APP_FOLLOW__INIT;

    (void)state;
    reset();
    deploy();
    prepare(CHANGE(FOLLOW));
    follow.url = TEXT("https://git.example/shop");
    x.request.follow = &follow;
    assert_true(submit());
    const uint64_t revision = x.app->revision;
    const size_t events = x.app->n_history;
    prepare(CHANGE(FOLLOW));
    x.request.follow = &follow;
    follow.url = TEXT("https://git.example/other");
    follow.commit = TEXT("3f9a1c2");
    follow.since_ms = x.app->follow->since_ms + 1;
    expect("a follow that has ended", FLY_FAILED_PRECONDITION, "no longer follows that branch");
    follow.since_ms--;
    assert_true(submit());
    assert_string_equal(x.app->follow->commit, "3f9a1c2");
    assert_string_equal(x.app->follow->url, "https://git.example/shop");
    assert_int_equal(x.app->revision, revision);
    assert_int_equal(x.app->n_history, events);
}

/* Only a rotation, or the end of following, changes the webhook's secret. */
static void test_hook_salt(void **state)
{
    Fly__V1__AppFollow follow = FLY__V1__APP_FOLLOW__INIT;

    (void)state;
    reset();
    deploy();
    prepare(CHANGE(ROTATE_HOOK));
    expect("no branch", FLY_FAILED_PRECONDITION, "follows no branch");
    prepare(CHANGE(FOLLOW));
    follow.url = TEXT("https://git.example/shop");
    x.request.follow = &follow;
    assert_true(submit());
    const uint64_t first = x.app->follow->hook_salt;
    const int64_t since_ms = x.app->follow->since_ms;
    prepare(CHANGE(ROTATE_HOOK));
    assert_true(submit());
    const uint64_t second = x.app->follow->hook_salt;
    assert_int_not_equal(second, first);
    assert_int_equal(x.app->follow->since_ms, since_ms);
    follow.hook_salt = first;
    prepare(CHANGE(FOLLOW));
    x.request.follow = &follow;
    assert_true(submit());
    assert_int_equal(x.app->follow->hook_salt, second);
    prepare(CHANGE(FOLLOW));
    assert_true(submit());
    prepare(CHANGE(FOLLOW));
    x.request.follow = &follow;
    assert_true(submit());
    assert_true(x.app->follow->hook_salt != first && x.app->follow->hook_salt != second);
}

static void prepare_rehome(void)
{
    static char *web[] = {TEXT("web")};

    prepare(CHANGE(MOVE));
    x.request.services = web;
    x.request.n_services = 1;
    x.request.slice = 2;
}

static void test_restored_volumes(void **state)
{
    (void)state;
    reset();
    give_volume(&x.web);
    x.web.slice = 1;
    deploy();
    lose_host(1, 60000);
    prepare_rehome();
    x.caller.admin = true;
    expect("a host that may return", FLY_FAILED_PRECONDITION, "on a host that was given up");
    x.hosts[0].departed = true;
    x.caller.admin = false;
    expect("the owner", FLY_PERMISSION_DENIED, "a restore needs the scope admin");
    x.caller.admin = true;
    x.request.slice = 1;
    expect("the lost host", FLY_UNAVAILABLE, "host one is unreachable");
    x.request.slice = 2;
    assert_true(submit());
    assert_int_equal(x.app->current->processes[0]->slice, 2);
    assert_int_equal(x.app->n_slots, 1);
    assert_int_equal(x.app->slots[0]->slice, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_permissions),
        cmocka_unit_test(test_access_ends),
        cmocka_unit_test(test_quota),
        cmocka_unit_test(test_regions),
        cmocka_unit_test(test_region_token_and_other_regions),
        cmocka_unit_test(test_placement_refusals),
        cmocka_unit_test(test_other_refusals),
        cmocka_unit_test(test_follow_progress),
        cmocka_unit_test(test_hook_salt),
        cmocka_unit_test(test_restored_volumes),
    };
    return cmocka_run_group_tests(tests, NULL, free_fixture);
}

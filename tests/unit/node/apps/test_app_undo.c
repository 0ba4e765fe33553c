/* The snapshots of a rollout: which volumes get one, and what a failure does with them. */
#include "node/platform/apps/core/decide/writers.h"
#include "node/platform/apps/core/snapshots.h"
#include "tests/unit/node/apps/fixture.h"

static char *both_volumes[] = {TEXT("data"), TEXT("wal")};
static Fly__V1__AppSnapshotReport answer;
static Fly__V1__AppSnapshotReport *answers[] = {&answer};

/* `worker` has two volumes, and the digest of its image. */
static void prepare_project(const char *image)
{
    static Fly__V1__Service services[2];

    prepare(CHANGE(DEPLOY));
    x.release.n_processes = 2;
    for (int i = 0; i < 2; i++) {
        fly__v1__service__init(x.processes[i]->service = &services[i]);
        services[i].app = TEXT("shop");
        services[i].process = x.processes[i]->name;
    }
    x.worker.volumes = both_volumes;
    x.worker.n_volumes = 2;
    x.worker.image = x.worker.digest = TEXT(image);
}

/* Prepares an upgrade of `worker`. With `shares`, `web` mounts one of its volumes. */
static void prepare_upgrade(bool shares)
{
    reset();
    for (int i = 0; i < 2; i++) {
        prepare_project(i == 0 ? "1" : "2");
        x.web.volumes = data_volume;
        x.web.n_volumes = shares;
        if (i == 0) {
            deploy();
        }
    }
}

static void start_rollout(void)
{
    assert_true(submit());
    for (size_t i = 0; i < HOSTS; i++) {
        x.reports[i].stored = x.release.number;
    }
    assert_true(plan());
    assert_int_equal(x.app->rollout->phase, FLY__V1__APP_PHASE__APP_PHASE_START);
}

static void report(Fly__V1__AppSnapshotResult result, const char *cause)
{
    const Fly__V1__AppSnapshot *snapshot = x.app->rollout->snapshots[0];

    fly__v1__app_snapshot_report__init(&answer);
    answer.id = snapshot->id;
    answer.undo = snapshot->state == SNAPSHOT_STATE(UNDOING);
    answer.result = result;
    answer.cause = TEXT(cause);
    x.reports[snapshot->slice - 1].snapshots = answers;
    x.reports[snapshot->slice - 1].n_snapshots = 1;
    (void)plan();
}

static void pass_seconds(int count)
{
    for (int i = 0; i < count && x.app->rollout != NULL; i++) {
        x.view.boot_ms += 1000;
        (void)plan();
    }
}

static void crash(void)
{
    for (size_t i = 0; i < x.view.replica_count; i++) {
        if (x.replicas[i].release == x.app->rollout->release->number) {
            x.vms[i].state = FLY__V1__VM_STATE__VM_STATE_FAILED;
        }
    }
    assert_true(plan());
}

static void expect_warning(const char *what, const char *text)
{
    if (x.app->rollout != NULL || strstr(x.app->history[0]->warning, text) == NULL) {
        fail_msg("%s: '%s'", what, x.app->history[0]->warning);
    }
}

static void test_which_volumes(void **state)
{
    static const struct {
        const char *what;
        size_t read_only;
        size_t volumes; /* of the snapshot; 0: there is none */
        bool same_image;
    } cases[] = {
        {"a new image", .volumes = 2},
        {"another setting", .same_image = true},
        {"a read-only volume", .read_only = 1, .volumes = 1},
        {"only read-only volumes", .read_only = 2},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        prepare_upgrade(false);
        x.worker.image = cases[i].same_image ? TEXT("1") : x.worker.image;
        x.worker.read_only_volumes = both_volumes;
        x.worker.n_read_only_volumes = cases[i].read_only;
        start_rollout();
        const Fly__V1__AppRollout *rollout = x.app->rollout;
        if (rollout->n_snapshots != (cases[i].volumes > 0) ||
            (cases[i].volumes > 0 && rollout->snapshots[0]->n_volumes != cases[i].volumes)) {
            fail_msg("%s: %zu snapshots", cases[i].what, rollout->n_snapshots);
        }
    }
}

static void test_services_that_share_a_volume_share_a_snapshot(void **state)
{
    (void)state;
    prepare_upgrade(true);
    x.web.image = x.web.digest = TEXT("3");
    start_rollout();
    assert_int_equal(x.app->rollout->n_snapshots, 1);
    assert_int_equal(x.app->rollout->snapshots[0]->n_volumes, 2);
}

static void test_outcomes_of_a_failure(void **state)
{
    static const struct {
        const char *what;
        Fly__V1__AppSnapshotResult taken;
        Fly__V1__AppSnapshotResult undone; /* WORKING: the host is not asked */
        bool host_bound;
        size_t kept;
        const char *warning;
    } cases[] = {
        {"no traffic", SNAPSHOT_RESULT(DONE), SNAPSHOT_RESULT(DONE), .warning = "cluster restored"},
        {"traffic", SNAPSHOT_RESULT(DONE), SNAPSHOT_RESULT(FAILED), .kept = 1,
         .warning = "did not restore volumes data, wal: why; `flyrpc rollback shop 1 --with-data`"},
        {"an evicted snapshot", SNAPSHOT_RESULT(DONE), SNAPSHOT_RESULT(ABSENT),
         .warning =
             "may have changed the data of worker (volumes data, wal); there is no snapshot"},
        {"volumes that were never created", SNAPSHOT_RESULT(ABSENT),
         .warning = "there is no snapshot of volumes data, wal: why"},
        {"host access", SNAPSHOT_RESULT(DONE), .host_bound = true, .kept = 1,
         .warning = "the network of its host"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        prepare_upgrade(false);
        x.worker.host_bound = cases[i].host_bound;
        start_rollout();
        report(cases[i].taken, "why");
        crash();
        if (cases[i].undone != SNAPSHOT_RESULT(WORKING)) {
            pass_seconds(100);
            assert_true(x.app->rollout->undoes);
            assert_int_equal(app_slots(x.app, NULL, 0, SLOTS_ALL), 1); /* that of web */
            report(cases[i].undone, "why");
        }
        expect_warning(cases[i].what, cases[i].warning);
        assert_int_equal(x.app->n_snapshots, cases[i].kept);
        assert_int_equal(app_slots(x.app, NULL, 0, SLOTS_ALL), 2);
    }
}

static void test_an_undo_waits_for_its_host_but_not_for_ever(void **state)
{
    (void)state;
    prepare_upgrade(false);
    start_rollout();
    report(SNAPSHOT_RESULT(DONE), "");
    crash();
    prepare(CHANGE(CANCEL));
    assert_true(submit());
    const uint32_t slice = x.app->rollout->snapshots[0]->slice;
    lose_host(slice, APP_VOLUME_HOST_MS - 1);
    pass_seconds(5);
    assert_non_null(x.app->rollout);
    lose_host(slice, APP_VOLUME_HOST_MS);
    pass_seconds(1);
    expect_warning("a lost host", "has not reported");
}

static void prepare_rollback(void)
{
    static uint64_t id;

    prepare_project("1");
    give_volume(&x.web);
    id = x.app->snapshots[0]->id;
    x.rollout.restores = &id;
    x.rollout.n_restores = 1;
}

static void test_rollback_with_data(void **state)
{
    (void)state;
    prepare_upgrade(true);
    start_rollout();
    pass_seconds(10);
    assert_non_null(x.app->rollout); /* its outcome names the snapshot */
    report(SNAPSHOT_RESULT(DONE), "");
    pass_seconds(10);
    assert_non_null(strstr(x.app->history[0]->note, "took a snapshot of volumes data, wal"));

    prepare_rollback();
    x.rollout.restores[0]++;
    expect("an unknown snapshot", FLY_FAILED_PRECONDITION, "no such snapshot");
    prepare_rollback();
    x.worker.n_volumes = 1;
    expect("a volume that is not mounted", FLY_FAILED_PRECONDITION, "does not mount volume 'wal'");
    prepare_rollback();

    start_rollout();
    assert_int_equal(app_slots(x.app, x.app->current->processes[0], 0, SLOTS_ALL), 0);
    report(SNAPSHOT_RESULT(FAILED), "why");
    pass_seconds(WRITERS_FIRST_MS / 1000 + 2);
    assert_null(x.app->rollout);
    assert_non_null(strstr(x.app->history[0]->text, "volume data cannot be restored: why"));
    assert_int_equal(x.app->current->number, 2);
}

static void test_rules(void **state)
{
    static const struct {
        const char *what;
        Fly__V1__AppSnapshotRule rule;
        Fly__V1__AppSnapshotResult result;
        uint32_t live;
    } cases[] = {
        {"no rule", SNAPSHOT_RULE(HOST), SNAPSHOT_RESULT(FAILED), 1},
        {"a client's own verdict on the size", SNAPSHOT_RULE(DECIDED), SNAPSHOT_RESULT(FAILED), 1},
        {"a required snapshot", SNAPSHOT_RULE(REQUIRED), SNAPSHOT_RESULT(FAILED), 1},
        {"a large snapshot", SNAPSHOT_RULE(DECIDED), SNAPSHOT_RESULT(DONE), 2},
        {"volumes that were never created", SNAPSHOT_RULE(REQUIRED), SNAPSHOT_RESULT(ABSENT), 2},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        prepare_upgrade(false);
        x.rollout.snapshot_rule = cases[i].rule;
        x.rollout.large_volumes = both_volumes + 1;
        x.rollout.n_large_volumes = 1;
        start_rollout();
        assert_int_equal(x.app->rollout->snapshots[0]->state, SNAPSHOT_STATE(WANTED));
        report(cases[i].result, "no space");
        pass_seconds(WRITERS_FIRST_MS / 1000 + 2);
        const char *text = x.app->history[0]->text;
        if (x.app->rollout != NULL || x.app->current->number != cases[i].live ||
            (cases[i].live == 1 && strstr(text, "has failed: no space; --skip-snapshot") == NULL)) {
            fail_msg("%s: %s", cases[i].what, text);
        }
    }
}

static void test_a_waiver(void **state)
{
    (void)state;
    prepare_upgrade(false);
    x.rollout.snapshot_rule = SNAPSHOT_RULE(WAIVED);
    start_rollout();
    pass_seconds(10);
    expect_warning("a waiver", "no snapshot of volumes data, wal was taken");
    assert_int_equal(x.app->current->number, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_which_volumes),
        cmocka_unit_test(test_services_that_share_a_volume_share_a_snapshot),
        cmocka_unit_test(test_outcomes_of_a_failure),
        cmocka_unit_test(test_an_undo_waits_for_its_host_but_not_for_ever),
        cmocka_unit_test(test_rollback_with_data),
        cmocka_unit_test(test_rules),
        cmocka_unit_test(test_a_waiver),
    };

    return cmocka_run_group_tests(tests, NULL, free_fixture);
}

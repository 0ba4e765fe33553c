/* Starts that write to volumes: the limits, and the warnings of a failed rollout. */
#include "node/platform/apps/core/decide/writers.h"
#include "tests/unit/node/apps/fixture.h"

#define FAILURE(name) FLY__V1__APP_FAILURE__APP_FAILURE_##name

enum { SECOND_MS = 1000, TIMEOUT_S = 60, HOUR_S = 3600, NEVER = 2 * HOUR_S };

/* The new `worker` has a volume. Times are in seconds since the rollout began. */
struct story {
    const char *what;
    int writes_until; /* 0: it never writes */
    int ready_at;     /* it is healthy and accepts connections */
    bool unchecked;   /* it counts as healthy from the start */
    bool web_crashes;
    bool upgrades;
    bool guesses_port;
    bool crash_loops;
    bool is_read_only;
    bool awaits_volume;
    /* The outcome: */
    int ends_at;
    Fly__V1__AppFailure failure;
    bool extended;
    const char *warning;
};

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
    give_volume(&x.worker);
    x.worker.image = TEXT(image);
}

static void begin(const struct story *s, const char *old_image, const char *image)
{
    reset();
    if (s->upgrades) {
        prepare_project(old_image);
        x.web.digest = TEXT("cc");
        x.worker.digest = TEXT("dd");
        deploy();
    }
    prepare_project(image);
    x.worker.read_only_volumes = x.worker.volumes;
    x.worker.n_read_only_volumes = s->is_read_only ? x.worker.n_volumes : 0;
    x.rollout.guesses_port = s->guesses_port;
    assert_true(submit());
    begin_draft();
    x.draft.rollout.n_snapshots = 0; /* test_app_undo.c has the stories with snapshots */
    commit();
    run_slots();
    for (size_t i = 0; i < HOSTS; i++) {
        x.reports[i].stored = x.release.number;
    }
}

static void observe(const struct story *s, int now)
{
    static Fly__V1__AppStart start;
    const int written = now < s->writes_until ? now : s->writes_until;

    fly__v1__app_start__init(&start);
    start.running = true;
    start.finished = now >= s->ready_at;
    start.wrote = written > 0;
    start.age_ms = s->crash_loops ? 0 : (uint32_t)now * SECOND_MS;
    start.quiet_ms = (uint32_t)(now - written) * SECOND_MS;
    for (size_t i = 0; i < x.view.replica_count; i++) {
        if (strcmp(x.replicas[i].digest, "bb") == 0) {
            x.replicas[i].start = &start;
            x.vms[i].healthy = s->unchecked || start.finished;
            x.vms[i].state = x.vms[i].healthy ? FLY__V1__VM_STATE__VM_STATE_STARTED
                                              : FLY__V1__VM_STATE__VM_STATE_CREATING;
            x.vms[i].restarts = s->crash_loops;
            if (s->awaits_volume) {
                x.vms[i].reason = FLY__V1__VM_REASON__VM_REASON_VOLUME_LEASE;
            }
            start.running = !s->crash_loops || now % 5 != 4;
            x.vms[i].id = TEXT("db");
        } else if (strcmp(x.replicas[i].digest, "aa") == 0 && s->web_crashes) {
            x.vms[i].state = FLY__V1__VM_STATE__VM_STATE_FAILED;
        }
    }
}

/* Returns when the rollout ended, or `until`. */
static int play(const struct story *s, int until, bool *extended)
{
    int now = 0;

    for (; x.app->rollout != NULL && now < until; now++) {
        *extended = x.app->rollout->extended;
        x.view.boot_ms += SECOND_MS;
        observe(s, now);
        (void)plan();
    }
    observe(s, now);
    return now;
}

static void test_stories(void **state)
{
    static const char incomplete[] =
        "the start of worker (volume data) did not finish, so its data may be incomplete";
    static const char changed[] = "the new image may have changed the data of worker (volume data)";
    static const struct story stories[] = {
        {"a silent start has only the timeout", 0, NEVER, .ends_at = TIMEOUT_S,
         .failure = FAILURE(TIMEOUT)},
        {"a host that may not write to the volume", 0, NEVER, .awaits_volume = true,
         .ends_at = TIMEOUT_S, .failure = FAILURE(TIMEOUT)},
        {"an early write extends nothing", 5, NEVER, .ends_at = TIMEOUT_S,
         .failure = FAILURE(TIMEOUT), .warning = incomplete},
        {"a late write may be followed by another", 50, NEVER, .ends_at = 80,
         .failure = FAILURE(TIMEOUT), .warning = incomplete},
        {"a migration finishes", 300, 320, .upgrades = true, .ends_at = 325, .extended = true},
        {"a migration hangs", 300, NEVER, .upgrades = true, .ends_at = 360,
         .failure = FAILURE(TIMEOUT), .extended = true, .warning = changed},
        {"writes without end", NEVER, NEVER, .ends_at = TIMEOUT_S + HOUR_S,
         .failure = FAILURE(TIMEOUT), .extended = true, .warning = incomplete},
        {"the writes of others to a read-only mount", NEVER, NEVER, .is_read_only = true,
         .ends_at = TIMEOUT_S, .failure = FAILURE(TIMEOUT)},
        {"a crash loop that writes", NEVER, NEVER, .crash_loops = true, .ends_at = 64,
         .failure = FAILURE(CRASH), .warning = incomplete},
        {"a program that may be a worker", NEVER, NEVER, .guesses_port = true, .ends_at = TIMEOUT_S,
         .failure = FAILURE(TIMEOUT), .warning = incomplete},
        {"a failure beside a ready database", 0, 0, .web_crashes = true, .failure = FAILURE(CRASH)},
        {"a failure beside an idle service", 0, NEVER, .unchecked = true, .web_crashes = true,
         .ends_at = 10, .failure = FAILURE(CRASH)},
        {"a failure during an initialisation", 200, 200, .unchecked = true, .web_crashes = true,
         .ends_at = 200, .failure = FAILURE(CRASH), .extended = true},
        {"a failure beside endless writes", NEVER, NEVER, .web_crashes = true,
         .ends_at = TIMEOUT_S + HOUR_S, .failure = FAILURE(CRASH), .extended = true,
         .warning = incomplete},
        {"a failure beside a busy worker", NEVER, NEVER, .unchecked = true, .web_crashes = true,
         .upgrades = true, .ends_at = TIMEOUT_S, .failure = FAILURE(CRASH), .warning = changed},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(stories); i++) {
        const struct story *s = &stories[i];
        bool extended = false;
        begin(s, "one", "two");
        const int ended = play(s, NEVER, &extended);
        const Fly__V1__AppEvent *event = x.app->history[0];
        if (ended < s->ends_at || ended > s->ends_at + 5 || event->failure != s->failure ||
            extended != s->extended ||
            (event->cause == FLY__V1__CAUSE__CAUSE_VOLUME_MISSING) != s->awaits_volume ||
            strcmp(event->warning, s->warning != NULL ? s->warning : "") != 0) {
            fail_msg("%s: after %d s, extended %d: %s (%s)", s->what, ended, extended, event->text,
                     event->warning);
        }
    }
}

static void test_cancel(void **state)
{
    const struct story s = {"a migration", NEVER, NEVER, .upgrades = true};
    bool extended = false;

    (void)state;
    begin(&s, "one", "two");
    (void)play(&s, 5, &extended);
    prepare(CHANGE(CANCEL));
    assert_true(submit());
    assert_string_equal(x.app->rollout->writer, "worker");
    assert_int_equal(app_slots(x.app, x.app->rollout->release->processes[0], 0, SLOTS_ALL), 0);
    (void)play(&s, 5, &extended);
    prepare(CHANGE(CANCEL));
    assert_true(submit());
    assert_null(x.app->rollout);
    assert_int_equal(x.app->history[0]->failure, FAILURE(CANCELLED));
    assert_non_null(strstr(x.app->history[0]->warning, "may be incomplete"));
}

static void test_only_another_image_is_blamed(void **state)
{
    static const char *const cases[][3] = {
        {"one", "one", ""},
        {"", "one", "the new release may have changed the data of worker (volume data)"},
    };
    const struct story s = {"a start that hangs", 0, NEVER, .upgrades = true};
    bool extended = false;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        begin(&s, cases[i][0], cases[i][1]);
        (void)play(&s, NEVER, &extended);
        assert_int_equal(x.app->history[0]->failure, FAILURE(TIMEOUT));
        assert_string_equal(x.app->history[0]->warning, cases[i][2]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_stories),
        cmocka_unit_test(test_cancel),
        cmocka_unit_test(test_only_another_image_is_blamed),
    };

    return cmocka_run_group_tests(tests, NULL, free_fixture);
}

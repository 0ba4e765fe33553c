#include "node/platform/apps/core/volume_guard.h"
#include "tests/unit/node/apps/fixture.h"

/* How a release has the volume "data". */
enum mount { NO_RELEASE, NOT_MOUNTED, PROGRAM, SERVICE, EXTERNAL };

struct version {
    Fly__V1__AppRelease release;
    Fly__V1__AppProcess process;
    Fly__V1__AppProcess *processes[1];
    Fly__V1__Service service;
};

struct sample {
    Fly__V1__App app;
    Fly__V1__AppRollout rollout;
    struct version versions[2];
};

static Fly__V1__AppRelease *make_version(struct version *v, enum mount mount, uint32_t slice)
{
    fly__v1__app_release__init(&v->release);
    fly__v1__service__init(&v->service);
    prepare_process(&v->process, "db", "ab");
    v->process.count = 0;
    v->process.slice = slice;
    v->process.service = mount >= SERVICE ? &v->service : NULL;
    v->process.volumes = v->release.external_volumes = data_volume;
    v->process.n_volumes = mount >= PROGRAM;
    v->release.n_external_volumes = mount == EXTERNAL;
    v->processes[0] = &v->process;
    v->release.processes = v->processes;
    v->release.n_processes = 1;
    return mount != NO_RELEASE ? &v->release : NULL;
}

/* The current release is on host 1, and the next one has no host yet. */
static Fly__V1__App *make(struct sample *s, const char *owner, const char *name, enum mount current,
                          enum mount next)
{
    fly__v1__app__init(&s->app);
    fly__v1__app_rollout__init(&s->rollout);
    s->app.name = TEXT(name);
    s->app.owner = TEXT(owner);
    s->app.current = make_version(&s->versions[0], current, 1);
    s->rollout.release = make_version(&s->versions[1], next, 0);
    s->app.rollout = next != NO_RELEASE ? &s->rollout : NULL;
    return &s->app;
}

static void test_sharing(void **state)
{
    static const struct {
        const char *what;
        const char *other_owner;
        enum mount other, other_next, before, wanted;
        bool incomplete, restores;
        enum fly_status status;
    } cases[] = {
        {"two projects", "ada", SERVICE, NO_RELEASE, NO_RELEASE, SERVICE,
         .status = FLY_FAILED_PRECONDITION},
        {"an existing app adds it", "ada", SERVICE, NO_RELEASE, NOT_MOUNTED, SERVICE,
         .status = FLY_FAILED_PRECONDITION},
        {"the other app is being deployed", "ada", NO_RELEASE, SERVICE, NO_RELEASE, SERVICE,
         .status = FLY_FAILED_PRECONDITION},
        {"the other app's rollout may fail", "ada", SERVICE, NOT_MOUNTED, NO_RELEASE, SERVICE,
         .status = FLY_FAILED_PRECONDITION},
        {"a program takes a project's", "ada", SERVICE, NO_RELEASE, NO_RELEASE, PROGRAM,
         .status = FLY_FAILED_PRECONDITION},
        {"a project takes a program's", "ada", PROGRAM, NO_RELEASE, NO_RELEASE, SERVICE,
         .status = FLY_FAILED_PRECONDITION},
        {"two programs", "ada", PROGRAM, NO_RELEASE, NO_RELEASE, PROGRAM, .status = FLY_OK},
        {"external here", "ada", SERVICE, NO_RELEASE, NO_RELEASE, EXTERNAL, .status = FLY_OK},
        {"external there", "ada", EXTERNAL, NO_RELEASE, NO_RELEASE, SERVICE, .status = FLY_OK},
        {"already shared", "ada", SERVICE, NO_RELEASE, SERVICE, SERVICE, .status = FLY_OK},
        {"another user's", "bob", SERVICE, NO_RELEASE, NO_RELEASE, SERVICE, .status = FLY_OK},
        {"a destroyed app's", "ada", NO_RELEASE, NO_RELEASE, NO_RELEASE, SERVICE, .status = FLY_OK},
        {"a restore", "ada", SERVICE, NO_RELEASE, NO_RELEASE, SERVICE, .restores = true,
         .status = FLY_FAILED_PRECONDITION},
        {"a restore that marks it", "ada", SERVICE, NO_RELEASE, NO_RELEASE, EXTERNAL,
         .restores = true},
        {"records are missing", "ada", NO_RELEASE, NO_RELEASE, NO_RELEASE, SERVICE,
         .incomplete = true, .status = FLY_UNAVAILABLE},
        {"nothing is added", "ada", NO_RELEASE, NO_RELEASE, SERVICE, SERVICE, .incomplete = true},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        struct sample own;
        struct sample other;
        struct app_refusal refusal = {.status = FLY_OK};
        Fly__V1__ChangeAppRequest q = FLY__V1__CHANGE_APP_REQUEST__INIT;
        const Fly__V1__App *apps[] = {
            make(&own, "ada", "staging", cases[i].before, cases[i].wanted),
            make(&other, cases[i].other_owner, "live", cases[i].other, cases[i].other_next)};
        const struct app_records records = {apps, 2, !cases[i].incomplete};
        q.rollout = &own.rollout;
        q.restore = cases[i].restores ? &own.app : NULL;
        const bool allowed = volume_guard_sharing(&records, &own.app, &q, &refusal);
        if (allowed != (cases[i].status == FLY_OK) || refusal.status != cases[i].status) {
            fail_msg("%s: %s", cases[i].what, allowed ? "allowed" : refusal.text);
        }
    }
}

static void test_losses(void **state)
{
    static const struct {
        const char *what;
        enum mount wanted;
        bool forgotten, found, allowed;
    } cases[] = {
        {"a program's volume", PROGRAM, .forgotten = true},
        {"a service's volume", SERVICE, .forgotten = true},
        {"it was imported", PROGRAM, .forgotten = true, .found = true, .allowed = true},
        {"it is unmounted", NOT_MOUNTED, .forgotten = true, .allowed = true},
        {"its host may return", PROGRAM, .allowed = true},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        struct sample own;
        struct app_refusal refusal;
        const struct app_host host = {.slice = 1, .name = "a", .forgotten = cases[i].forgotten};
        const struct app_view view = {.hosts = &host, .host_count = 1};
        Fly__V1__ChangeAppRequest q = FLY__V1__CHANGE_APP_REQUEST__INIT;
        const Fly__V1__App *app = make(&own, "ada", "shop", PROGRAM, cases[i].wanted);
        q.rollout = &own.rollout;
        q.found_volumes = data_volume;
        q.n_found_volumes = cases[i].found;
        if (volume_guard_losses(&view, app, &q, &refusal) != cases[i].allowed) {
            fail_msg("%s", cases[i].what);
        }
        assert_int_equal(volume_guard_relocates(app, own.rollout.release),
                         cases[i].wanted != NOT_MOUNTED);
        assert_false(volume_guard_relocates(app, app->current));
        assert_true(volume_guard_relocates(NULL, app->current));
    }
}

static void test_removal(void **state)
{
    static const struct {
        const char *what;
        enum mount current, next;
        uint32_t slices[2]; /* of the copies; the first one is to be removed */
        bool allowed;
    } cases[] = {
        {"an app without replicas", PROGRAM, NO_RELEASE, {1}, false},
        {"a first deploy", NO_RELEASE, SERVICE, {1}, false},
        {"an external volume", EXTERNAL, NO_RELEASE, {1}, false},
        {"the app's copy of two", PROGRAM, NO_RELEASE, {1, 2}, false},
        {"the only copy, on another host", PROGRAM, NO_RELEASE, {2}, false},
        {"a spare copy", PROGRAM, NO_RELEASE, {2, 1}, true},
        {"an unmounted volume", NOT_MOUNTED, NO_RELEASE, {1}, true},
        {"a destroyed app", NO_RELEASE, NO_RELEASE, {1}, true},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        struct sample own;
        Fly__V1__HostVolume copies[2] = {FLY__V1__HOST_VOLUME__INIT, FLY__V1__HOST_VOLUME__INIT};
        Fly__V1__HostVolume *list[] = {&copies[0], &copies[1]};
        Fly__V1__VolumesReply all = FLY__V1__VOLUMES_REPLY__INIT;
        const Fly__V1__App *app = make(&own, "ada", "shop", cases[i].current, cases[i].next);
        const struct app_records records = {&app, 1, true};
        copies[0].name = data_volume[0];
        copies[0].subject = TEXT("ada");
        copies[0].slice = cases[i].slices[0];
        copies[1].slice = cases[i].slices[1];
        all.volumes = list;
        all.n_volumes = copies[1].slice != 0 ? 2 : 1;
        if ((volume_guard_removal(&records, &all, &copies[0]) == NULL) != cases[i].allowed) {
            fail_msg("%s", cases[i].what);
        }
        if (copies[0].slice == 1) {
            assert_int_equal(volume_guard_app(&records, "ada", "data", 1) == NULL,
                             cases[i].allowed);
        }
        assert_null(volume_guard_app(&records, "bob", "data", 0));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_sharing),
        cmocka_unit_test(test_losses),
        cmocka_unit_test(test_removal),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

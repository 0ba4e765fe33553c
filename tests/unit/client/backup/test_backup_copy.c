/* The copy of `backup restore --as`: the names of its volumes, and what it must not share. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "client/backup/restore.h"
#include "proto/base/check.h"
#include "proto/model/app/copy_names.h"

#define TEXT(text) ((char *)(uintptr_t)(text))
#define NEW(type) backup_message(&job, &fly__v1__##type##__descriptor)

static void test_names(void **state)
{
    static const struct {
        const char *what;
        const char *text;   /* that the volume was named after */
        const char *copied; /* likewise; NULL: the name is not derived */
    } cases[] = {
        {"a named volume", "shop_db", "trial_db"},
        {"a directory", "shop_dir/data/uploads", "trial_dir/data/uploads"},
        {"a directory with hyphens", "shop_dir/my-data/up-loads", "trial_dir/my-data/up-loads"},
        {"the project's directory", "shop_dir/.", "trial_dir/."},
        {"a file", "shop_file/acme.json", "trial_file/acme.json"},
        {"an anonymous volume", "shop_web_/var/lib", "trial_web_/var/lib"},
        {"an image's volume", "shop/var/lib", "trial/var/lib"},
        {"an image's volume in a process", "shop_web/var/lib", "trial_web/var/lib"},
        {"a fixed name", "pgdata", NULL},
        {"another app's", "shopping_db", NULL},
    };
    const struct copy_mount mount = {"shop", "trial", "web", "/var/lib"};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        char volume[VOLUME_NAME_SIZE];
        char wanted[VOLUME_NAME_SIZE];
        char name[VOLUME_NAME_SIZE];
        volume_name_from(cases[i].text, volume);
        volume_name_from(cases[i].copied != NULL ? cases[i].copied : "", wanted);
        const bool derived = copy_name_derive(&mount, volume, name);
        if (derived != (cases[i].copied != NULL) || (derived && strcmp(name, wanted) != 0)) {
            fail_msg("%s: %s", cases[i].what, derived ? name : "not derived");
        }
    }
}

static struct command command = {.name = "test"};
static struct backup_job job;

static Fly__V1__Service *make_service(void)
{
    static const char *const networks[] = {"shop_default", "proxy"};
    Fly__V1__Service *service = NEW(service);

    service->app = TEXT("shop");
    service->process = TEXT("web");
    for (size_t i = 0; i < FLY_ARRAY_COUNT(networks); i++) {
        Fly__V1__ServiceNetwork *network = NEW(service_network);
        network->name = TEXT(networks[i]);
        BACKUP_APPEND(&job, service, networks, network);
    }
    return service;
}

static ProtobufCBinaryData make_workload(uint32_t number)
{
    static const char *const sources[] = {"/srv/photos", "/etc/localtime"};
    Fly__V1__Workload *w = NEW(workload);
    Fly__V1__Volume *volume = NEW(volume);
    Fly__V1__Link *link = NEW(link);

    w->release = NEW(release);
    w->release->app = TEXT("shop");
    w->release->number = number;
    w->service = make_service();
    w->container = NEW(container);
    w->container->privileged = w->container->host_network = true;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(sources); i++) {
        Fly__V1__HostPath *path = NEW(host_path);
        path->source = path->path = TEXT(sources[i]);
        path->read_only = true;
        BACKUP_APPEND(&job, w->container, host_paths, path);
    }
    BACKUP_APPEND(&job, w->container, devices, NEW(host_path));
    BACKUP_APPEND(&job, w->container, extra_hosts, TEXT("outside=host-gateway"));
    volume->name = TEXT("pgdata");
    link->name = TEXT("db");
    BACKUP_APPEND(&job, w, volumes, volume);
    BACKUP_APPEND(&job, w, links, link);
    BACKUP_APPEND(&job, w, publish, NEW(published_port));
    return backup_pack(&job, &w->base);
}

static Fly__V1__App *make_app(const char *name, const char *volume)
{
    Fly__V1__App *app = NEW(app);
    Fly__V1__AppProcess *p = NEW(app_process);

    app->name = TEXT(name);
    app->owner = TEXT("ada");
    app->port = 20000;
    app->follow = NEW(app_follow);
    app->current = NEW(app_release);
    app->current->number = 2;
    p->service = make_service();
    p->host_bound = true;
    BACKUP_APPEND(&job, p, volumes, TEXT(volume));
    BACKUP_APPEND(&job, p, links, TEXT("db"));
    BACKUP_APPEND(&job, p, publish, NEW(published_port));
    BACKUP_APPEND(&job, app, collaborators, TEXT("bob"));
    BACKUP_APPEND(&job, app->current, processes, p);
    BACKUP_APPEND(&job, app->current, schedules, NEW(app_schedule));
    BACKUP_APPEND(&job, app->current, external_volumes, TEXT(volume));
    return app;
}

/* Copies "shop" as "trial", in a cluster with one app. */
static bool make_copy(struct restoring *r, const char *live_name, const char *live_volume)
{
    job = (struct backup_job){.command = &command, .result = json_pack("{s:[]}", "notes")};
    Fly__V1__StartBackupRequest *request = NEW(start_backup_request);
    Fly__V1__BackupManifest *m = NEW(backup_manifest);
    Fly__V1__SavedApp *saved = NEW(saved_app);
    Fly__V1__SavedVolume *volume = NEW(saved_volume);
    Fly__V1__ListAppsReply *apps = NEW(list_apps_reply);
    Fly__V1__AppStatus *live = NEW(app_status);

    request->copy_name = TEXT("trial");
    job.request = request;
    saved->record = make_app("shop", "pgdata");
    BACKUP_APPEND(&job, saved, workloads, make_workload(1));
    BACKUP_APPEND(&job, saved, workloads, make_workload(2));
    volume->name = TEXT("pgdata");
    volume->owner = TEXT("ada");
    BACKUP_APPEND(&job, m, volumes, volume);
    BACKUP_APPEND(&job, m, domains, NEW(domain_record));
    live->app = make_app(live_name, live_volume);
    BACKUP_APPEND(&job, apps, apps, live);
    *r = (struct restoring){.job = &job, .manifest = m, .apps = apps};
    return restore_make_copy(r, saved, NEW(app));
}

static void expect_isolated(const Fly__V1__Service *service)
{
    assert_string_equal(service->app, "trial");
    assert_string_equal(service->networks[0]->name, "trial_default");
    assert_string_equal(service->networks[1]->name, "trial.proxy");
}

static void test_copy_shares_nothing(void **state)
{
    struct restoring r;

    (void)state;
    assert_true(make_copy(&r, "shop", "pgdata"));
    const Fly__V1__SavedApp *copy = r.manifest->apps[0];
    const Fly__V1__App *app = copy->record;
    const Fly__V1__AppProcess *p = app->current->processes[0];
    assert_string_equal(job.request->app, "trial");
    assert_string_equal(r.manifest->volumes[0]->name, "trial.pgdata");
    assert_string_equal(p->volumes[0], "trial.pgdata");
    assert_int_equal(r.manifest->n_domains + app->n_collaborators + app->port, 0);
    assert_int_equal(app->current->n_schedules + app->current->n_external_volumes, 0);
    assert_int_equal(p->n_links + p->n_publish, 0);
    assert_null(app->follow);
    expect_isolated(p->service);

    assert_int_equal(copy->n_workloads, 1);
    const Fly__V1__Workload *w = backup_unpack(&job, &fly__v1__workload__descriptor,
                                               copy->workloads[0].data, copy->workloads[0].len);
    assert_string_equal(w->release->app, "trial");
    assert_string_equal(w->volumes[0]->name, "trial.pgdata");
    assert_int_equal(w->n_links + w->n_publish, 0);
    assert_int_equal(w->container->n_devices + w->container->n_extra_hosts, 0);
    assert_false(w->container->privileged || w->container->host_network);
    assert_int_equal(w->container->n_host_paths, 1);
    assert_string_equal(w->container->host_paths[0]->source, "/etc/localtime");
    expect_isolated(w->service);
    assert_int_equal(json_array_size(json_object_get(job.result, "left_out")), 11);
    backup_job_fini(&job);
}

static void test_copy_replaces_nothing(void **state)
{
    struct restoring r;

    (void)state;
    assert_false(make_copy(&r, "trial", "other"));
    assert_non_null(strstr(job.error.text, "app trial exists"));
    backup_job_fini(&job);
    assert_false(make_copy(&r, "blog", "trial.pgdata"));
    assert_non_null(strstr(job.error.text, "which app blog uses"));
    backup_job_fini(&job);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names),
        cmocka_unit_test(test_copy_shares_nothing),
        cmocka_unit_test(test_copy_replaces_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

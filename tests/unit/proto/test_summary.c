/* summary: what the comparison of an app before and after a change names, and in which order. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "proto/base/check.h"
#include "proto/model/ports/subnet.h"
#include "proto/model/summary/stored.h"

enum { LIST_SIZE = 1024 };

/* An app with the services web and db. */
struct side {
    struct summary_app app;
    Fly__V1__App record;
    Fly__V1__AppStandby standby;
    Fly__V1__AppStandby *standbys[1];
    char *users[1];
    char *protected_volumes[1];
    Fly__V1__Workload web;
    Fly__V1__Workload db;
    Fly__V1__Container container;
    Fly__V1__Volume volume;
    Fly__V1__Volume *volumes[1];
    Fly__V1__PublishedPort port;
    Fly__V1__PublishedPort *ports[1];
    Fly__V1__Variable variables[3];
    Fly__V1__Variable *env[3];
    char *command[1];
};

static void describe_variables(struct side *s)
{
    static char *const pairs[][2] = {
        {"MODE", "hunter2-a"}, {"FLYLIGHT_CRON_clean", "# @daily\nhunter2"}, {"KEY", "hunter2-b"}};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(pairs); i++) {
        fly__v1__variable__init(&s->variables[i]);
        s->variables[i].name = pairs[i][0];
        s->variables[i].value = pairs[i][1];
        s->env[i] = &s->variables[i];
    }
    s->variables[2].secret = true;
}

static void describe(struct side *s)
{
    *s = (struct side){.record = FLY__V1__APP__INIT,
                       .standby = FLY__V1__APP_STANDBY__INIT,
                       .standbys = {&s->standby},
                       .users = {"bob"},
                       .protected_volumes = {"rows"},
                       .web = FLY__V1__WORKLOAD__INIT,
                       .db = FLY__V1__WORKLOAD__INIT,
                       .container = FLY__V1__CONTAINER__INIT,
                       .volume = FLY__V1__VOLUME__INIT,
                       .volumes = {&s->volume},
                       .port = FLY__V1__PUBLISHED_PORT__INIT,
                       .ports = {&s->port},
                       .command = {"serve"}};
    describe_variables(s);
    s->standby.volumes = s->protected_volumes;
    s->standby.n_volumes = s->standby.standby = s->standby.interval_ms = 1;
    s->standby.failover_s = 15;
    s->record.standbys = s->standbys;
    s->record.collaborators = s->users;
    s->record.n_standbys = s->record.n_collaborators = 1;
    s->volume.name = "rows";
    s->volume.path = "/rows";
    s->volume.size_bytes = 2000000000;
    s->port.port = s->port.target = 5432;
    s->port.loopback = true;
    s->web.port = 80;
    s->web.command = s->command;
    s->db.container = &s->container;
    s->db.volumes = s->volumes;
    s->db.publish = s->ports;
    s->web.n_command = s->db.n_volumes = s->db.n_publish = 1;
    s->app.record = &s->record;
    s->app.processes[s->app.count++] = (struct summary_process){
        .name = "web", .count = 1, .cores = 1, .workload = &s->web, .env = s->env, .env_count = 3};
    s->app.processes[s->app.count++] = (struct summary_process){.name = "db",
                                                                .count = 1,
                                                                .cores = 1,
                                                                .workload = &s->db,
                                                                .env = s->env + 2,
                                                                .env_count = 1};
}

static void list_entry(void *list, const struct summary_entry *e)
{
    const size_t used = strlen(list);

    assert_null(strstr(e->text, "hunter2"));
    assert_true(e->from == NULL || strstr(e->from, "hunter2") == NULL);
    assert_true(e->to == NULL || strstr(e->to, "hunter2") == NULL);
    (void)snprintf((char *)list + used, LIST_SIZE - used, "%s %s %s/%s;",
                   summary_action_name(e->action), e->kind, e->service, e->name);
}

static struct side before;
static struct side after;

/* Compares, and then makes both sides the same again. */
static void expect(const char *expected)
{
    char list[LIST_SIZE] = "";

    summary_compare(&before.app, &after.app, list_entry, list);
    assert_string_equal(list, expected);
    describe(&before);
    describe(&after);
}

static int set_up(void **state)
{
    (void)state;
    describe(&before);
    describe(&after);
    return 0;
}

static void test_values_are_compared_and_never_shown(void **state)
{
    (void)state;
    expect("");
    after.variables[0].value = after.variables[2].value = "hunter2-c";
    expect("changed variable web/MODE;changed secret web/KEY;changed secret db/KEY;");
    after.variables[2].secret = false;
    expect("removed secret web/KEY;removed secret db/KEY;");
    after.variables[1].value = "# @daily\nhunter2 again";
    after.command[0] = "hunter2";
    expect("changed setting web/command;changed schedule /clean;");
}

static void test_removals_come_first(void **state)
{
    (void)state;
    after.app.processes[1].name = "store";
    after.app.processes[0].count = 2;
    after.app.processes[0].env_count = 1;
    expect("removed secret web/KEY;removed service db/db;removed volume db/rows;removed secret "
           "db/KEY;removed port db/5432/tcp;removed schedule /clean;changed setting "
           "web/replicas;added service store/store;added volume store/rows;added secret "
           "store/KEY;added port store/5432/tcp;");
}

static void test_whatever_widens_access_is_named(void **state)
{
    (void)state;
    after.port.loopback = false;
    expect("changed port db/5432/tcp;");
    before.web.unpublished = true;
    expect("added port web/address;");
    before.volume.read_only = true;
    expect("changed volume db/rows;");
    after.container.privileged = true;
    expect("added setting db/privileged;");
    after.users[0] = "eve";
    expect("removed access /bob;added access /eve;");
}

static void list_text(void *list, const struct summary_entry *e)
{
    const size_t used = strlen(list);

    (void)snprintf((char *)list + used, LIST_SIZE - used, "%s: %s;", e->name, e->text);
}

static void test_sentences_use_the_words_of_options(void **state)
{
    char list[LIST_SIZE] = "";

    (void)state;
    before.web.stop_timeout_ms = 1500;
    after.web.stop_timeout_ms = 120000;
    after.web.stop_signal = 2;
    after.container.shm_bytes = 64000000;
    before.db.restart = FLY__V1__RESTART__RESTART_ALWAYS;
    summary_compare(&before.app, &after.app, list_text, list);
    describe(&before);
    describe(&after);
    assert_string_equal(list, "restart: db drops the setting restart, which was always;"
                              "stop_timeout_ms: web changes its stop-timeout from 1500ms to 2m;"
                              "stop_signal: web gets the setting stop-signal: SIGINT;"
                              "shm_bytes: db gets the setting shm_size: 64 MB;");
}

static void test_lost_protection_is_a_removal(void **state)
{
    (void)state;
    after.standby.failover_s = 0;
    expect("removed protection /rows;");
    after.standby.standby = 0;
    expect("removed protection /rows;");
    before.standby.standby = after.standby.failover_s = 0;
    expect("added protection /rows;");
    after.app.failover = FLY__V1__APP_FAILOVER__APP_FAILOVER_OFF;
    expect("removed protection /failover;");
}

static void test_the_protection_of_the_whole_app_is_compared(void **state)
{
    Fly__V1__AppProtection on = FLY__V1__APP_PROTECTION__INIT;
    Fly__V1__AppProtection later = on;

    (void)state;
    after.app.wants_protection = true;
    expect("added protection /protect;");
    before.record.protection = &on;
    expect("removed protection /protect;");
    before.record.protection = &on;
    after.record.protection = &later;
    after.app.wants_protection = true;
    expect("");
    before.record.protection = &on;
    after.record.protection = &later;
    later.paused = true;
    expect("removed protection /protect;");
}

static void test_a_smaller_volume_has_no_effect(void **state)
{
    (void)state;
    after.volume.size_bytes /= 2;
    expect("ignored volume db/rows;");
}

static void test_the_history_counts_what_does_not_fit(void **state)
{
    static struct summary_stored stored;
    char text[SUMMARY_TEXT_SIZE];

    (void)state;
    for (size_t size = 1; size < sizeof text; size += 13) {
        memset(text, 'x', size);
        text[size] = '\0';
        summary_stored_init(&stored);
        for (int i = 0; i < 500; i++) {
            summary_stored_add(
                &stored,
                &(struct summary_entry){.kind = "file", .service = "", .name = text, .text = text});
        }
        assert_true(stored.pb.n_differences > 0 && summary_stored_valid(&stored.pb));
        assert_int_equal(stored.pb.n_differences + stored.pb.omitted, 500);
    }
}

static void keep_text(void *text, const struct summary_entry *e)
{
    (void)snprintf(text, LIST_SIZE, "%s", e->text);
}

static void test_a_switch_of_the_network_is_named_once(void **state)
{
    (void)state;
    after.web.subnet = after.db.subnet = PRIVATE_SUBNET;
    expect("changed setting /network;");
    before.web.subnet = before.db.subnet = after.web.subnet = PRIVATE_SUBNET;
    expect("changed setting db/network;");
    before.web.subnet = before.db.subnet = after.web.subnet = PRIVATE_SUBNET;
    after.container.host_network = true;
    expect("added setting db/host_network;");
}

/* The cluster compares only records, for a client that sends no summary. */
static void test_records_show_a_switch_with_its_consequence(void **state)
{
    static struct summary_app apps[2];
    Fly__V1__AppProcess processes[2] = {FLY__V1__APP_PROCESS__INIT, FLY__V1__APP_PROCESS__INIT};
    Fly__V1__AppProcess *list[] = {&processes[0], &processes[1]};
    Fly__V1__AppRelease releases[2] = {FLY__V1__APP_RELEASE__INIT, FLY__V1__APP_RELEASE__INIT};
    Fly__V1__Service service = FLY__V1__SERVICE__INIT;
    char text[LIST_SIZE] = "";

    (void)state;
    processes[1].subnet = PRIVATE_SUBNET;
    for (size_t i = 0; i < 2; i++) {
        processes[i].name = "web";
        releases[i].processes = &list[i];
        releases[i].n_processes = 1;
        summary_describe(&apps[i], NULL, &releases[i]);
    }
    summary_compare(&apps[1], &apps[0], keep_text, text);
    assert_non_null(strstr(text, "cached its address must restart"));
    summary_compare(&apps[0], &apps[1], keep_text, text);
    assert_non_null(strstr(text, "in 172.23.0.0/16 instead of 10.0.3.2"));
    assert_null(strstr(text, "localhost"));
    processes[0].service = processes[1].service = &service;
    summary_compare(&apps[0], &apps[1], keep_text, text);
    assert_non_null(strstr(text, "localhost becomes private"));
}

static void note_address(void *count, const struct summary_entry *e)
{
    *(int *)count += strcmp(e->name, "private_address") == 0;
}

static void test_another_main_process_has_another_address(void **state)
{
    static const struct {
        const char *what;
        char *name;
        uint32_t subnet;
        int entries;
    } rows[] = {
        {"the same process", "web", PRIVATE_SUBNET, 0},
        {"a renamed process", "server", PRIVATE_SUBNET, 1},
        {"a relayed app", "server", 0, 0},
    };
    static struct summary_app apps[2];

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        Fly__V1__AppProcess processes[2] = {FLY__V1__APP_PROCESS__INIT, FLY__V1__APP_PROCESS__INIT};
        Fly__V1__AppProcess *list[] = {&processes[0], &processes[1]};
        Fly__V1__AppRelease releases[2] = {FLY__V1__APP_RELEASE__INIT, FLY__V1__APP_RELEASE__INIT};
        int entries = 0;
        for (size_t k = 0; k < 2; k++) {
            processes[k].name = k == 0 ? "web" : rows[i].name;
            processes[k].subnet = rows[i].subnet;
            releases[k].processes = &list[k];
            releases[k].n_processes = 1;
            summary_describe(&apps[k], NULL, &releases[k]);
        }
        summary_compare(&apps[0], &apps[1], note_address, &entries);
        if (entries != rows[i].entries) {
            fail_msg("%s", rows[i].what);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_values_are_compared_and_never_shown),
        cmocka_unit_test(test_removals_come_first),
        cmocka_unit_test(test_whatever_widens_access_is_named),
        cmocka_unit_test(test_sentences_use_the_words_of_options),
        cmocka_unit_test(test_lost_protection_is_a_removal),
        cmocka_unit_test(test_the_protection_of_the_whole_app_is_compared),
        cmocka_unit_test(test_a_smaller_volume_has_no_effect),
        cmocka_unit_test(test_the_history_counts_what_does_not_fit),
        cmocka_unit_test(test_a_switch_of_the_network_is_named_once),
        cmocka_unit_test(test_records_show_a_switch_with_its_consequence),
        cmocka_unit_test(test_another_main_process_has_another_address),
    };

    return cmocka_run_group_tests(tests, set_up, NULL);
}

/* Which repositories are accepted, which backups pruning keeps, and who makes the next backup. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "client/backup/retention.h"
#include "node/platform/backup/core/schedule.h"
#include "proto/base/check.h"
#include "proto/base/rng.h"
#include "proto/model/app/backup_repository.h"

#define TEXT(text) ((char *)(uintptr_t)(text))
#define HOUR_MS INT64_C(3600000)
#define DAY_MS (24 * HOUR_MS)
#define MONDAY_MS INT64_C(1798416000000) /* 2026-12-28 */

/* --- repositories --- */

static void test_repositories(void **state)
{
    static const struct {
        const char *what;
        const char *location;
        const char *variable;
        bool ok;
    } cases[] = {
        {"a directory", "/mnt/backup", NULL, true},
        {"a relative path", "backup", NULL, false},
        {"SFTP", "sftp:ada@nas.example.org:/backup", NULL, true},
        {"SFTP with a port", "sftp://ada@[::1]:2222//backup", NULL, true},
        {"a host that is an option", "sftp:-oProxyCommand=x:/backup", NULL, false},
        {"a user that is an option", "sftp:-v@nas:/backup", NULL, false},
        {"a host with a blank", "sftp:nas -v:/backup", NULL, false},
        {"SFTP without a path", "sftp:nas:", NULL, false},
        {"rclone runs programs", "rclone:remote:backup", NULL, false},
        {"S3 without credentials", "s3:s3.example.org/bucket", "AWS_ACCESS_KEY_ID=a", false},
        {"a listed variable", "/mnt/backup", "RESTIC_COMPRESSION=max", true},
        {"a variable that runs a program", "/mnt/backup", "RESTIC_PASSWORD_COMMAND=id", false},
        {"a variable of the loader", "/mnt/backup", "LD_PRELOAD=/x.so", false},
        {"a name that only begins alike", "/mnt/backup", "RESTIC_COMPRESSIONS=x", false},
        {"a line break", "/mnt/a\nb", NULL, false},
    };
    struct fly_error error;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        Fly__V1__BackupRepository r = FLY__V1__BACKUP_REPOSITORY__INIT;
        char *variable = TEXT(cases[i].variable);
        r.location = TEXT(cases[i].location);
        r.password = TEXT("secret");
        r.env = &variable;
        r.n_env = variable != NULL;
        if ((backup_repository_check(&r, &error) == FLY_OK) != cases[i].ok) {
            fail_msg("%s", cases[i].what);
        }
    }
}

static void test_location_hides_its_password(void **state)
{
    char text[BACKUP_LOCATION_SIZE];

    (void)state;
    backup_location_text("rest:https://ada:se@cret@host:8000/fly", text);
    assert_string_equal(text, "rest:https://ada:***@host:8000/fly");
    backup_location_text("sftp://ada@host:22//fly", text);
    assert_string_equal(text, "sftp://ada@host:22//fly");
}

/* restic splits ssh's command line at blanks and quotes, and its own options at commas. */
static void test_sftp_words_stay_words(void **state)
{
    static const char *const pieces[] = {"//", "a", "b.c", "-",  "@",  ":", "/", "22", "[",
                                         "]",  " ", "'",   "\"", "\\", ",", "%", "=",  "::1"};
    struct fly_rng rng;
    size_t accepted = 0;

    (void)state;
    fly_rng_seed(&rng, 1);
    for (int round = 0; round < 300000; round++) {
        char location[64] = "sftp:";
        struct backup_sftp sftp;
        for (uint64_t n = fly_rng_below(&rng, 10); n > 0; n--) {
            const size_t size = strlen(location);
            (void)snprintf(location + size, sizeof location - size, "%s",
                           pieces[fly_rng_below(&rng, FLY_ARRAY_COUNT(pieces))]);
        }
        if (!backup_sftp_parse(location, &sftp)) {
            continue;
        }
        const char *const words[] = {sftp.user, sftp.host, sftp.port};
        for (size_t i = 0; i < FLY_ARRAY_COUNT(words); i++) {
            if (words[i][0] == '-' || strpbrk(words[i], " '\"\\,%=") != NULL) {
                fail_msg("%s", location);
            }
        }
        accepted++;
    }
    assert_true(accepted > 1000);
}

/* --- retention --- */

static size_t add(struct backup_age *list, size_t count, struct backup_age made)
{
    memmove(list + 1, list, count * sizeof list[0]);
    list[0] = made;
    return count + 1;
}

/* At the time of the newest backup. */
static size_t prune(const Fly__V1__BackupRetention *policy, struct backup_age *list, size_t count)
{
    size_t kept = 0;

    backup_retain(policy, list, count, list[0].time_ms);
    for (size_t i = 0; i < count; i++) {
        list[kept] = list[i];
        kept += list[i].keep;
    }
    return kept;
}

/* One backup a day, pruned after each, as a cluster does it. */
static size_t live_through(const Fly__V1__BackupRetention *policy, int days, int last_complete,
                           struct backup_age *list)
{
    size_t count = 0;

    for (int day = 0; day < days; day++) {
        const struct backup_age made = {.time_ms = MONDAY_MS + day * DAY_MS + HOUR_MS,
                                        .complete = day <= last_complete};
        count = prune(policy, list, add(list, count, made));
    }
    return count;
}

static void test_retention(void **state)
{
    static const struct {
        const char *what;
        uint32_t policy[4];
        int last_complete;
        int kept[8]; /* days after Monday, 2026-12-28; -1 ends the list */
    } cases[] = {
        {"the last two", {2, 0, 0, 0}, 99, {69, 68, -1}},
        {"days", {1, 3, 0, 0}, 99, {69, 68, 67, -1}},
        {"weeks end on Sunday", {1, 0, 3, 0}, 99, {69, 62, 55, -1}},
        {"months", {1, 0, 0, 4}, 99, {69, 62, 34, 3, -1}},
        {"the last complete backup stays", {1, 2, 0, 0}, 5, {69, 68, 5, -1}},
        {"the newest backup always stays", {0, 0, 0, 0}, -1, {69, -1}},
    };
    struct backup_age list[16];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        Fly__V1__BackupRetention policy = FLY__V1__BACKUP_RETENTION__INIT;
        policy.last = cases[i].policy[0];
        policy.daily = cases[i].policy[1];
        policy.weekly = cases[i].policy[2];
        policy.monthly = cases[i].policy[3];
        const size_t count = live_through(&policy, 70, cases[i].last_complete, list);
        for (size_t k = 0; k <= count; k++) {
            if (cases[i].kept[k] != (k < count ? (list[k].time_ms - MONDAY_MS) / DAY_MS : -1)) {
                fail_msg("%s: backup %zu", cases[i].what, k);
            }
        }
    }
}

/* Two clusters make the same daily backups, and one also makes five under a wrong clock. */
static void test_misdated_backups_displace_none(void **state)
{
    static const int64_t wrong_dates[] = {HOUR_MS, MONDAY_MS - 400 * DAY_MS,
                                          MONDAY_MS + 9000 * DAY_MS};
    Fly__V1__BackupRetention policy = FLY__V1__BACKUP_RETENTION__INIT;
    struct backup_age control[32];
    struct backup_age list[32];

    (void)state;
    policy.last = 3;
    policy.daily = 7;
    policy.weekly = 4;
    policy.monthly = 6;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(wrong_dates); i++) {
        size_t control_count = live_through(&policy, 200, INT32_MAX, control);
        size_t count = live_through(&policy, 200, INT32_MAX, list);
        for (int64_t k = 0; k < 5; k++) {
            count =
                add(list, count,
                    (struct backup_age){.time_ms = wrong_dates[i] + k * DAY_MS, .complete = true});
        }
        for (int day = 200; day < 400; day++) {
            const struct backup_age made = {.time_ms = MONDAY_MS + day * DAY_MS, .complete = true};
            size_t found = 0;
            control_count = prune(&policy, control, add(control, control_count, made));
            count = prune(&policy, list, add(list, count, made));
            for (size_t k = 0; k < count && found < control_count; k++) {
                found += list[k].time_ms == control[found].time_ms;
            }
            assert_int_equal(found, control_count);
            assert_true(day > 200 || count == control_count + 5);
        }
        assert_int_equal(count, control_count);
    }
}

/* --- the schedule --- */

enum { NODES = 3, STEP_MS = 60000 };

struct world {
    Fly__V1__BackupRepository repository;
    Fly__V1__BackupSettings settings;
    Fly__V1__BackupReport reports[NODES]; /* each node's copy */
    Fly__V1__BackupRun runs[NODES];
    bool up[NODES];
};

static void world_init(struct world *w)
{
    fly__v1__backup_repository__init(&w->repository);
    fly__v1__backup_settings__init(&w->settings);
    w->settings.repository = &w->repository;
    w->settings.interval_s = 86400;
    w->settings.first_ms = MONDAY_MS;
    for (size_t i = 0; i < NODES; i++) {
        fly__v1__backup_report__init(&w->reports[i]);
        w->up[i] = true;
    }
}

static void exchange(struct world *w)
{
    for (size_t i = 0; i < (size_t)NODES * NODES; i++) {
        const size_t to = i / NODES;
        const size_t from = i % NODES;
        if (w->up[to] && w->up[from] &&
            backup_report_version(&w->reports[from]) > backup_report_version(&w->reports[to])) {
            w->runs[to] = w->runs[from];
            w->reports[to].run = &w->runs[to];
        }
    }
}

/* NODES: no backup is due. */
static size_t due_node(const struct world *w, int64_t now_ms)
{
    struct backup_view v = {.settings = &w->settings, .node = "", .informed = true};
    size_t due = NODES;

    for (size_t i = 0; i < NODES; i++) {
        v.holders += w->up[i];
    }
    for (size_t i = 0; i < NODES; i++) {
        v.report = &w->reports[i];
        if (w->up[i] && backup_is_due(&v, now_ms)) {
            assert_int_equal(due, NODES);
            due = i;
        }
        v.rank += w->up[i];
    }
    return due;
}

/* At most one node is down at a time, and one node cannot reach the repository. */
static void simulate(uint64_t seed)
{
    struct world w;
    struct fly_rng rng;
    int64_t succeeded_ms = MONDAY_MS - DAY_MS;

    world_init(&w);
    fly_rng_seed(&rng, seed);
    const size_t broken = fly_rng_below(&rng, NODES);
    for (int64_t now_ms = MONDAY_MS; now_ms < MONDAY_MS + 30 * DAY_MS; now_ms += STEP_MS) {
        if (fly_rng_chance(&rng, 2)) { /* the returning node is heard before another one fails */
            w.up[0] = w.up[1] = w.up[2] = true;
            exchange(&w);
            w.up[fly_rng_below(&rng, NODES)] = false;
        }
        const size_t node = due_node(&w, now_ms);
        if (node < NODES) {
            Fly__V1__BackupRun run = FLY__V1__BACKUP_RUN__INIT;
            run.started_ms = run.ended_ms = now_ms;
            run.error = TEXT(node == broken ? "unreachable" : "");
            backup_count_run(&run, backup_valid_report(&w.settings, &w.reports[node]));
            w.runs[node] = run;
            w.reports[node].run = &w.runs[node];
            exchange(&w);
            if (now_ms < succeeded_ms + DAY_MS) {
                fail_msg("seed %llu: a backup is early", (unsigned long long)seed);
            }
            succeeded_ms = node != broken ? now_ms : succeeded_ms;
        }
        if (now_ms > succeeded_ms + DAY_MS + 2 * HOUR_MS) {
            fail_msg("seed %llu: a backup is late", (unsigned long long)seed);
        }
    }
}

static void test_one_surviving_node_keeps_the_schedule(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 50; seed++) {
        simulate(seed);
    }
}

static void test_volume_states(void **state)
{
    Fly__V1__VolumeBackup v = FLY__V1__VOLUME_BACKUP__INIT;
    struct world w;

    (void)state;
    world_init(&w);
    assert_string_equal(backup_volume_state(&w.settings, &v, MONDAY_MS), "missing");
    v.time_ms = MONDAY_MS;
    assert_string_equal(backup_volume_state(&w.settings, &v, MONDAY_MS + 49 * HOUR_MS), "ok");
    assert_string_equal(backup_volume_state(&w.settings, &v, MONDAY_MS + 50 * HOUR_MS), "old");
    assert_string_equal(backup_volume_state(&w.settings, &v, MONDAY_MS - HOUR_MS), "ok");
    assert_string_equal(backup_volume_state(&w.settings, &v, MONDAY_MS - 2 * DAY_MS), "old");
    v.error = TEXT("host b does not answer");
    assert_string_equal(backup_volume_state(&w.settings, &v, MONDAY_MS), "failed");
}

static void test_partial_and_slow_backups(void **state)
{
    Fly__V1__BackupRepository repository = FLY__V1__BACKUP_REPOSITORY__INIT;
    Fly__V1__BackupSettings settings = FLY__V1__BACKUP_SETTINGS__INIT;
    Fly__V1__BackupReport report = FLY__V1__BACKUP_REPORT__INIT;
    Fly__V1__BackupRun run = FLY__V1__BACKUP_RUN__INIT;
    const struct backup_view view = {.settings = &settings, .report = &report};
    char id[] = "91dc35ac";

    (void)state;
    settings.repository = &repository;
    settings.interval_s = DAY_MS / 1000;
    report.run = &run;
    run.started_ms = run.ended_ms = MONDAY_MS;
    run.failures = 3;
    assert_true(backup_next_ms(&view, MONDAY_MS) < MONDAY_MS + DAY_MS);
    run.backup = id;
    assert_int_equal(backup_next_ms(&view, MONDAY_MS), MONDAY_MS + DAY_MS);
    run.ended_ms = MONDAY_MS + 2 * DAY_MS;
    assert_true(backup_next_ms(&view, run.ended_ms) > run.ended_ms);
}

static void test_future_dates_are_discarded(void **state)
{
    static const struct {
        const char *what;
        int64_t first_ms; /* all relative to now */
        bool has_run;
        int64_t started_ms;
        int64_t ended_ms;
        int64_t held_ms;
        int64_t next_ms;
    } cases[] = {
        {"a first backup in a day", DAY_MS, false, 0, 0, 0, DAY_MS},
        {"a setup a year ahead", 365 * DAY_MS, false, 0, 0, 0, BACKUP_REPLAN_MS},
        {"a small step back repeats no backup", 0, true, HOUR_MS, HOUR_MS, 0, 25 * HOUR_MS},
        {"a backup a year ahead", 0, true, 365 * DAY_MS, 365 * DAY_MS, 0, BACKUP_REPLAN_MS},
        {"its wait ends", 0, true, 365 * DAY_MS, 365 * DAY_MS, BACKUP_REPLAN_MS, 0},
        {"a jump during the backup", 0, true, 0, 365 * DAY_MS, 0, BACKUP_REPLAN_MS},
        {"a correction during the backup", 0, true, 365 * DAY_MS, 0, 0, BACKUP_REPLAN_MS},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        Fly__V1__BackupRun run = FLY__V1__BACKUP_RUN__INIT;
        struct world w;
        world_init(&w);
        w.settings.first_ms = MONDAY_MS + cases[i].first_ms;
        run.started_ms = MONDAY_MS + cases[i].started_ms;
        run.ended_ms = MONDAY_MS + cases[i].ended_ms;
        w.reports[0].run = cases[i].has_run ? &run : NULL;
        const struct backup_view view = {
            .settings = &w.settings, .report = &w.reports[0], .held_ms = cases[i].held_ms};
        if (backup_next_ms(&view, MONDAY_MS) != MONDAY_MS + cases[i].next_ms) {
            fail_msg("%s", cases[i].what);
        }
    }
}

static void test_correct_date_replaces_a_future_report(void **state)
{
    Fly__V1__BackupRun run = FLY__V1__BACKUP_RUN__INIT;
    Fly__V1__BackupReport report = FLY__V1__BACKUP_REPORT__INIT;

    (void)state;
    run.started_ms = MONDAY_MS + 365 * DAY_MS;
    report.run = &run;
    const int64_t before = backup_report_version(&report);
    run.started_ms = MONDAY_MS;
    report.version = backup_next_version(before, MONDAY_MS);
    assert_true(backup_report_version(&report) > before);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_partial_and_slow_backups),
        cmocka_unit_test(test_repositories),
        cmocka_unit_test(test_location_hides_its_password),
        cmocka_unit_test(test_sftp_words_stay_words),
        cmocka_unit_test(test_retention),
        cmocka_unit_test(test_one_surviving_node_keeps_the_schedule),
        cmocka_unit_test(test_volume_states),
        cmocka_unit_test(test_misdated_backups_displace_none),
        cmocka_unit_test(test_future_dates_are_discarded),
        cmocka_unit_test(test_correct_date_replaces_a_future_report),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

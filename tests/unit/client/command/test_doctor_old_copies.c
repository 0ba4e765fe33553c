/* What `flyrpc doctor` says about the copies that promotions have left behind. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "client/command/doctor/doctor_old_copies.h"
#include "proto/base/check.h"
#include "proto/model/cause.h"

#define NO_SPACE_TEXT "not enough disk space: 900 MiB are needed, and 20 MiB are free"
#define WRITTEN_MS INT64_C(1800000000000) /* 2027-01-15T08:00:00Z */

static Fly__V1__VolumeGroup group;
static Fly__V1__VolumeCopy old;
static Fly__V1__VolumeCopy standby;
static struct doctor doctor;

/* A healthy group on "one", whose standby's host "two" has an old copy within the bound. */
static int set_up(void **state)
{
    static struct command command = {.json = true};
    static char *volumes[] = {"db"};
    static Fly__V1__VolumeCopy *others[] = {&old};

    (void)state;
    fly__v1__volume_copy__init(&old);
    old.machine = "two";
    old.old = true;
    old.lead = "within";
    old.size_bytes = 900000000;
    old.written_ms = WRITTEN_MS;
    old.time_ms = WRITTEN_MS + 3600000;
    fly__v1__volume_copy__init(&standby);
    fly__v1__volume_group__init(&group);
    group.owner = "ada";
    group.volumes = volumes;
    group.n_volumes = 1;
    group.machine = "one";
    group.reachable = true;
    group.standby_machine = "two";
    group.others = others;
    group.n_others = 1;
    doctor = (struct doctor){.command = &command, .alerts = json_array(), .unknown = json_array()};
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    doctor_fini(&doctor);
    return 0;
}

/* Returns the number of problems. */
static size_t check(void)
{
    Fly__V1__ListStandbysReply list = FLY__V1__LIST_STANDBYS_REPLY__INIT;
    Fly__V1__VolumeGroup *groups[] = {&group};

    list.groups = groups;
    list.n_groups = 1;
    const struct doctor next = {.command = doctor.command,
                                .alerts = json_incref(doctor.alerts),
                                .unknown = json_incref(doctor.unknown)};
    doctor_fini(&doctor);
    doctor = next;
    doctor_check_old_copies(&doctor, &list);
    return doctor.wrong;
}

static void expect_words(const char *field, const char *words)
{
    json_t *first = finding_json(&doctor.findings[0]);
    const char *text = json_string_value(json_object_get(first, field));

    if (strstr(text, words) == NULL) {
        fail_msg("'%s' lacks '%s'", text, words);
    }
    json_decref(first);
}

static void test_an_old_copy_blocks_a_new_standby(void **state)
{
    static const struct {
        Fly__V1__Cause cause;
        char *machine; /* of the old copy */
    } harmless[] = {
        {CAUSE(UNSTATED), "two"},
        {CAUSE(NO_SPACE), "two"}, /* on the primary */
        {CAUSE(OTHER), "two"},
        {CAUSE(STANDBY_NO_SPACE), "three"},
    };

    (void)state;
    group.cause = "host two: " NO_SPACE_TEXT;
    group.cause_kind = CAUSE(STANDBY_NO_SPACE);
    assert_int_equal(check(), 1);
    expect_words("what", "blocks the standby of volume db of ada: two has too little disk space");
    expect_words("mend", "flyrpc volume standby db --to MACHINE");
    expect_words("mend", "flyrpc volume remove db --old --machine two --purge");
    for (size_t i = 0; i < FLY_ARRAY_COUNT(harmless); i++) {
        group.cause_kind = harmless[i].cause;
        old.machine = harmless[i].machine;
        assert_int_equal(check(), 0);
    }
}

static void test_an_old_copy_is_all_that_is_usable(void **state)
{
    (void)state;
    assert_int_equal(check(), 0);
    group.reachable = false;
    assert_int_equal(check(), 1);
    expect_words("what", "two has an old copy, last written at 2027-01-15T08:00:00");
    expect_words("mend", "flyrpc volume remove db --old --machine two;");
    expect_words("mend", "flyrpc trash restore");

    group.standby = &standby; /* which is incomplete */
    old.written_ms = 0;
    assert_int_equal(check(), 1);
    expect_words("what", "set aside at 2027-01-15T09:00:00");

    standby.time_ms = WRITTEN_MS;
    assert_int_equal(check(), 0);

    group.standby = NULL;
    old.size_bytes = 0; /* it has only snapshots */
    assert_int_equal(check(), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_an_old_copy_blocks_a_new_standby, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_an_old_copy_is_all_that_is_usable, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

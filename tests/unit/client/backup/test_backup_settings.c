/* What a repeated setup keeps, and how restic's failures are explained. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "client/backup/restic_failure.h"
#include "proto/base/check.h"
#include "proto/model/app/backup_repository.h"

#define TEXT(text) ((char *)(uintptr_t)(text))
#define NOTICE "subprocess ssh: Could not chdir to home directory: Permission denied\n"

static void test_setup_keeps_credentials(void **state)
{
    static const struct {
        const char *what;
        const char *location;
        const char *variable;
        const char *result; /* the password, the node and the variables */
    } cases[] = {
        {"nothing is given", "", NULL, "old a AWS_ACCESS_KEY_ID=1 AWS_SESSION_TOKEN=t"},
        {"a trailing slash", "s3:host/bucket/", NULL,
         "old a AWS_ACCESS_KEY_ID=1 AWS_SESSION_TOKEN=t"},
        {"a further variable", "s3:host/bucket", "RESTIC_PACK_SIZE=8",
         "old a AWS_ACCESS_KEY_ID=1 AWS_SESSION_TOKEN=t RESTIC_PACK_SIZE=8"},
        {"the same key keeps its token", "", "AWS_ACCESS_KEY_ID=1",
         "old a AWS_SESSION_TOKEN=t AWS_ACCESS_KEY_ID=1"},
        {"a new key ends the token", "", "AWS_ACCESS_KEY_ID=2", "old a AWS_ACCESS_KEY_ID=2"},
        {"an empty variable", "",
         "AWS_ACCESS_KEY_ID=", "old a AWS_ACCESS_KEY_ID=1 AWS_SESSION_TOKEN=t"},
        {"another server gets nothing", "s3:other/bucket", NULL, " "},
    };
    char *variables[] = {TEXT("AWS_ACCESS_KEY_ID=1"), TEXT("AWS_SESSION_TOKEN=t")};
    Fly__V1__BackupRepository stored = FLY__V1__BACKUP_REPOSITORY__INIT;

    (void)state;
    stored.location = TEXT("s3:host/bucket");
    stored.password = TEXT("old");
    stored.node = TEXT("a");
    stored.env = variables;
    stored.n_env = FLY_ARRAY_COUNT(variables);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        Fly__V1__BackupRepository r = FLY__V1__BACKUP_REPOSITORY__INIT;
        char *variable = TEXT(cases[i].variable);
        char *env[2 * BACKUP_VARIABLES_MAX];
        char text[256];
        r.location = TEXT(cases[i].location);
        r.env = &variable;
        r.n_env = variable != NULL;
        backup_repository_inherit(&r, &stored, env);
        (void)snprintf(text, sizeof text, "%s %s", r.password, r.node);
        for (size_t k = 0; k < r.n_env; k++) {
            const size_t size = strlen(text);
            (void)snprintf(text + size, sizeof text - size, " %s", r.env[k]);
        }
        if (strcmp(text, cases[i].result) != 0) {
            fail_msg("%s: '%s'", cases[i].what, text);
        }
    }
}

static void test_password_in_the_location(void **state)
{
    Fly__V1__BackupRepository stored = FLY__V1__BACKUP_REPOSITORY__INIT;
    Fly__V1__BackupRepository r = FLY__V1__BACKUP_REPOSITORY__INIT;
    char *env[2 * BACKUP_VARIABLES_MAX];

    (void)state;
    stored.location = TEXT("rest:https://ada:old@host/fly");
    stored.ca_certificate = TEXT("PEM");
    r.location = TEXT("rest:https://ada:new@host/fly");
    backup_repository_inherit(&r, &stored, env);
    assert_string_equal(r.location, "rest:https://ada:new@host/fly");
    assert_string_equal(r.ca_certificate, "PEM");
    r.location = TEXT("rest:https://ada:***@host/fly");
    backup_repository_inherit(&r, &stored, env);
    assert_string_equal(r.location, stored.location);
}

static void test_status_shows_no_secret(void **state)
{
    char *variables[] = {TEXT("AWS_SECRET_ACCESS_KEY=hidden"), TEXT("AWS_DEFAULT_REGION=eu")};
    Fly__V1__BackupRepository r = FLY__V1__BACKUP_REPOSITORY__INIT;
    const char *names[BACKUP_STORED_MAX];

    (void)state;
    r.password = TEXT("hidden");
    r.env = variables;
    r.n_env = FLY_ARRAY_COUNT(variables);
    assert_int_equal(backup_repository_stored(&r, names), 3);
    assert_string_equal(names[0], "password");
    assert_string_equal(names[1], "AWS_SECRET_ACCESS_KEY");
    assert_string_equal(names[2], "AWS_DEFAULT_REGION=eu");
}

static void test_failures(void **state)
{
    static const struct {
        const char *what;
        int exit_code;
        const char *errors;
        const char *meaning;
    } cases[] = {
        {"a notice before a missing repository", 1,
         NOTICE "Fatal: unable to open config file: Lstat: file does not exist\n",
         "there is no repository"},
        {"a notice before another failure", 1, NOTICE "Fatal: something else\n" NOTICE,
         "restic failed (restic: Fatal: something else)"},
        {"a server that is down", 1,
         "subprocess ssh: ssh: connect to host nas port 22: Connection refused\n"
         "Fatal: unable to start the sftp session, error: unexpected EOF\n",
         "cannot reach the SFTP server"},
        {"a refused key", 1,
         "subprocess ssh: ada@nas: Permission denied (publickey).\n"
         "Fatal: unable to start the sftp session, error: unexpected EOF\n",
         "the SFTP server refuses the key"},
        {"the exit code prevails", 10, "dial tcp: retrying\n", "there is no repository"},
        {"a lock", 11, "", "another restic process has locked"},
        {"a wrong password", 12, NOTICE, "the repository's password is wrong"},
    };
    const Fly__V1__BackupRepository r = FLY__V1__BACKUP_REPOSITORY__INIT;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        struct fly_error error;
        char errors[512];
        (void)snprintf(errors, sizeof errors, "%s", cases[i].errors);
        if (restic_explain(&r, cases[i].exit_code, errors, &error) == FLY_OK ||
            strstr(error.text, cases[i].meaning) != error.text) {
            fail_msg("%s: '%s'", cases[i].what, error.text);
        }
    }
}

#define OPENING "Stat(<config/>) returned error, retrying after 1.3s: "

static void test_retries(void **state)
{
    static const struct {
        const char *errors;
        enum restic_retry retry;
        enum fly_status status;
    } cases[] = {
        {"", RESTIC_NO_RETRY, FLY_OK},
        {OPENING "half of a li", RESTIC_NO_RETRY, FLY_OK},
        {OPENING "EOF\nStat(<config/>) operation successful after 1 retries\n", RESTIC_NO_RETRY,
         FLY_OK},
        {OPENING "Stat: The specified bucket does not exist\n", RESTIC_RETRIES_OPENING,
         FLY_NOT_FOUND},
        {OPENING "EOF\n" OPENING "bad signature of top-secret\n", RESTIC_RETRIES_OPENING,
         FLY_PERMISSION_DENIED},
        {"Save(<data/12>) returned error, retrying after 2s: unexpected EOF\n",
         RESTIC_RETRIES_LATER, FLY_UNAVAILABLE},
    };
    Fly__V1__BackupRepository r = FLY__V1__BACKUP_REPOSITORY__INIT;
    char variable[] = "AWS_SECRET_ACCESS_KEY=top-secret";

    (void)state;
    r.env = (char *[]){variable};
    r.n_env = 1;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        struct fly_error reason = {0};
        char errors[512];
        (void)snprintf(errors, sizeof errors, "%s", cases[i].errors);
        if (restic_explain_retry(&r, errors, &reason) != cases[i].retry ||
            reason.status != cases[i].status || strstr(reason.text, "top-secret") != NULL) {
            fail_msg("%s: '%s'", cases[i].errors, reason.text);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_setup_keeps_credentials),
        cmocka_unit_test(test_password_in_the_location),
        cmocka_unit_test(test_status_shows_no_secret),
        cmocka_unit_test(test_failures),
        cmocka_unit_test(test_retries),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

#include "client/command/backup/backup_input.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/backup/restic.h"
#include "client/lib/backup_defaults.h"
#include "proto/base/check.h"
#include "proto/base/process.h"
#include "proto/base/small_file.h"
#include "proto/base/time.h"

void backup_input_init(struct backup_input *in, Fly__V1__BackupAction action)
{
    fly__v1__start_backup_request__init(&in->request);
    fly__v1__backup_settings__init(&in->settings);
    fly__v1__backup_retention__init(&in->retention);
    fly__v1__backup_repository__init(&in->repository);
    in->request.action = action;
    in->settings.repository = &in->repository;
    in->settings.retention = &in->retention;
    in->settings.interval_s = BACKUP_DEFAULT_INTERVAL_S;
    in->retention.last = BACKUP_DEFAULT_LAST;
    in->retention.daily = BACKUP_DEFAULT_DAILY;
    in->retention.weekly = BACKUP_DEFAULT_WEEKLY;
    in->retention.monthly = BACKUP_DEFAULT_MONTHLY;
    in->repository.location = in->location;
    in->repository.password = in->password;
    in->repository.ssh_key = in->ssh_key;
    in->repository.ssh_known_hosts = in->known_hosts;
    in->repository.ca_certificate = in->ca;
    in->repository.env = in->env;
}

static void read_file(const char *what, const char *path, char *out, size_t max)
{
    struct fly_error error;

    if (small_file_read(path, SMALL_FILE_PUBLIC, out, max, &error) != FLY_OK) {
        command_usage("%s: %s", what, error.text);
    }
}

/* restic ignores white space around the contents of its files. */
static void trim(char *text)
{
    static const char space[] = " \t\r\n\v\f";
    const size_t start = strspn(text, space);
    size_t size = strlen(text + start);

    memmove(text, text + start, size);
    while (size > 0 && strchr(space, text[size - 1]) != NULL) {
        size--;
    }
    text[size] = '\0';
}

static uint32_t take_count(const char *value)
{
    char *end = NULL;
    const unsigned long count = strtoul(value, &end, 10);

    if (value[0] < '0' || value[0] > '9' || *end != '\0' || count > BACKUP_KEEP_MAX) {
        command_usage("the number of backups to keep must be from 0 to %d", BACKUP_KEEP_MAX);
    }
    return (uint32_t)count;
}

static void take_setting(struct backup_input *in, int key, const char *value)
{
    uint32_t *const counts[] = {&in->retention.last, &in->retention.daily, &in->retention.weekly,
                                &in->retention.monthly};
    int64_t interval_ms = 0;

    in->mentioned |= 1U << (key - BACKUP_OPTION_EVERY);
    if (key != BACKUP_OPTION_EVERY) {
        *counts[key - BACKUP_OPTION_KEEP_LAST] = take_count(value);
    } else if (fly_duration_parse(value, &interval_ms) &&
               interval_ms / 1000 <= BACKUP_INTERVAL_MAX_S) {
        in->settings.interval_s = (uint32_t)(interval_ms / 1000);
    } else {
        command_usage("--every needs a duration of at most 366 days, such as 6h or 1d");
    }
}

static char *take_name(const char *value)
{
    if (value[0] == '\0') { /* an unset shell variable must not select everything */
        command_usage("the value of an option is empty");
    }
    return (char *)(uintptr_t)value;
}

void backup_input_take(int key, const char *value, void *user)
{
    struct backup_input *in = user;
    Fly__V1__StartBackupRequest *q = &in->request;

    in->describes_repository =
        in->describes_repository || (key >= BACKUP_OPTION_NODE && key <= BACKUP_OPTION_CACERT);
    if (key == BACKUP_OPTION_NODE) {
        in->repository.node = take_name(value);
    } else if (key == BACKUP_OPTION_SSH_KEY) {
        read_file("--ssh-key", value, in->ssh_key, sizeof in->ssh_key);
    } else if (key == BACKUP_OPTION_KNOWN_HOSTS) {
        read_file("--known-hosts", value, in->known_hosts, sizeof in->known_hosts);
    } else if (key == BACKUP_OPTION_CACERT) {
        read_file("--cacert", value, in->ca, sizeof in->ca);
    } else if (key == BACKUP_OPTION_PASSWORD_FILE) {
        read_file("--password-file", value, in->password, sizeof in->password);
        trim(in->password);
    } else if (key >= BACKUP_OPTION_EVERY && key <= BACKUP_OPTION_KEEP_MONTHLY) {
        take_setting(in, key, value);
    } else if (key >= BACKUP_OPTION_FROM && key <= BACKUP_OPTION_AS) {
        char **const names[] = {&q->from, &q->app, &q->volume, &q->owner, &q->copy_name};
        *names[key - BACKUP_OPTION_FROM] = take_name(value);
    }
    q->overwrite = q->overwrite || key == BACKUP_OPTION_YES;
    q->skip_existing = q->skip_existing || key == BACKUP_OPTION_SKIP_EXISTING;
    q->with_databases = q->with_databases || key == BACKUP_OPTION_WITH_DATABASES;
    q->purge = q->purge || key == BACKUP_OPTION_PURGE;
    q->dry_run = q->dry_run || key == BACKUP_OPTION_DRY_RUN;
    in->abandon = in->abandon || key == BACKUP_OPTION_ABANDON;
}

void backup_input_inherit(struct backup_input *in, const Fly__V1__BackupSettings *stored)
{
    if (stored == NULL || stored->retention == NULL) {
        return;
    }
    const struct {
        uint32_t *value;
        uint32_t stored;
    } settings[] = {{&in->settings.interval_s, stored->interval_s},
                    {&in->retention.last, stored->retention->last},
                    {&in->retention.daily, stored->retention->daily},
                    {&in->retention.weekly, stored->retention->weekly},
                    {&in->retention.monthly, stored->retention->monthly}};
    for (size_t i = 0; i < FLY_ARRAY_COUNT(settings); i++) {
        if ((in->mentioned & 1U << i) == 0) {
            *settings[i].value = settings[i].stored;
        }
    }
    if (stored->repository != NULL) {
        (void)fly_copy_string(in->stored_location, sizeof in->stored_location,
                              stored->repository->location);
    }
}

/* The cluster then adds the credentials that the command does not give. */
static bool keeps_repository(const struct backup_input *in)
{
    return in->stored_location[0] != '\0' &&
           backup_same_location(in->location, in->stored_location);
}

/* --- the password --- */

static const char *variable(const char *name)
{
    const char *value = getenv(name);

    return value != NULL && value[0] != '\0' ? value : NULL;
}

static void take_password(struct backup_input *in, const char *password)
{
    if (password == NULL || !fly_copy_string(in->password, sizeof in->password, password)) {
        command_usage("the password is missing, or longer than 16 KiB");
    }
}

/* The command runs here, as the user who set it. Only its output goes to the cluster. */
static void run_password_command(struct backup_input *in, const char *line)
{
    const char *const argv[] = {"sh", "-c", line, NULL};
    const int output = restic_memory_file("", 0);
    const struct fly_process shell = {.argv = argv, .files[STDOUT_FILENO] = FLY_FILE_COPY(output)};
    pid_t pid = 0;

    if (fly_process_start(&shell, &pid) != 0 || fly_process_wait(pid) != 0) {
        command_usage("RESTIC_PASSWORD_COMMAND failed");
    }
    char *text = restic_read_file(output, NULL);
    trim(text);
    take_password(in, text);
    free(text);
    (void)close(output);
}

static void find_password(struct backup_input *in)
{
    const char *command = variable("RESTIC_PASSWORD_COMMAND");
    const char *file = variable("RESTIC_PASSWORD_FILE");
    const char *password = variable("RESTIC_PASSWORD");

    if (command != NULL) {
        run_password_command(in, command);
    } else if (file != NULL) {
        read_file("RESTIC_PASSWORD_FILE", file, in->password, sizeof in->password);
        trim(in->password);
    } else if (password != NULL) {
        take_password(in, password);
    } else if (in->location[0] != '\0' && !keeps_repository(in) && isatty(STDIN_FILENO) == 1) {
        take_password(in, getpass("The repository's password: "));
        if (in->request.action == FLY__V1__BACKUP_ACTION__BACKUP_ACTION_SETUP) {
            const char *again = getpass("The same password again: ");
            if (again == NULL || strcmp(again, in->password) != 0) {
                command_usage("the passwords differ");
            }
        }
    }
}

/* --- the repository --- */

/* As for restic, a location without a colon is a path. */
static void take_location(struct backup_input *in, const char *location)
{
    char directory[PATH_MAX] = "";
    const bool local = strncmp(location, "local:", strlen("local:")) == 0;

    location += local ? strlen("local:") : 0;
    if (location[0] == '\0') {
        command_usage("the repository is empty");
    }
    const bool relative = location[0] != '/' && (local || strchr(location, ':') == NULL);
    if (relative && getcwd(directory, sizeof directory) == NULL) {
        command_usage("cannot find the working directory: %s", strerror(errno));
    }
    if (snprintf(in->location, sizeof in->location, "%s%s%s", directory, relative ? "/" : "",
                 location) >= (int)sizeof in->location) {
        command_usage("the repository's location is limited to %d bytes", BACKUP_LOCATION_SIZE - 1);
    }
}

/* Credentials for other kinds of repository stay on this machine. */
static void take_variables(struct backup_input *in)
{
    static const char *const names[] = {BACKUP_VARIABLES};
    const char *prefix = strncmp(in->location, "s3:", 3) == 0      ? "AWS_"
                         : strncmp(in->location, "b2:", 3) == 0    ? "B2_"
                         : strncmp(in->location, "azure:", 6) == 0 ? "AZURE_"
                                                                   : "RESTIC_";

    for (size_t i = 0; i < FLY_ARRAY_COUNT(names); i++) {
        const char *value = variable(names[i]); /* it points into NAME=VALUE */
        if (value != NULL && (strncmp(names[i], prefix, strlen(prefix)) == 0 ||
                              strncmp(names[i], "RESTIC_", strlen("RESTIC_")) == 0)) {
            in->env[in->repository.n_env++] = (char *)(uintptr_t)(value - strlen(names[i]) - 1);
        }
    }
}

void backup_input_repository(struct backup_input *in, const char *location)
{
    const bool sets_up = in->request.action == FLY__V1__BACKUP_ACTION__BACKUP_ACTION_SETUP;
    const char *file = variable("RESTIC_REPOSITORY_FILE");
    char text[BACKUP_LOCATION_SIZE];
    struct fly_error error;

    if (location == NULL && file != NULL) {
        read_file("RESTIC_REPOSITORY_FILE", file, text, sizeof text);
        trim(text);
        location = text;
    }
    location = location != NULL ? location : variable("RESTIC_REPOSITORY");
    if (location == NULL && in->stored_location[0] != '\0') {
        location = in->stored_location;
    }
    if (location != NULL) {
        take_location(in, location);
        take_variables(in);
    } else if (sets_up || in->describes_repository) {
        command_usage("name the repository, or set RESTIC_REPOSITORY");
    }
    if (in->password[0] == '\0') {
        find_password(in);
    }
    if (location != NULL && (keeps_repository(in) ? backup_schedule_check : backup_settings_check)(
                                &in->settings, &error) != FLY_OK) {
        command_usage("%s", error.text);
    }
    in->request.settings = &in->settings;
}

#include "proto/model/app/backup_repository.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/check.h"

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define INVALID(error, ...) fly_error_set(error, FLY_INVALID_ARGUMENT, __VA_ARGS__)

static bool begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

bool backup_is_directory(const char *location)
{
    return location[0] == '/';
}

/* Copies the word of these letters at *at, and moves past it. */
static bool take_word(const char **at, const char *letters, char *out, size_t max)
{
    const size_t size = strspn(*at, letters);

    if (size == 0 || size >= max || **at == '-') {
        return false;
    }
    memcpy(out, *at, size);
    out[size] = '\0';
    *at += size;
    return true;
}

bool backup_sftp_parse(const char *location, struct backup_sftp *out)
{
    const bool url = begins(location, "sftp://");

    *out = (struct backup_sftp){.user = ""};
    if (!begins(location, "sftp:")) {
        return false;
    }
    const char *at = location + strlen(url ? "sftp://" : "sftp:");
    if (at[strcspn(at, "@:/")] == '@' &&
        (!take_word(&at, ALPHANUMERIC "._-", out->user, sizeof out->user) || *at++ != '@')) {
        return false;
    }
    if (url && *at == '[') {
        at++;
        if (!take_word(&at, "0123456789abcdefABCDEF:.", out->host, sizeof out->host) ||
            *at++ != ']') {
            return false;
        }
    } else if (!take_word(&at, ALPHANUMERIC "._-", out->host, sizeof out->host)) {
        return false;
    }
    if (url && *at == ':') {
        at++;
        if (!take_word(&at, "0123456789", out->port, sizeof out->port)) {
            return false;
        }
    }
    return at[0] == (url ? '/' : ':') && at[1] != '\0';
}

static bool sets(const char *variable, const char *name)
{
    return begins(variable, name) && variable[strlen(name)] == '=';
}

static bool has_variable(const Fly__V1__BackupRepository *r, const char *name)
{
    for (size_t i = 0; i < r->n_env; i++) {
        if (sets(r->env[i], name) && r->env[i][strlen(name) + 1] != '\0') {
            return true;
        }
    }
    return false;
}

static enum fly_status check_variables(const Fly__V1__BackupRepository *r, struct fly_error *error)
{
    static const char *const names[] = {BACKUP_VARIABLES};

    if (r->n_env > BACKUP_VARIABLES_MAX) {
        return INVALID(error, "a repository is limited to %d variables", BACKUP_VARIABLES_MAX);
    }
    for (size_t i = 0; i < r->n_env; i++) {
        bool known = false;
        for (size_t k = 0; k < FLY_ARRAY_COUNT(names); k++) {
            known = known || sets(r->env[i], names[k]);
        }
        if (!known || strlen(r->env[i]) > BACKUP_SECRET_MAX) {
            return INVALID(error, "variable %zu of the repository is not supported, or too long",
                           i + 1);
        }
    }
    if (begins(r->location, "s3:") &&
        !(has_variable(r, "AWS_ACCESS_KEY_ID") && has_variable(r, "AWS_SECRET_ACCESS_KEY"))) {
        return INVALID(error, "an S3 repository needs the environment variables "
                              "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
    }
    return FLY_OK;
}

static enum fly_status check_location(const char *location, struct fly_error *error)
{
    static const char *const kinds[] = {"/", "sftp:", "s3:", "b2:", "azure:", "rest:"};
    struct backup_sftp sftp;
    bool known = false;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(kinds); i++) {
        known = known || (begins(location, kinds[i]) && location[strlen(kinds[i])] != '\0');
    }
    for (const char *at = location; *at != '\0'; at++) {
        known = known && (unsigned char)*at >= ' ';
    }
    if (!known || strlen(location) >= BACKUP_LOCATION_SIZE) {
        return INVALID(error, "unsupported repository: use an absolute path, or a location that "
                              "begins with sftp:, s3:, b2:, azure: or rest:");
    }
    if (begins(location, "sftp:") && !backup_sftp_parse(location, &sftp)) {
        return INVALID(error, "invalid SFTP repository: use sftp:USER@HOST:/PATH or "
                              "sftp://USER@HOST:PORT//PATH");
    }
    return FLY_OK;
}

enum fly_status backup_repository_check(const Fly__V1__BackupRepository *r, struct fly_error *error)
{
    if (check_location(r->location, error) != FLY_OK || check_variables(r, error) != FLY_OK) {
        return error->status;
    }
    if (r->password[0] == '\0') {
        return INVALID(error, "the repository needs a password: set RESTIC_PASSWORD or "
                              "RESTIC_PASSWORD_FILE");
    }
    if (strlen(r->password) > BACKUP_SECRET_MAX || strlen(r->ssh_key) > BACKUP_SECRET_MAX ||
        strlen(r->ssh_known_hosts) > BACKUP_SECRET_MAX ||
        strlen(r->ca_certificate) > BACKUP_CA_MAX) {
        return INVALID(error, "the password, the SSH key and the known hosts are limited to 16 KiB "
                              "each, and the CA certificate to 64 KiB");
    }
    if ((r->ssh_key[0] != '\0' || r->ssh_known_hosts[0] != '\0') && !begins(r->location, "sftp:")) {
        return INVALID(error, "only an SFTP repository can have an SSH key or known hosts");
    }
    return FLY_OK;
}

enum fly_status backup_schedule_check(const Fly__V1__BackupSettings *s, struct fly_error *error)
{
    if (s->interval_s < BACKUP_INTERVAL_MIN_S || s->interval_s > BACKUP_INTERVAL_MAX_S) {
        return INVALID(error, "the time between backups must be from 10 seconds to 366 days");
    }
    if (s->retention == NULL || s->retention->last == 0) {
        return INVALID(error, "pruning must keep at least the last backup");
    }
    return FLY_OK;
}

enum fly_status backup_settings_check(const Fly__V1__BackupSettings *s, struct fly_error *error)
{
    if (s == NULL || s->repository == NULL) {
        return INVALID(error, "the settings need a repository");
    }
    return backup_schedule_check(s, error) != FLY_OK
               ? error->status
               : backup_repository_check(s->repository, error);
}

void backup_location_text(const char *location, char out[static BACKUP_LOCATION_SIZE])
{
    const char *url = backup_is_directory(location) ? NULL : strstr(location, "://");
    const char *colon = url != NULL ? strchr(url + strlen("://"), ':') : NULL;
    const char *end = colon != NULL ? strrchr(colon, '@') : NULL;

    if (end != NULL) {
        (void)snprintf(out, BACKUP_LOCATION_SIZE, "%.*s:***%s", (int)(colon - location), location,
                       end);
    } else {
        (void)snprintf(out, BACKUP_LOCATION_SIZE, "%s", location);
    }
}

/* --- changing the stored settings --- */

bool backup_same_location(const char *a, const char *b)
{
    char texts[2][BACKUP_LOCATION_SIZE];

    for (size_t i = 0; i < 2; i++) {
        backup_location_text(i == 0 ? a : b, texts[i]);
        for (size_t size = strlen(texts[i]); size > 1 && texts[i][size - 1] == '/'; size--) {
            texts[i][size - 1] = '\0';
        }
    }
    return strcmp(texts[0], texts[1]) == 0;
}

/* Whether `r` gives the variable a value that `stored` does not have. */
static bool changes(const Fly__V1__BackupRepository *r, const Fly__V1__BackupRepository *stored,
                    const char *name)
{
    for (size_t i = 0; i < r->n_env; i++) {
        for (size_t k = 0; sets(r->env[i], name) && k < stored->n_env; k++) {
            if (strcmp(r->env[i], stored->env[k]) == 0) {
                return false;
            }
        }
    }
    return has_variable(r, name);
}

/* Whether `r` replaces this variable of `stored`, or the credential that it belongs to. */
static bool replaces(const Fly__V1__BackupRepository *r, const Fly__V1__BackupRepository *stored,
                     const char *variable)
{
    static const char *const names[] = {BACKUP_VARIABLES};
    static const char *const ended_by[][2] = {{"AWS_SESSION_TOKEN", "AWS_ACCESS_KEY_ID"},
                                              {"AZURE_ACCOUNT_KEY", "AZURE_ACCOUNT_SAS"},
                                              {"AZURE_ACCOUNT_SAS", "AZURE_ACCOUNT_KEY"}};
    bool found = false;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(names); i++) {
        found = found || (sets(variable, names[i]) && has_variable(r, names[i]));
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(ended_by); i++) {
        found = found || (sets(variable, ended_by[i][0]) && changes(r, stored, ended_by[i][1]));
    }
    return found;
}

static void inherit(char **text, char *stored)
{
    *text = (*text)[0] != '\0' ? *text : stored;
}

void backup_repository_inherit(Fly__V1__BackupRepository *r,
                               const Fly__V1__BackupRepository *stored,
                               char *env[static 2 * BACKUP_VARIABLES_MAX])
{
    char shown[BACKUP_LOCATION_SIZE];
    size_t count = 0;

    backup_location_text(stored->location, shown);
    if (r->location[0] == '\0' || strcmp(r->location, shown) == 0) {
        r->location = stored->location;
    }
    if (!backup_same_location(r->location, stored->location)) {
        return;
    }
    inherit(&r->node, stored->node);
    inherit(&r->password, stored->password);
    inherit(&r->ssh_key, stored->ssh_key);
    inherit(&r->ssh_known_hosts, stored->ssh_known_hosts);
    inherit(&r->ca_certificate, stored->ca_certificate);
    for (size_t i = 0; i < stored->n_env; i++) {
        if (!replaces(r, stored, stored->env[i])) {
            env[count++] = stored->env[i];
        }
    }
    for (size_t i = 0; i < r->n_env; i++) {
        const char *value = strchr(r->env[i], '=');
        if (value == NULL || value[1] != '\0') {
            env[count++] = r->env[i];
        }
    }
    r->env = env;
    r->n_env = count;
}

size_t backup_repository_stored(const Fly__V1__BackupRepository *r,
                                const char *out[static BACKUP_STORED_MAX])
{
    static const char *const names[] = {BACKUP_VARIABLES};
    const char *const fields[][2] = {{r->password, "password"},
                                     {r->ssh_key, "ssh-key"},
                                     {r->ssh_known_hosts, "known-hosts"},
                                     {r->ca_certificate, "cacert"}};
    size_t count = 0;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(fields); i++) {
        if (fields[i][0][0] != '\0') {
            out[count++] = fields[i][1];
        }
    }
    for (size_t i = 0; i < r->n_env; i++) {
        const bool is_option =
            begins(r->env[i], "RESTIC_") || sets(r->env[i], "AWS_DEFAULT_REGION");
        for (size_t k = 0; k < FLY_ARRAY_COUNT(names); k++) {
            if (sets(r->env[i], names[k])) {
                out[count++] = is_option ? r->env[i] : names[k];
            }
        }
    }
    return count;
}

/*
 * record_file - this node's copy of the backup record. The file `backups` has "flyback1", a packed
 * fly.v1.BackupRecord, and the BLAKE2b-256 of both.
 */
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "node/backup/parts.h"
#include "node/statedir/late_file.h"
#include "proto/base/check.h"
#include "proto/base/log.h"
#include "proto/model/backup_repository.h"

#define FILE_NAME "backups"
#define MAGIC "flyback1"

enum { MAGIC_SIZE = sizeof MAGIC - 1, SUM_SIZE = crypto_generichash_BYTES };

static bool take(struct backups *b, const Fly__V1__BackupSettings *settings,
                 const Fly__V1__BackupReport *report)
{
    struct fly_error error;
    const bool new_settings =
        backup_settings_version(settings) > backup_settings_version(b->settings) &&
        (settings->repository == NULL || backup_settings_check(settings, &error) == FLY_OK);
    const bool new_report = backup_report_version(report) > backup_report_version(b->report);

    if (new_settings) { /* either may borrow from the version that it replaces */
        Fly__V1__BackupSettings *copy = message_copy(&settings->base);
        message_free(b->settings);
        b->settings = copy;
    }
    if (new_report) {
        Fly__V1__BackupReport *copy = message_copy(&report->base);
        message_free(b->report);
        b->report = copy;
    }
    return new_settings || new_report;
}

static void save(struct backups *b)
{
    Fly__V1__BackupRecord record = FLY__V1__BACKUP_RECORD__INIT;

    record.settings = b->settings;
    record.report = b->report;
    const size_t size = MAGIC_SIZE + fly__v1__backup_record__get_packed_size(&record);
    uint8_t *bytes = malloc(size + SUM_SIZE);
    FLY_CHECK(bytes != NULL);
    (void)fly__v1__backup_record__pack(&record, mempcpy(bytes, MAGIC, MAGIC_SIZE));
    (void)crypto_generichash(bytes + size, SUM_SIZE, bytes, size, NULL, 0);
    if (b->file == NULL) {
        b->file = late_file_create(&b->f->config.identity->folder, FILE_NAME);
    }
    late_file_put(b->file, bytes, size + SUM_SIZE, ++b->version);
}

void backup_record_merge(struct backups *b, const Fly__V1__BackupSettings *settings,
                         const Fly__V1__BackupReport *report)
{
    if (!take(b, settings, report)) {
        return;
    }
    save(b);
    for (size_t i = 0; i < BACKUP_HOLDERS_MAX; i++) {
        b->holders[i].due_ms = 0;
    }
    b->look_ms = b->due_ms = 0;
}

bool backup_record_is_spread(const struct backups *b)
{
    for (size_t i = 0; i < BACKUP_HOLDERS_MAX; i++) {
        const struct backup_holder *h = &b->holders[i];
        if (h->listed && (h->proved || h->awaited_until_ms != 0) &&
            (h->settings_ms < backup_settings_version(b->settings) ||
             h->report_ms < backup_report_version(b->report) || h->calling)) {
            return false;
        }
    }
    return b->file == NULL || late_file_durable(b->file) >= b->version;
}

static Fly__V1__BackupRecord *decode(const uint8_t *bytes, size_t size)
{
    uint8_t sum[SUM_SIZE];

    if (size < MAGIC_SIZE + SUM_SIZE || memcmp(bytes, MAGIC, MAGIC_SIZE) != 0) {
        return NULL;
    }
    size -= SUM_SIZE;
    (void)crypto_generichash(sum, sizeof sum, bytes, size, NULL, 0);
    return memcmp(sum, bytes + size, sizeof sum) == 0
               ? fly__v1__backup_record__unpack(NULL, size - MAGIC_SIZE, bytes + MAGIC_SIZE)
               : NULL;
}

/* The other holders have the record too, so a damaged file does not stop this node. */
void backup_record_open(struct backups *b)
{
    const struct folder *folder = &b->f->config.identity->folder;
    struct fly_error error = {.text = "the file is damaged"};
    Fly__V1__BackupRecord *record = NULL;
    struct stat facts;
    ssize_t size = -1;

    if (fstatat(folder->fd, FILE_NAME, &facts, 0) != 0) {
        return;
    }
    const size_t max = (size_t)facts.st_size + 2;
    char *bytes = malloc(max);
    FLY_CHECK(bytes != NULL);
    if (folder_read(folder, FILE_NAME, bytes, max, &size, &error) == FLY_OK && size >= 0) {
        record = decode((const uint8_t *)bytes, (size_t)size);
    }
    if (record != NULL) {
        (void)take(b, record->settings, record->report);
    } else {
        (void)renameat(folder->fd, FILE_NAME, folder->fd, FILE_NAME ".damaged");
        fly_log_error("backup.not_read", F_STR("file", FILE_NAME ".damaged"),
                      F_STR("error", error.text));
    }
    message_free(record);
    free(bytes);
}

void backup_record_close(struct backups *b)
{
    late_file_destroy(b->file);
    message_free(b->settings);
    message_free(b->report);
}

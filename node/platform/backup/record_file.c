/*
 * record_file - this node's copy of the backup record. The file `backups` has "flyback1", a packed
 * fly.v1.BackupRecord, and the BLAKE2b-256 of both.
 */
#include "node/statedir/record_file.h"
#include "node/platform/backup/parts.h"
#include "proto/model/app/backup_repository.h"

static const struct record_format format = {
    .name = "backups", .magic = "flyback1", .event = "backup.not_read"};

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
    if (new_settings || new_report) {
        b->taken_ms = host_now().boot_ms;
    }
    return new_settings || new_report;
}

static void save(struct backups *b)
{
    Fly__V1__BackupRecord record = FLY__V1__BACKUP_RECORD__INIT;

    record.settings = b->settings;
    record.report = b->report;
    if (b->file == NULL) {
        b->file = late_file_create(&b->f->config.identity->folder, format.name);
    }
    record_file_put_message(b->file, &format, &record.base, ++b->version);
}

void backup_record_merge(struct backups *b, const Fly__V1__BackupSettings *settings,
                         const Fly__V1__BackupReport *report)
{
    if (!take(b, settings, report)) {
        return;
    }
    save(b);
    holder_exchange_hurry(&b->exchange);
    b->look_ms = b->due_ms = 0;
}

bool backup_record_is_spread(const struct backups *b)
{
    for (size_t i = 0; i < HOLDERS_MAX; i++) {
        const struct holder *h = holder_at(b->f, i);
        if (h->listed && (h->proved || h->awaited_until_ms != 0) &&
            (b->holders[i].settings_ms < backup_settings_version(b->settings) ||
             b->holders[i].report_ms < backup_report_version(b->report) ||
             b->exchange.calls[i].calling)) {
            return false;
        }
    }
    return b->file == NULL || late_file_durable(b->file) >= b->version;
}

void backup_record_open(struct backups *b)
{
    Fly__V1__BackupRecord *record = record_file_read_message(
        &b->f->config.identity->folder, &format, &fly__v1__backup_record__descriptor);

    if (record != NULL) {
        (void)take(b, record->settings, record->report);
    }
    message_free(record);
}

void backup_record_close(struct backups *b)
{
    late_file_destroy(b->file);
    message_free(b->settings);
    message_free(b->report);
}

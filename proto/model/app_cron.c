#include "proto/model/app_cron.h"

#include <string.h>

bool app_cron_name_ok(const char *name)
{
    const size_t size =
        strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_");

    return size > 0 && size < APP_CRON_NAME_SIZE && name[size] == '\0';
}

bool app_cron_queue_read(const char *queue, char subject[static FLY_SUBJECT_SIZE],
                         char app[static FLY_NAME_SIZE])
{
    if (strncmp(queue, APP_CRON_QUEUE, sizeof APP_CRON_QUEUE - 1) != 0 ||
        !fly_copy_string(subject, FLY_SUBJECT_SIZE, queue + sizeof APP_CRON_QUEUE - 1)) {
        return false;
    }
    char *point = strchr(subject, '.');
    if (point != NULL) {
        *point = '\0';
    }
    return point != NULL && fly_copy_string(app, FLY_NAME_SIZE, point + 1);
}

#include "proto/base/log_priority.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/check_prefix.h"

/* A child process inherits the variable even if its standard error leads elsewhere, so systemd
 * names the stream's device and inode in it. */
static bool writes_to_journal(void)
{
    const char *stream = getenv("JOURNAL_STREAM");
    char own[48];
    struct stat st;

    if (stream == NULL || fstat(STDERR_FILENO, &st) != 0) {
        return false;
    }
    (void)snprintf(own, sizeof own, "%llu:%llu", (unsigned long long)st.st_dev,
                   (unsigned long long)st.st_ino);
    return strcmp(stream, own) == 0;
}

const char *fly_error_priority(void)
{
    return writes_to_journal() ? "<3>" : "";
}

const char *fly_warning_priority(void)
{
    return writes_to_journal() ? "<4>" : "";
}

/* A constructor reaches every program that marks its other errors. */
__attribute__((constructor)) static void mark_failed_checks(void)
{
    fly_check_set_prefix(fly_error_priority);
}

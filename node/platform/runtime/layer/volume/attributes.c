#include "node/platform/runtime/layer/volume/attributes.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/layer/volume/beneath.h"
#include "node/platform/runtime/layer/volume/tool.h"
#include "proto/model/seed_attributes.h"

/* Reads a number and the space after it. */
static bool take_number(char **at, long long max, long long *number)
{
    char *end = NULL;

    *number = strtoll(*at, &end, 10);
    if (end == *at || *end != ' ' || *number < 0 || *number > max) {
        return false;
    }
    *at = end + 1;
    return true;
}

static void apply_record(void *user, char *at)
{
    const int data = *(const int *)user;
    long long uid = 0;
    long long gid = 0;
    long long mode = 0;
    long long seconds = 0;
    struct stat info;

    if (!take_number(&at, SEED_ATTRIBUTES_ID_MAX, &uid) ||
        !take_number(&at, SEED_ATTRIBUTES_ID_MAX, &gid) || !take_number(&at, ALLPERMS, &mode) ||
        !take_number(&at, UINT32_MAX, &seconds)) {
        return;
    }
    const int fd = beneath_open(data, at, O_RDONLY | O_NONBLOCK);
    const struct timespec times[] = {{.tv_nsec = UTIME_OMIT}, {.tv_sec = (time_t)seconds}};
    if (fd < 0) {
        return;
    }
    tool_check(fstat(fd, &info) == 0, at);
    mode &= S_ISDIR(info.st_mode) ? ~S_ISUID : ACCESSPERMS;
    tool_check(fchown(fd, (uid_t)uid, (gid_t)gid) == 0 && fchmod(fd, (mode_t)mode) == 0 &&
                   futimens(fd, times) == 0,
               at);
    (void)close(fd);
}

static void read_records(const char *file, void (*take)(void *user, char *record), void *user)
{
    FILE *records = fopen(file, "re");
    char *record = NULL;
    size_t capacity = 0;

    if (records == NULL) {
        tool_check(errno == ENOENT, file);
        return;
    }
    while (getdelim(&record, &capacity, '\0', records) > 0) {
        take(user, record);
    }
    tool_check(ferror(records) == 0, file);
    free(record);
    (void)fclose(records);
}

void attributes_apply(int data, const char *file)
{
    read_records(file, apply_record, &data);
}

static void take_data_record(void *manifest, char *record)
{
    static const struct merge_version present = {.kind = MERGE_OTHER};

    if (strncmp(record, SEED_ATTRIBUTES_DATA, strlen(SEED_ATTRIBUTES_DATA)) == 0) {
        manifest_add(manifest, record + strlen(SEED_ATTRIBUTES_DATA), &present, MERGE_KEEP);
    }
}

void attributes_list_data(struct manifest *out, const char *file)
{
    read_records(file, take_data_record, out);
    manifest_sort(out);
}

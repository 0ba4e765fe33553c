#include "node/cluster/managed_etcd/member_program.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/cluster/managed_etcd/member_disk.h"
#include "proto/base/check.h"
#include "proto/base/sibling.h"

#define PACKAGED_FILE "packaged"
#define PACKAGED_PROGRAM "etcd-packaged"

enum { TAIL_SIZE = 16384 };

const char *member_program(const struct folder *etcd, char buffer[static PATH_MAX])
{
    return folder_has(etcd, PACKAGED_FILE) && fly_find_sibling(PACKAGED_PROGRAM, buffer) ? buffer
                                                                                         : "etcd";
}

off_t member_program_log_size(int log)
{
    struct stat status;

    return log >= 0 && fstat(log, &status) == 0 ? status.st_size : 0;
}

/* etcd has one exit code for all failures. It writes the first message when it asks to join, and
 * the second when it reads the cluster's version from its Raft log. */
bool member_program_was_refused(int dir, off_t from)
{
    static const char *const refusals[] = {
        "incompatible with current running cluster",
        "server version is lower than determined cluster version",
    };
    const int log = member_disk_open_log(dir);
    char tail[TAIL_SIZE];
    bool found = false;

    if (log < 0) {
        return false;
    }
    const off_t size = member_program_log_size(log);
    const off_t first = from <= size ? from : 0; /* the log was rotated */
    const ssize_t got =
        pread(log, tail, sizeof tail, size - first > TAIL_SIZE ? size - TAIL_SIZE : first);
    (void)close(log);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(refusals) && got > 0; i++) {
        found = found || memmem(tail, (size_t)got, refusals[i], strlen(refusals[i])) != NULL;
    }
    return found;
}

bool member_program_use_packaged(const struct folder *etcd)
{
    char path[PATH_MAX];
    struct fly_error error;

    return !folder_has(etcd, PACKAGED_FILE) && fly_find_sibling(PACKAGED_PROGRAM, path) &&
           folder_write(etcd, PACKAGED_FILE, "", 0, &error) == FLY_OK;
}

void member_program_use_system(const struct folder *etcd)
{
    struct fly_error error;

    if (folder_has(etcd, PACKAGED_FILE)) {
        (void)folder_remove(etcd, PACKAGED_FILE, &error); /* else the package's etcd serves */
    }
}

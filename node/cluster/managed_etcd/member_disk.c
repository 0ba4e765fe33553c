#include "node/cluster/managed_etcd/member_disk.h"

#include <fcntl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { LOG_MAX = 4 << 20, LOG_KEPT = 1 << 20 };
enum { NEEDED_BYTES = 128 << 20, NEEDED_FILES = 16 }; /* etcd allocates two logs of 64 MB */

int member_disk_open_log(int dir)
{
    return openat(dir, "log", O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
}

void member_disk_rotate_log(int dir)
{
    struct stat s;

    if (fstatat(dir, "log", &s, 0) != 0 || s.st_size <= LOG_MAX) {
        return;
    }
    const int log = member_disk_open_log(dir);
    if (log < 0) {
        return;
    }
    const int old = openat(dir, "log.1", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (old >= 0) {
        off_t from = s.st_size - LOG_KEPT;
        (void)sendfile(old, log, &from, LOG_KEPT);
        (void)close(old);
    }
    (void)!ftruncate(log, 0);
    (void)close(log);
}

int64_t member_disk_free(int dir)
{
    struct statvfs s;

    return fstatvfs(dir, &s) == 0 ? (int64_t)s.f_bavail * (int64_t)s.f_frsize : 0;
}

bool member_disk_is_full(int dir)
{
    struct statvfs s;

    return fstatvfs(dir, &s) == 0 && (s.f_bavail * s.f_frsize < NEEDED_BYTES ||
                                      (s.f_files != 0 && s.f_favail < NEEDED_FILES));
}

#include "node/cluster/managed_etcd/member_program.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/cluster/managed_etcd/member_disk.h"
#include "proto/base/check.h"
#include "proto/base/sibling.h"

#define PACKAGED_FILE "packaged"
#define PACKAGED_PROGRAM "etcd-packaged"
#define PACKAGED_TOOL "etcdutl-packaged"
#define TRIAL_FILE "trial"
#define VERSION_FILE "version"

enum { TAIL_SIZE = 16384 };

bool member_program_is_packaged(const struct folder *etcd)
{
    return folder_has(etcd, PACKAGED_FILE);
}

bool member_program_find_packaged(char out[static PATH_MAX])
{
    return fly_find_sibling(PACKAGED_PROGRAM, out);
}

const char *member_program(bool packaged, char buffer[static PATH_MAX])
{
    return packaged && member_program_find_packaged(buffer) ? buffer : "etcd";
}

off_t member_program_log_size(int log)
{
    struct stat status;

    return log >= 0 && fstat(log, &status) == 0 ? status.st_size : 0;
}

/* etcd has one exit code for all failures. It writes the first message when it asks to join, the
 * second when it reads the cluster's version from its Raft log, and the third for an entry of a
 * much newer member. */
bool member_program_was_refused(int dir, off_t from)
{
    static const char *const refusals[] = {
        "incompatible with current running cluster",
        "server version is lower than determined cluster version",
        "panic: not implemented",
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

    return !folder_has(etcd, PACKAGED_FILE) && member_program_find_packaged(path) &&
           folder_write(etcd, PACKAGED_FILE, "", 0, &error) == FLY_OK;
}

void member_program_try_packaged(const struct folder *etcd)
{
    struct fly_error error;

    if (!folder_has(etcd, PACKAGED_FILE) &&
        folder_write(etcd, TRIAL_FILE, "", 0, &error) == FLY_OK) {
        (void)member_program_use_packaged(etcd); /* else the system's etcd serves */
    }
}

bool member_program_end_trial(const struct folder *etcd)
{
    const bool tries = folder_has(etcd, TRIAL_FILE);

    if (tries) {
        member_program_use_system(etcd);
    }
    return tries;
}

void member_program_use_system(const struct folder *etcd)
{
    struct fly_error error;

    if (folder_has(etcd, PACKAGED_FILE)) {
        (void)folder_remove(etcd, PACKAGED_FILE, &error); /* else the package's etcd serves */
    }
    if (folder_has(etcd, TRIAL_FILE)) {
        (void)folder_remove(etcd, TRIAL_FILE, &error);
    }
}

uint32_t member_program_read_version(const struct folder *etcd)
{
    char text[16] = "";
    ssize_t size = -1;
    struct fly_error error;

    return folder_read(etcd, VERSION_FILE, text, sizeof text - 1, &size, &error) == FLY_OK
               ? (uint32_t)strtoul(text, NULL, 10)
               : 0;
}

enum fly_status member_program_write_version(const struct folder *etcd, uint32_t minor,
                                             struct fly_error *error)
{
    char text[16];
    const int size = snprintf(text, sizeof text, "%" PRIu32 "\n", minor);

    return minor != 0 ? folder_write(etcd, VERSION_FILE, text, (size_t)size, error)
                      : folder_remove(etcd, VERSION_FILE, error);
}

bool member_program_find(const char *name, char out[static PATH_MAX])
{
    for (const char *path = getenv("PATH"); path != NULL && *path != '\0';) {
        const size_t size = strcspn(path, ":");
        (void)snprintf(out, PATH_MAX, "%.*s/%s", (int)size, path, name);
        if (access(out, X_OK) == 0) {
            return true;
        }
        path += size + (path[size] == ':');
    }
    return false;
}

/* etcd has the tool as etcdutl from 3.5 on, and as a part of etcdctl before. */
bool member_program_find_tool(bool packaged, char out[static PATH_MAX])
{
    return (!packaged && member_program_find("etcdutl", out)) ||
           fly_find_sibling(PACKAGED_TOOL, out) || member_program_find("etcdutl", out) ||
           member_program_find("etcdctl", out);
}

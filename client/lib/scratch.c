#include "client/lib/scratch.h"

#include <dirent.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/clock.h"

enum { FOLDERS_OPEN = 8 };

static const char *chosen_directory(void)
{
    const char *directory = getenv("TMPDIR");

    return directory != NULL && directory[0] != '\0' ? directory : NULL;
}

static bool is_writable(const char *directory)
{
    return access(directory, W_OK) == 0;
}

static void name_path(char path[static SCRATCH_PATH_SIZE])
{
    const char *directory = chosen_directory();

    if (directory == NULL) {
        directory = is_writable("/var/tmp") || !is_writable("/tmp") ? "/var/tmp" : "/tmp";
    }
    (void)snprintf(path, SCRATCH_PATH_SIZE, "%s/flyrpc-XXXXXX", directory);
}

int scratch_file(void)
{
    char path[SCRATCH_PATH_SIZE];

    if (chosen_directory() == NULL && !is_writable("/var/tmp") && !is_writable("/tmp")) {
        return memfd_create("flyrpc", MFD_CLOEXEC);
    }
    name_path(path);
    int fd = mkostemp(path, O_CLOEXEC);
    if (fd >= 0) {
        (void)unlink(path);
    }
    return fd;
}

bool scratch_folder(char path[static SCRATCH_PATH_SIZE])
{
    name_path(path);
    return mkdtemp(path) != NULL;
}

static int remove_one(const char *path, const struct stat *info, int type, struct FTW *place)
{
    (void)info;
    (void)type;
    (void)place;
    (void)remove(path);
    return 0;
}

void scratch_remove(const char *folder)
{
    (void)nftw(folder, remove_one, FOLDERS_OPEN, FTW_DEPTH | FTW_PHYS);
}

void scratch_remove_old(const char *folder, unsigned days)
{
    DIR *list = opendir(folder);
    const struct dirent *entry = NULL;
    const int64_t since_s = fly_clock_wall_ms() / 1000 - (int64_t)days * 86400;

    while (list != NULL && (entry = readdir(list)) != NULL) {
        char path[SCRATCH_PATH_SIZE + NAME_MAX];
        struct stat info;
        (void)snprintf(path, sizeof path, "%s/%s", folder, entry->d_name);
        if (entry->d_name[0] != '.' && lstat(path, &info) == 0 && info.st_mtime < since_s) {
            scratch_remove(path);
        }
    }
    if (list != NULL) {
        (void)closedir(list);
    }
}

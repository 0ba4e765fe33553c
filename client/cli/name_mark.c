#include "client/cli/name_mark.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/lib/config/context.h"
#include "proto/auth/token_chain.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"

#define MARKS "requested"

enum { KEPT_MS = 7 * 24 * 3600 * 1000 };

static bool path_of(const struct command *command, const char *name,
                    char out[static SETTINGS_PATH_SIZE])
{
    char file[SETTINGS_PATH_SIZE];
    struct token_claims claims;
    const bool has_user =
        token_claims_peek(command->settings.token, &claims) && fly_name_ok(claims.subject);

    (void)snprintf(file, sizeof file, MARKS "/%.63s.%.63s", has_user ? claims.subject : "", name);
    return fly_name_ok(name) && context_path(file, out);
}

/* INT64_MAX: there is no such mark. */
static int64_t age_ms(int directory, const char *path)
{
    struct stat info;

    return fstatat(directory, path, &info, AT_SYMLINK_NOFOLLOW) == 0
               ? fly_clock_wall_ms() - (info.st_mtim.tv_sec * 1000 + info.st_mtim.tv_nsec / 1000000)
               : INT64_MAX;
}

static void delete_old(void)
{
    char folder[SETTINGS_PATH_SIZE];
    DIR *all = context_path(MARKS, folder) ? opendir(folder) : NULL;

    if (all == NULL) {
        return;
    }
    for (const struct dirent *entry = readdir(all); entry != NULL; entry = readdir(all)) {
        if (age_ms(dirfd(all), entry->d_name) > KEPT_MS) {
            (void)unlinkat(dirfd(all), entry->d_name, 0);
        }
    }
    (void)closedir(all);
}

static bool write_mark(const char *path)
{
    struct fly_error ignored = {0};

    return context_is_own(path) && context_write_file(path, "", false, &ignored) == FLY_OK;
}

void name_mark_set(const struct command *command, const char *name)
{
    char path[SETTINGS_PATH_SIZE];

    if (path_of(command, name, path) && write_mark(path)) {
        delete_old();
    }
}

bool name_marks_are_kept(void)
{
    char path[SETTINGS_PATH_SIZE];

    if (!context_path(MARKS "/trial", path) || !write_mark(path)) {
        return false;
    }
    (void)unlink(path);
    return true;
}

void name_mark_clear(const struct command *command, const char *name)
{
    char path[SETTINGS_PATH_SIZE];

    if (path_of(command, name, path)) {
        (void)unlink(path);
    }
}

bool name_mark_is_since(const struct command *command, const char *name, int64_t wall_ms)
{
    char path[SETTINGS_PATH_SIZE];

    return path_of(command, name, path) &&
           age_ms(AT_FDCWD, path) <= session_wall_ms(&command->session) - wall_ms;
}

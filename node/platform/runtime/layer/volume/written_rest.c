#include "node/platform/runtime/layer/volume/written_rest.h"

#include <ftw.h>
#include <stdio.h>
#include <string.h>

#include "node/platform/runtime/layer/volume/merge.h"
#include "node/platform/runtime/layer/volume/written_disk.h"
#include "node/platform/runtime/layer/volume/written_rules.h"
#include "node/platform/runtime/layer/volume/written_scan.h"
#include "proto/base/check.h"
#include "proto/base/start_script.h"
#include "proto/base/text.h"

enum { OPEN_MAX = 32, LEFT_OUT_NAMED_MAX = 20, TEXT_SIZE = 120 };

/* nftw passes no pointer to its callback. */
static struct {
    char texts[LEFT_OUT_NAMED_MAX][TEXT_SIZE];
    char *list[LEFT_OUT_NAMED_MAX];
    uint32_t count;
    char directory[PATH_MAX]; /* the last one that was named for all of its files */
    bool names_directories;   /* in the second pass, so that they displace no single file */
} rest;

static void add(const char *path)
{
    if (rest.count < LEFT_OUT_NAMED_MAX) {
        rest.list[rest.count] = rest.texts[rest.count];
        fly_text_copy(path, rest.list[rest.count], TEXT_SIZE, FLY_TEXT_LINE);
    }
    rest.count++;
}

static bool is_from_host(const char *visible)
{
    static const char *const paths[] = {"/etc/hosts",
                                        "/etc/hostname",
                                        "/etc/resolv.conf",
                                        "/etc/mtab",
                                        "/.dockerenv",
                                        "/dev",
                                        "/proc",
                                        "/sys",
                                        "/run",
                                        (START_SCRIPT_HOME "/bin"),
                                        (START_SCRIPT_HOME "/vm"),
                                        (START_SCRIPT_HOME "/app")};
    char main_file[PATH_MAX];

    for (size_t i = 0; i < FLY_ARRAY_COUNT(paths); i++) {
        if (written_is_within(visible, paths[i])) {
            return true;
        }
    }
    (void)snprintf(main_file, sizeof main_file, "%.*s", (int)merge_main_file(visible), visible);
    return written_disk_has("mount=", visible) || written_disk_has("link=", main_file);
}

static int look_at(const char *stored, const struct stat *info, int type, struct FTW *position)
{
    const int skip = type == FTW_D && position->level > 0 ? FTW_SKIP_SUBTREE : FTW_CONTINUE;
    char visible[PATH_MAX];

    if (type == FTW_NS || !written_disk_visible(stored, visible) || is_from_host(visible) ||
        written_disk_has("disposable=", visible) ||
        (written_scan_includes(visible) && !written_is_within(visible, START_SCRIPT_HOME))) {
        return skip;
    }
    const bool is_changed =
        type == FTW_D ? position->level > 1 && written_disk_is_new_and_empty(stored, visible)
                      : !written_scan_includes(visible) && written_disk_is_written(visible, info);
    if (!is_changed) {
        return FTW_CONTINUE;
    }
    const size_t size = written_filtered_directory(visible);
    if (size == 0 ||
        (S_ISREG(info->st_mode) && written_is_marker(visible, (uint64_t)info->st_size) &&
         written_is_installer_lock(strrchr(visible, '/')))) {
        if (!rest.names_directories) {
            add(visible);
        }
    } else if (rest.names_directories && strncmp(rest.directory, visible, size + 1) != 0) {
        (void)snprintf(rest.directory, sizeof rest.directory, "%.*s", (int)size + 1, visible);
        add(rest.directory);
    }
    return FTW_CONTINUE;
}

void written_rest_describe(Fly__V1__WrittenFiles *files)
{
    (void)nftw("/", look_at, OPEN_MAX, FTW_PHYS | FTW_MOUNT | FTW_ACTIONRETVAL);
    rest.names_directories = true;
    (void)nftw("/", look_at, OPEN_MAX, FTW_PHYS | FTW_MOUNT | FTW_ACTIONRETVAL);
    files->left_out = rest.list;
    files->left_out_count = rest.count;
    files->n_left_out = rest.count < LEFT_OUT_NAMED_MAX ? rest.count : LEFT_OUT_NAMED_MAX;
}

#include "node/platform/runtime/keeper/fs/link_conflicts.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/file_copy.h"
#include "node/platform/runtime/keeper/fs/volume.h"
#include "proto/base/json_member.h"
#include "proto/base/kept_volume.h"

#define INFIX ".flylight-conflict-"

enum { NAME_SIZE = NAME_MAX + 1, PATH_SIZE = 2 * NAME_SIZE };

/* Returns the highest number of a displaced version, or 0. */
static unsigned long find_latest(int volume, char name[static NAME_SIZE])
{
    const int fd = dup(volume);
    DIR *list = fd >= 0 ? fdopendir(fd) : NULL;
    const struct dirent *entry = NULL;
    unsigned long latest = 0;

    while (list != NULL && (entry = readdir(list)) != NULL) {
        const char *infix = strstr(entry->d_name, INFIX);
        char *end = NULL;
        const unsigned long number = infix != NULL ? strtoul(infix + strlen(INFIX), &end, 10) : 0;
        if (number > latest && *end == '\0') {
            latest = number;
            (void)snprintf(name, NAME_SIZE, "%s", entry->d_name);
        }
    }
    if (list != NULL) {
        (void)closedir(list);
    } else if (fd >= 0) {
        (void)close(fd);
    }
    return latest;
}

bool link_conflicts_keep(int volume, const char *name)
{
    char second[NAME_SIZE];
    const unsigned long number = find_latest(volume, second) + 1;

    (void)snprintf(second, sizeof second, "%.200s" INFIX "%lu", name, number);
    return file_copy_link(volume, name, second);
}

/* A note is a symbolic link, and an empty text removes it. Returns whether it has a new text. */
static bool update_note(const char *note, const char *text)
{
    char before[PATH_SIZE] = "";

    (void)!readlink(note, before, sizeof before - 1);
    return strcmp(before, text) != 0 && (unlink(note) == 0 || errno == ENOENT) &&
           symlink(text, note) == 0;
}

void link_conflicts_report(const struct volume_links *links, const struct volume_link *link,
                           int volume)
{
    char name[NAME_SIZE];
    char path[PATH_SIZE] = "";
    char text[PATH_MAX];

    if (find_latest(volume, name) > 0) {
        (void)snprintf(path, sizeof path, "%.255s/%s", fly_json_text(link->volume, "path"), name);
    }
    (void)update_note(volume_beside(fly_json_text(link->volume, "source"), VOLUME_CONFLICT, text),
                      path);
    (void)snprintf(text, sizeof text, "conflict-%zu", link->volume_index);
    if (update_note(text, path)) {
        (void)snprintf(text, sizeof text, "warning: " KEPT_VOLUME_CONFLICT, path);
        output_say(links->mounts->setup.output, text);
    }
}

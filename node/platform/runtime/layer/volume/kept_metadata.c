#include "node/platform/runtime/layer/volume/kept_metadata.h"

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <limits.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>

#include "node/platform/runtime/layer/volume/tool.h"

#define PREFIX "flylight."
#define INODE PREFIX "inode"
#define USER "user."

struct first_name {
    ino_t inode;
    char path[];
};

static void *first_names; /* for tsearch */

void kept_metadata_add_attributes(struct archive_entry *entry, const char *path)
{
    static char names[XATTR_LIST_MAX];
    static char value[XATTR_SIZE_MAX];
    char key[sizeof PREFIX + XATTR_NAME_MAX];
    const ssize_t total = llistxattr(path, names, sizeof names);

    for (const char *name = names; name - names < total; name += strlen(name) + 1) {
        const ssize_t size = strncmp(name, USER, strlen(USER)) == 0
                                 ? lgetxattr(path, name, value, sizeof value)
                                 : -1;
        if (size >= 0) {
            (void)snprintf(key, sizeof key, PREFIX "%.255s", name);
            archive_entry_xattr_add_entry(entry, key, value, (size_t)size);
        }
    }
}

void kept_metadata_add_inode(struct archive_entry *entry, ino_t inode)
{
    archive_entry_xattr_add_entry(entry, INODE, &inode, sizeof inode);
}

void kept_metadata_set_attributes(struct archive_entry *entry, int fd)
{
    const char *key = NULL;
    const void *value = NULL;
    size_t size = 0;

    (void)archive_entry_xattr_reset(entry);
    while (archive_entry_xattr_next(entry, &key, &value, &size) == ARCHIVE_OK) {
        if (strncmp(key, PREFIX USER, strlen(PREFIX USER)) == 0 &&
            fsetxattr(fd, key + strlen(PREFIX), value, size, 0) != 0) {
            (void)printf("cannot keep an extended attribute of %.200s: %s\n",
                         archive_entry_pathname(entry), strerror(errno));
        }
    }
}

static bool find_inode(struct archive_entry *entry, ino_t *inode)
{
    const char *key = NULL;
    const void *value = NULL;
    size_t size = 0;

    (void)archive_entry_xattr_reset(entry);
    while (archive_entry_xattr_next(entry, &key, &value, &size) == ARCHIVE_OK) {
        if (strcmp(key, INODE) == 0 && size == sizeof *inode) {
            memcpy(inode, value, size);
            return true;
        }
    }
    return false;
}

static int compare_inodes(const void *x, const void *y)
{
    const struct first_name *a = x;
    const struct first_name *b = y;

    return memcmp(&a->inode, &b->inode, sizeof a->inode);
}

void kept_metadata_link(struct archive_entry *entry)
{
    const char *path = archive_entry_pathname(entry);
    ino_t inode = 0;

    if (!find_inode(entry, &inode)) {
        return;
    }
    struct first_name *name = malloc(sizeof *name + strlen(path) + 1);
    if (name == NULL) {
        tool_fail("cannot fill the volume: out of memory");
    }
    name->inode = inode;
    memcpy(name->path, path, strlen(path) + 1);
    struct first_name **first = (struct first_name **)tsearch(name, &first_names, compare_inodes);
    if (first == NULL) {
        tool_fail("cannot fill the volume: out of memory");
    }
    if (*first == name) {
        return;
    }
    free(name);
    if (strcmp((*first)->path, path) != 0) {
        archive_entry_copy_hardlink(entry, (*first)->path);
        archive_entry_set_size(entry, 0);
    }
}

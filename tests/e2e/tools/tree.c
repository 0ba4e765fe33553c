/*
 * tree [WORD...] - prints who it is, the words, and every file below /: what an image looks like to
 * its program. Linked statically, since images lack libraries. Exits with 7.
 *
 * Left out is what any host makes itself: what is mounted there, and three files of /etc.
 */
#include <fts.h>
#include <grp.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

enum { LIST_SIZE = 4096, GROUPS = 64, LINKED_MAX = 4096 };

extern char **environ;

/* Names have any bytes. */
static void put_text(const char *text, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        unsigned char c = (unsigned char)text[i];
        (void)(c > ' ' && c < 127 && c != '\\' ? printf("%c", c) : printf("\\%03o", c));
    }
}

/* FNV-1a: nobody here is out for collisions. */
static uint64_t hash_file(const char *path)
{
    static unsigned char bytes[1 << 16];
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    FILE *file = fopen(path, "re");
    size_t size = 0;

    while (file != NULL && (size = fread(bytes, 1, sizeof bytes, file)) > 0) {
        for (size_t i = 0; i < size; i++) {
            hash = (hash ^ bytes[i]) * UINT64_C(0x100000001b3);
        }
    }
    if (file == NULL || fclose(file) != 0) {
        return 0;
    }
    return hash;
}

static void put_attributes(const char *path)
{
    char names[LIST_SIZE];
    char value[LIST_SIZE];
    ssize_t size = llistxattr(path, names, sizeof names);

    for (ssize_t at = 0; at < size; at += (ssize_t)strlen(names + at) + 1) {
        ssize_t length = lgetxattr(path, names + at, value, sizeof value);
        (void)printf(" %s=", names + at);
        put_text(value, length > 0 ? (size_t)length : 0);
    }
}

/* The first name that has the same file. */
static void put_linked(const struct stat *info, const char *path)
{
    static struct {
        dev_t device;
        ino_t inode;
        char *path;
    } seen[LINKED_MAX];
    static size_t count;

    for (size_t i = 0; i < count; i++) {
        if (seen[i].device == info->st_dev && seen[i].inode == info->st_ino) {
            (void)printf(" linked=");
            put_text(seen[i].path, strlen(seen[i].path));
            return;
        }
    }
    if (count < LINKED_MAX) {
        seen[count].device = info->st_dev;
        seen[count].inode = info->st_ino;
        seen[count++].path = strdup(path);
    }
}

static void put_file(const FTSENT *file)
{
    const struct stat *info = file->fts_statp;
    char target[LIST_SIZE];

    put_text(file->fts_path, file->fts_pathlen);
    (void)printf(" %o %u:%u %" PRId64 ".%09ld", info->st_mode, info->st_uid, info->st_gid,
                 (int64_t)info->st_mtim.tv_sec, info->st_mtim.tv_nsec);
    if (!S_ISDIR(info->st_mode)) {
        (void)printf(" n%ju s%jd", (uintmax_t)info->st_nlink, (intmax_t)info->st_size);
    }
    if (S_ISREG(info->st_mode)) {
        (void)printf(" %016" PRIx64, hash_file(file->fts_accpath));
    } else if (S_ISLNK(info->st_mode)) {
        ssize_t size = readlink(file->fts_accpath, target, sizeof target);
        (void)printf(" -> ");
        put_text(target, size > 0 ? (size_t)size : 0);
    }
    if (!S_ISDIR(info->st_mode) && info->st_nlink > 1) {
        put_linked(info, file->fts_path);
    }
    put_attributes(file->fts_accpath);
    (void)printf("\n");
}

static int by_name(const FTSENT **a, const FTSENT **b)
{
    return strcmp((*a)->fts_name, (*b)->fts_name);
}

static int is_own(const char *path)
{
    static const char *const own[] = {
        "/proc",      "/sys",          "/dev",      "/run",
        "/etc/hosts", "/etc/hostname", "/etc/mtab", "/etc/resolv.conf"};

    for (size_t i = 0; i < sizeof own / sizeof own[0]; i++) {
        if (strcmp(path, own[i]) == 0) {
            return 1;
        }
    }
    return 0;
}

static void put_self(int argc, char **argv)
{
    char folder[LIST_SIZE];
    gid_t groups[GROUPS];
    int count = getgroups(GROUPS, groups);

    (void)printf("user %u:%u", getuid(), getgid());
    for (int i = 0; i < count; i++) {
        (void)printf(" %u", groups[i]);
    }
    (void)printf("\nfolder %s\n", getcwd(folder, sizeof folder));
    for (int i = 1; i < argc; i++) {
        (void)printf("word %s\n", argv[i]);
    }
    for (char **at = environ; *at != NULL; at++) {
        (void)printf("variable %s\n", *at);
    }
}

int main(int argc, char **argv)
{
    char root[] = "/";
    char *const top[] = {root, NULL};

    put_self(argc, argv);
    FTS *walk = fts_open(top, FTS_PHYSICAL | FTS_NOCHDIR | FTS_XDEV, by_name);
    for (FTSENT *file = fts_read(walk); file != NULL; file = fts_read(walk)) {
        if (is_own(file->fts_path)) {
            (void)fts_set(walk, file, FTS_SKIP);
        } else if (file->fts_info != FTS_DP && file->fts_info != FTS_DNR) {
            put_file(file);
        }
    }
    return fflush(stdout) == 0 ? 7 : 1;
}

/*
 * flylayer - unpacks a layer of an image into the empty folder where it begins, as overlayfs wants
 * a lower layer:
 *
 *   flylayer SHA256 [PARENT] <ARCHIVE
 *
 * It dies with its parent, because the next agent unpacks into the same directory. PARENT is the
 * parent's PID, which reveals a parent that died before flylayer started.
 *
 * Owners, modes and times are those of the archive. `.wh.NAME` says that lower layers have no NAME:
 * that becomes the character device 0:0. `.wh..wh..opq` says that nothing of them shines through
 * its folder: the attribute trusted.overlay.opaque. (OCI image specification, layer.md.)
 *
 * An archive may have files in a folder that it does not describe: lower layers do, and so it gets
 * the attribute trusted.fly.bare. stdout names each such folder as "+PATH", and "-PATH" where
 * something is hidden, with a zero byte behind it.
 *
 * Exit code 0: all of it is on the disk, and has the digest; 65: the archive is no good; 75: this
 * machine did not take it, and another time it may. The words are on stderr.
 *
 * `flylayer volume VERB` works on volumes instead (volume/tool.h).
 */
#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <openssl/evp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "node/platform/runtime/layer/confine/confine.h"
#include "node/platform/runtime/layer/volume/tool.h"
#include "proto/base/bytes.h"
#include "proto/base/disk_space.h"
#include "proto/base/id.h"
#include "proto/base/parent_death.h"

#define BYTES_MAX (UINT64_C(64) << 30) /* unpacked */

enum {
    FREE_FILES_MIN = 20000, /* more than a layer creates between two checks */
    FILE_BYTES = 4096,      /* that a file takes without having any */
    ENTRIES_MAX = 1000000,
    IDS = 65536, /* users and groups that a VM has; NOBODY stands for others */
    NOBODY = 65534,
    DIGEST_SIZE = 32,
    EXIT_USAGE = 64,
    EXIT_ARCHIVE = 65,
    EXIT_HOST = 75,
};

static const char mark[] = ".wh.";
static const char opaque[] = ".wh..wh..opq";
static const char bare[] = "trusted.fly.bare";

struct layer {
    struct archive *in;
    struct archive *out;
    EVP_MD_CTX *hash;
    uint64_t bytes;     /* that were written … */
    uint64_t looked_at; /* … when the disk was looked at */
    uint32_t entries;
    bool ended; /* behind the last file, without the archive's own end */
    uint8_t buffer[256 << 10];
};

/* Nothing runs at exit: a sanitizer's last look would need calls that are refused by then. */
__attribute__((format(printf, 2, 3))) static _Noreturn void give_up(int code, const char *format,
                                                                    ...)
{
    va_list arguments;

    va_start(arguments, format);
    (void)fputs("flylayer: ", stderr);
    (void)vfprintf(stderr, format, arguments);
    (void)fputc('\n', stderr);
    va_end(arguments);
    _exit(code);
}

/* The library has no words for every error. */
static const char *words_of(struct archive *a)
{
    const char *words = archive_error_string(a);

    return words != NULL ? words : "the archive is truncated or damaged";
}

/* --- the archive's bytes --- */

static la_ssize_t on_read(struct archive *a, void *user, const void **out)
{
    struct layer *l = user;
    ssize_t size = 0;

    do {
        size = read(STDIN_FILENO, l->buffer, sizeof l->buffer);
    } while (size < 0 && errno == EINTR);
    if (size < 0) {
        archive_set_error(a, errno, "cannot read the archive");
        return ARCHIVE_FATAL;
    }
    (void)EVP_DigestUpdate(l->hash, l->buffer, (size_t)size);
    *out = l->buffer;
    return size;
}

static void open_archives(struct layer *l)
{
    l->hash = EVP_MD_CTX_new();
    l->in = archive_read_new();
    l->out = archive_write_disk_new();
    if (l->hash == NULL || l->in == NULL || l->out == NULL ||
        EVP_DigestInit_ex(l->hash, EVP_sha256(), NULL) != 1 ||
        archive_write_disk_set_options(l->out, ARCHIVE_EXTRACT_OWNER | ARCHIVE_EXTRACT_PERM |
                                                   ARCHIVE_EXTRACT_TIME | ARCHIVE_EXTRACT_UNLINK |
                                                   ARCHIVE_EXTRACT_XATTR |
                                                   ARCHIVE_EXTRACT_SPARSE) != ARCHIVE_OK) {
        give_up(EXIT_HOST, "out of memory");
    }
    (void)archive_read_support_format_tar(l->in);
    (void)archive_read_support_format_empty(l->in);
    (void)archive_read_support_filter_gzip(l->in);
    (void)archive_read_support_filter_zstd(l->in);
    (void)archive_read_support_filter_xz(l->in);
    (void)archive_read_support_filter_bzip2(l->in);
}

/* What follows the archive's end belongs to its digest too. */
static void check_digest(struct layer *l, const uint8_t expected[static DIGEST_SIZE])
{
    uint8_t digest[EVP_MAX_MD_SIZE];
    const void *ignored = NULL;
    la_ssize_t size = 0;

    while ((size = on_read(l->in, l, &ignored)) > 0) {
    }
    if (size < 0) {
        give_up(EXIT_HOST, "cannot read the archive");
    }
    (void)EVP_DigestFinal_ex(l->hash, digest, NULL);
    if (memcmp(digest, expected, DIGEST_SIZE) != 0) {
        give_up(EXIT_ARCHIVE, "the layer's contents do not match its digest");
    }
}

/* --- what hides files of lower layers --- */

static void hide_all(const char *folder)
{
    if (setxattr(folder, "trusted.overlay.opaque", "y", 1, 0) != 0) {
        give_up(EXIT_HOST, "'%s': cannot be made opaque: %s", folder, strerror(errno));
    }
}

/* What is wrong with one shows itself behind it. */
static void make_parents(char *path)
{
    char *last = strrchr(path, '/');

    if (last == NULL || last == path) {
        return;
    }
    *last = '\0';
    bool there = access(path, F_OK) == 0;
    *last = '/';
    for (char *at = there ? NULL : strchr(path + 1, '/'); at != NULL; at = strchr(at + 1, '/')) {
        *at = '\0';
        if (mkdir(path, 0755) == 0) {
            (void)setxattr(path, bare, "y", 1, 0);
            (void)printf("+%s%c", path, '\0');
        }
        *at = '/';
    }
}

/* Whether `path` up to `name` is one, or can be. */
static bool in_folder(char *path, char *name)
{
    char first = *name;

    *name = '\0';
    bool is = path[0] == '\0' || access(path, F_OK) == 0 || errno != ENOTDIR;
    *name = first;
    return is;
}

/* `name` is the end of `path`, and begins with the mark. */
static void take_mark(char *path, char *name)
{
    struct stat info;
    const char *hidden = name + sizeof mark - 1;

    if (!in_folder(path, name)) { /* which a file replaced: some makers name what was there too */
        return;
    }
    if (strcmp(name, opaque) == 0) {
        *name = '\0';
        hide_all(path[0] != '\0' ? path : "/");
        return;
    }
    if (strncmp(hidden, mark, sizeof mark - 1) == 0) {
        return; /* notes that aufs made for itself */
    }
    if (hidden[0] == '\0' || strcmp(hidden, ".") == 0 || strcmp(hidden, "..") == 0) {
        give_up(EXIT_ARCHIVE, "'%s': invalid whiteout entry", path);
    }
    (void)printf("-%.*s%c", (int)(name > path ? name - path - 1 : 0), path, '\0');
    memmove(name, hidden, strlen(hidden) + 1);
    if (mknod(path, S_IFCHR, makedev(0, 0)) == 0) {
        return;
    }
    if (errno != EEXIST || lstat(path, &info) != 0) {
        give_up(EXIT_HOST, "'%s': cannot create whiteout: %s", path, strerror(errno));
    }
    if (S_ISDIR(info.st_mode)) { /* this layer has a new one */
        hide_all(path);
    }
}

static bool is_hidden(const char *path)
{
    struct stat info;

    return lstat(path, &info) == 0 && S_ISCHR(info.st_mode) && info.st_rdev == makedev(0, 0);
}

/* --- files --- */

static void check_room(struct layer *l)
{
    struct statvfs disk;

    if (l->bytes > BYTES_MAX) {
        give_up(EXIT_ARCHIVE, "the unpacked layer is larger than %llu GB",
                (unsigned long long)BYTES_MAX >> 30);
    }
    if (l->bytes - l->looked_at >= DISK_SPACE_RESERVE_MIN / 4) {
        l->looked_at = l->bytes;
        if (statvfs("/", &disk) == 0 &&
            ((uint64_t)disk.f_bavail * disk.f_frsize <
                 disk_space_reserve((uint64_t)disk.f_blocks * disk.f_frsize) ||
             (disk.f_files != 0 && disk.f_favail < FREE_FILES_MIN))) { /* 0: it has no limit */
            give_up(EXIT_HOST, "not enough disk space on the host for the image");
        }
    }
}

/* Some makers of images (umoci, for one) end an archive behind the last file's bytes, and do not
 * fill its block. The digest says whether that is all. */
static void copy_bytes(struct layer *l, const char *path, la_int64_t whole)
{
    const void *bytes = NULL;
    size_t size = 0;
    la_int64_t at = 0;
    la_int64_t end = 0;
    int read = 0;

    while ((read = archive_read_data_block(l->in, &bytes, &size, &at)) == ARCHIVE_OK) {
        l->bytes += size;
        end = at + (la_int64_t)size;
        check_room(l);
        if (archive_write_data_block(l->out, bytes, size, at) < 0) {
            give_up(EXIT_HOST, "'%s': %s", path, words_of(l->out));
        }
    }
    l->ended = read != ARCHIVE_EOF;
    if (l->ended && end < whole) {
        give_up(EXIT_ARCHIVE, "'%s': %s", path, words_of(l->in));
    }
}

/* Programs may have attributes of their own, and rights; the others are the host's to say. */
static void choose_attributes(struct archive_entry *entry)
{
    static const char *const kept[] = {"user.", "security.capability"};
    struct archive_entry *all = archive_entry_clone(entry);
    const char *name = NULL;
    const void *value = NULL;
    size_t size = 0;
    /* Linux allows user attributes only on these. A hard link has those of its target. */
    const bool takes_user =
        archive_entry_hardlink(entry) == NULL &&
        (archive_entry_filetype(entry) == AE_IFREG || archive_entry_filetype(entry) == AE_IFDIR);

    archive_entry_xattr_clear(entry);
    (void)archive_entry_xattr_reset(all);
    while (archive_entry_xattr_next(all, &name, &value, &size) == ARCHIVE_OK) {
        if ((takes_user && strncmp(name, kept[0], strlen(kept[0])) == 0) ||
            strcmp(name, kept[1]) == 0) {
            archive_entry_xattr_add_entry(entry, name, value, size);
        }
    }
    archive_entry_free(all);
}

static void put_file(struct layer *l, struct archive_entry *entry, const char *path)
{
    bool covers = archive_entry_filetype(entry) == AE_IFDIR && is_hidden(path);

    if (archive_entry_uid(entry) < 0 || archive_entry_uid(entry) >= IDS) {
        archive_entry_set_uid(entry, NOBODY);
    }
    if (archive_entry_gid(entry) < 0 || archive_entry_gid(entry) >= IDS) {
        archive_entry_set_gid(entry, NOBODY);
    }
    if (archive_entry_xattr_count(entry) > 0) {
        choose_attributes(entry);
    }
    if (archive_write_header(l->out, entry) != ARCHIVE_OK) {
        give_up(archive_errno(l->out) == ENOSPC ? EXIT_HOST : EXIT_ARCHIVE, "'%s': %s", path,
                words_of(l->out));
    }
    if (covers) {
        hide_all(path);
    }
    if (archive_entry_filetype(entry) == AE_IFDIR) {
        (void)removexattr(path, bare);
    }
    if (archive_entry_size(entry) > 0) {
        copy_bytes(l, path, archive_entry_size(entry));
    }
    if (archive_write_finish_entry(l->out) != ARCHIVE_OK) {
        give_up(EXIT_HOST, "'%s': %s", path, words_of(l->out));
    }
}

/* Devices and sockets are left out: VMs have a /dev of their own. */
static void take_entry(struct layer *l, struct archive_entry *entry)
{
    const char *told = archive_entry_pathname(entry);
    char path[PATH_MAX];
    mode_t type = archive_entry_filetype(entry);

    if (++l->entries > ENTRIES_MAX) {
        give_up(EXIT_ARCHIVE, "the layer has more than %d files", ENTRIES_MAX);
    }
    l->bytes += FILE_BYTES;
    check_room(l);
    if (told == NULL || !fly_copy_string(path, sizeof path, told)) {
        give_up(EXIT_ARCHIVE, "the name of file %u in the layer is missing or too long",
                l->entries);
    }
    for (size_t size = strlen(path); size > 0 && path[size - 1] == '/'; size--) {
        path[size - 1] = '\0';
    }
    char *slash = strrchr(path, '/');
    char *name = slash != NULL ? slash + 1 : path;
    if (strncmp(name, mark, sizeof mark - 1) == 0) {
        make_parents(path);
        take_mark(path, name);
    } else if (name[0] != '\0' && strcmp(name, ".") != 0 && /* the layer's own folder */
               (archive_entry_hardlink(entry) != NULL ||
                (type != AE_IFCHR && type != AE_IFBLK && type != AE_IFSOCK))) {
        make_parents(path);
        put_file(l, entry, path);
    }
}

/* A warning is about names that are no UTF-8: they stay as they are. */
static int read_entry(struct layer *l, struct archive_entry **entry)
{
    int read = archive_read_next_header(l->in, entry);

    return read == ARCHIVE_WARN ? ARCHIVE_OK : read;
}

static void take_all(struct layer *l)
{
    struct archive_entry *entry = NULL;
    int read = archive_read_open(l->in, l, NULL, on_read, NULL);

    while (read == ARCHIVE_OK && (read = read_entry(l, &entry)) == ARCHIVE_OK) {
        take_entry(l, entry);
        read = l->ended ? ARCHIVE_EOF : ARCHIVE_OK;
    }
    if (read != ARCHIVE_EOF) {
        give_up(EXIT_ARCHIVE, "the layer is not a readable tar archive: %s", words_of(l->in));
    }
    if (archive_write_close(l->out) != ARCHIVE_OK) {
        give_up(EXIT_HOST, "%s", words_of(l->out));
    }
}

/* Returns -1 if the text is not a PID. */
static pid_t parse_pid(const char *text)
{
    char *end = NULL;
    const long pid = strtol(text, &end, 10);

    return *end == '\0' && pid > 0 && pid <= INT_MAX ? (pid_t)pid : -1;
}

int main(int argc, char **argv)
{
    static struct layer layer;
    uint8_t digest[DIGEST_SIZE];
    const pid_t parent = argc == 3 ? parse_pid(argv[2]) : getppid();

    if (argc > 1 && strcmp(argv[1], "volume") == 0) {
        volume_tool_main(argc - 2, argv + 2);
    }
    if (argc < 2 || argc > 3 || parent < 0 ||
        !fly_hex_decode(argv[1], strlen(argv[1]), digest, sizeof digest)) {
        give_up(EXIT_USAGE, "usage: flylayer SHA256 [PARENT] <ARCHIVE, in an empty directory");
    }
    /* No locale is set: in one of UTF-8 libarchive composes the accents of names, and translations
     * would be looked for among the layer's own files. */
    (void)umask(022);
    open_archives(&layer);
    if (!confine()) {
        give_up(EXIT_HOST, "cannot drop privileges: %s", strerror(errno));
    }
    if (!parent_death_signal(parent, SIGKILL)) {
        give_up(EXIT_HOST, "the agent that started flylayer has exited");
    }
    take_all(&layer);
    check_digest(&layer, digest);
    bool told = fflush(stdout) == 0;
    int root = open("/", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (!told || root < 0 || fchmod(root, 0755) != 0 || syncfs(root) != 0) {
        give_up(EXIT_HOST, "cannot write the image to the host's disk: %s", strerror(errno));
    }
    _exit(EXIT_SUCCESS);
}

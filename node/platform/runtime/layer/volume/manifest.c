#include "node/platform/runtime/layer/volume/manifest.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/layer/volume/beneath.h"
#include "node/platform/runtime/layer/volume/tool.h"
#include "node/platform/runtime/layer/volume/written_rules.h"
#include "proto/base/check.h"
#include "proto/model/seed_attributes.h"

void manifest_add(struct manifest *m, const char *path, const struct merge_version *version,
                  enum merge_action action)
{
    if (m->count == m->capacity) {
        m->capacity = 2 * m->capacity + 16;
        m->entries = reallocarray(m->entries, m->capacity, sizeof *m->entries);
        FLY_CHECK(m->entries != NULL);
    }
    m->entries[m->count] = (struct manifest_entry){strdup(path), *version, (uint8_t)action};
    FLY_CHECK(m->entries[m->count].path != NULL);
    m->count++;
}

void manifest_fini(struct manifest *m)
{
    for (size_t i = 0; i < m->count; i++) {
        free(m->entries[i].path);
    }
    free(m->entries);
    *m = (struct manifest){.count = 0};
}

/* --- versions --- */

static void hash_file(int root, const char *path, uint8_t out[static MERGE_HASH_BYTES])
{
    static uint8_t buffer[64 << 10];
    const int fd = beneath_open(root, path, O_RDONLY | O_NONBLOCK);
    crypto_generichash_state state;

    tool_check(fd >= 0, path);
    (void)crypto_generichash_init(&state, NULL, 0, MERGE_HASH_BYTES);
    for (size_t size; (size = tool_read(fd, buffer, sizeof buffer)) > 0;) {
        (void)crypto_generichash_update(&state, buffer, size);
    }
    (void)crypto_generichash_final(&state, out, MERGE_HASH_BYTES);
    (void)close(fd);
}

struct merge_version manifest_read_version(int root, const char *path, bool hashed)
{
    struct merge_version version = {.kind = MERGE_ABSENT};
    const int fd = beneath_open(root, path, O_PATH | O_NOFOLLOW);
    char target[PATH_MAX];
    struct stat info;

    if (fd < 0 || fstat(fd, &info) != 0) {
        tool_check(errno == ENOENT || errno == ENOTDIR || errno == ELOOP, path);
        return version;
    }
    if (S_ISREG(info.st_mode)) {
        version.kind = (info.st_mode & S_IXUSR) != 0 ? MERGE_PROGRAM : MERGE_FILE;
        if (hashed) {
            hash_file(root, path, version.hash);
        }
    } else if (S_ISLNK(info.st_mode)) {
        const ssize_t size = readlinkat(fd, "", target, sizeof target);
        tool_check(size >= 0, path);
        version.kind = MERGE_LINK;
        (void)crypto_generichash(version.hash, MERGE_HASH_BYTES, (uint8_t *)target, (size_t)size,
                                 NULL, 0);
    } else {
        version.kind = S_ISDIR(info.st_mode) ? MERGE_DIRECTORY : MERGE_OTHER;
    }
    (void)close(fd);
    return version;
}

static void add_directory(struct manifest *m, int root, const char *directory)
{
    DIR *list = fdopendir(beneath_open(root, directory, O_RDONLY | O_DIRECTORY));
    const struct dirent *entry = NULL;
    char path[PATH_MAX];

    if (list == NULL) {
        tool_fail("cannot read the project's directory '%s'", directory);
    }
    while ((entry = readdir(list)) != NULL) {
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
            (directory[0] == '\0' && strcmp(entry->d_name, SEED_ATTRIBUTES_FILE) == 0)) {
            continue;
        }
        if (snprintf(path, sizeof path, "%s%s%s", directory, directory[0] != '\0' ? "/" : "",
                     entry->d_name) >= (int)sizeof path) {
            tool_fail("a path below '%.60s' is too long", directory);
        }
        const struct merge_version version = manifest_read_version(root, path, true);
        manifest_add(m, path, &version, MERGE_KEEP);
    }
    (void)closedir(list);
}

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct manifest_entry *)a)->path,
                  ((const struct manifest_entry *)b)->path);
}

void manifest_sort(struct manifest *m)
{
    if (m->count > 0) {
        qsort(m->entries, m->count, sizeof *m->entries, by_path);
    }
}

void manifest_scan(struct manifest *m, int root)
{
    add_directory(m, root, "");
    for (size_t i = 0; i < m->count; i++) {
        if (m->entries[i].version.kind == MERGE_DIRECTORY) {
            add_directory(m, root, m->entries[i].path);
        }
    }
    manifest_sort(m);
}

void manifest_omit(struct manifest *m, char *const *omitted)
{
    size_t count = 0;

    for (size_t i = 0; i < m->count; i++) {
        const struct manifest_entry e = m->entries[i];
        bool stays = e.version.kind != MERGE_ABSENT && e.version.kind != MERGE_OTHER;
        for (size_t k = 0; stays && omitted[k] != NULL; k++) {
            stays = !written_is_within(e.path, omitted[k]);
        }
        if (stays) {
            m->entries[count++] = e;
        } else {
            free(e.path);
        }
    }
    m->count = count;
}

void manifest_scan_release(struct manifest *m, int root, char *const *omitted)
{
    struct stat info;

    tool_check(fstat(root, &info) == 0, "cannot read the release's files");
    if (S_ISDIR(info.st_mode)) {
        manifest_scan(m, root);
        manifest_omit(m, omitted);
    }
}

const struct merge_version *manifest_find(const struct manifest *m, const char *path)
{
    static const struct merge_version absent = {.kind = MERGE_ABSENT};
    const struct manifest_entry key = {.path = (char *)(uintptr_t)path};
    const struct manifest_entry *found =
        m->count > 0 ? bsearch(&key, m->entries, m->count, sizeof key, by_path) : NULL;

    return found != NULL ? &found->version : &absent;
}

/* --- files --- */

void manifest_read(struct manifest *m, const char *prefix, FILE *in)
{
    const size_t size = strlen(prefix);
    struct merge_version version;
    char *path = NULL;
    size_t capacity = 0;

    for (int action; (action = fgetc(in)) != EOF;) {
        if (fread(&version, sizeof version, 1, in) != 1 ||
            getdelim(&path, &capacity, '\0', in) < 2 || strlen(path) >= PATH_MAX + size) {
            tool_fail("the volume's list of project files is damaged");
        }
        if (strncmp(path, prefix, size) == 0) {
            manifest_add(m, path + size, &version, (enum merge_action)action);
        }
    }
    free(path);
    (void)fclose(in);
}

bool manifest_load(struct manifest *m, const char *file)
{
    FILE *in = fopen(file, "re");

    if (in == NULL) {
        tool_check(errno == ENOENT, file);
        return false;
    }
    manifest_read(m, "", in);
    return true;
}

bool manifest_write(const struct manifest *m, const char *prefix, FILE *out)
{
    bool ok = true;

    for (size_t i = 0; ok && i < m->count; i++) {
        const struct manifest_entry *e = &m->entries[i];
        ok = fputc(e->action, out) != EOF && fwrite(&e->version, sizeof e->version, 1, out) == 1 &&
             fputs(prefix, out) != EOF && fwrite(e->path, strlen(e->path) + 1, 1, out) == 1;
    }
    return ok;
}

void manifest_save(const struct manifest *m, const char *file)
{
    FILE *out = fopen(file, "we");

    tool_check(out != NULL && manifest_write(m, "", out) && fclose(out) == 0,
               "cannot write to the volume");
}

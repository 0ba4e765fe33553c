#include "client/source/detect/sources.h"

#include <dirent.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "client/source/detect/detect.h"
#include "proto/base/check.h"
#include "proto/base/file.h"

enum { DIRECTORIES_MAX = 2048, FILES_MAX = 5000, TEXT_SIZE = 256 * 1024, PATH_SIZE = 128 };

#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
#define OTHER_DIRECTORIES                                                                          \
    "@(node_modules|vendor|venv|env|target|build|dist|static|assets|doc?(s)|example?(s)|"          \
    "script?(s)|tools|?(_|__)test*|tst|spec|e2e)"
#define OTHER_FILES "@(build.*|gulpfile.*|*.config.*|*[._]@(test|spec|min).*|test[_.]*)"

struct walk {
    const char *folder;
    const char *endings;
    sources_visit *visit;
    void *user;
    char directories[DIRECTORIES_MAX][PATH_SIZE]; /* a queue; each but the first ends with / */
    size_t count;
    size_t files;
    char text[TEXT_SIZE];
};

static void read_source(struct walk *w, const char *full, const char *path)
{
    if (fly_file_read_text(AT_FDCWD, full, FILE_NOFOLLOW | FILE_NONBLOCK, w->text, sizeof w->text) <
        0) {
        return;
    }
    w->files++;
    w->visit(w->user, path, w->text);
}

static void take_entry(struct walk *w, const char *directory, const char *name)
{
    const char *ending = strrchr(name, '.');
    char path[PATH_SIZE - 1];
    char full[PATH_MAX];
    struct stat info;

    if (name[0] == '.' || name[strspn(name, PLAIN)] != '\0' ||
        (size_t)snprintf(path, sizeof path, "%s%s", directory, name) >= sizeof path ||
        (size_t)snprintf(full, sizeof full, "%s/%s", w->folder, path) >= sizeof full ||
        lstat(full, &info) != 0) {
        return;
    }
    if (S_ISDIR(info.st_mode) && w->count < DIRECTORIES_MAX &&
        fnmatch(OTHER_DIRECTORIES, name, FNM_EXTMATCH) != 0) {
        (void)snprintf(w->directories[w->count++], PATH_SIZE, "%s/", path);
        w->visit(w->user, path, NULL);
    } else if (S_ISREG(info.st_mode) && w->files < FILES_MAX && ending != NULL &&
               detect_has_word(ending, w->endings) &&
               fnmatch(OTHER_FILES, name, FNM_EXTMATCH) != 0) {
        read_source(w, full, path);
    }
}

void sources_walk(const char *folder, const char *endings, sources_visit *visit, void *user)
{
    struct walk *w = calloc(1, sizeof *w);
    char directory[PATH_SIZE];
    char full[PATH_MAX];

    FLY_CHECK(w != NULL);
    w->folder = folder;
    w->endings = endings;
    w->visit = visit;
    w->user = user;
    w->count = 1;
    for (size_t i = 0; i < w->count; i++) {
        struct dirent **entries = NULL;
        memcpy(directory, w->directories[i], sizeof directory);
        (void)snprintf(full, sizeof full, "%s/%s", folder, directory);
        const int count = scandir(full, &entries, NULL, alphasort);
        for (int k = 0; k < count; k++) {
            take_entry(w, directory, entries[k]->d_name);
            free(entries[k]);
        }
        free((void *)entries);
    }
    free(w);
}

bool sources_contain(const char *text, const char *parts)
{
    const size_t length = strlen(text);

    for (; *parts != '\0'; parts += *parts == '|') {
        const size_t size = strcspn(parts, "|");
        if (memmem(text, length, parts, size) != NULL) {
            return true;
        }
        parts += size;
    }
    return false;
}

bool sources_git_ignores(const char *folder, const char *name)
{
    char *text = malloc(APP_FILE_MAX);
    struct fly_error ignored = {0};
    char pattern[APP_WORD_SIZE];
    char *rest = NULL;
    bool found = false;

    FLY_CHECK(text != NULL);
    (void)snprintf(pattern, sizeof pattern, "?(/|\\*\\*/)%s?(/)?(\\*|\\*\\*)*([ \t])", name);
    if (app_read(folder, ".gitignore", text, &ignored) == FLY_OK) {
        for (const char *line = strtok_r(text, "\r\n", &rest); line != NULL && !found;
             line = strtok_r(NULL, "\r\n", &rest)) {
            found = strlen(line) < PATH_SIZE && fnmatch(pattern, line, FNM_EXTMATCH) == 0;
        }
    }
    free(text);
    return found;
}

bool sources_has_placeholder(const char *folder, const char *directory)
{
    static const char *const names[] = {".gitignore", ".gitkeep", ".keep"};
    char path[APP_WORD_SIZE];

    for (size_t i = 0; i < FLY_ARRAY_COUNT(names); i++) {
        (void)snprintf(path, sizeof path, "%s/%s", directory, names[i]);
        if (app_has(folder, path)) {
            return true;
        }
    }
    return false;
}

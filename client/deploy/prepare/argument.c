#include "client/deploy/prepare/argument.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "client/cli/confirm.h"
#include "client/lib/output/text.h"
#include "proto/base/file.h"

enum { SAMPLE_SIZE = 512 };

/* The size of the path's directory with its slash; 0 for a bare name. */
static int directory_size(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash != NULL ? (int)(slash + 1 - path) : 0;
}

/* The directory beside `path` with the most similar name. False: there is none. */
static bool find_similar(const char *path, char out[static PATH_MAX])
{
    char typed[PATH_MAX];
    char nearest[NAME_MAX + 1] = "";
    struct stat info;

    (void)snprintf(typed, sizeof typed, "%s", path);
    for (size_t size = strlen(typed); size > 1 && typed[size - 1] == '/'; size--) {
        typed[size - 1] = '\0';
    }
    const int size = directory_size(typed);
    (void)snprintf(out, PATH_MAX, "%.*s.", size, typed);
    DIR *parent = opendir(out);
    if (parent == NULL) {
        return false;
    }
    for (const struct dirent *e = readdir(parent); e != NULL; e = readdir(parent)) {
        const char *const names[] = {e->d_name, nearest};
        if (e->d_name[0] != '.' &&
            text_nearest(typed + size, names, nearest[0] != '\0' ? 2 : 1) == e->d_name &&
            fstatat(dirfd(parent), e->d_name, &info, 0) == 0 && S_ISDIR(info.st_mode)) {
            (void)snprintf(nearest, sizeof nearest, "%s", e->d_name);
        }
    }
    (void)closedir(parent);
    (void)snprintf(out, PATH_MAX, "%.*s%s", size, typed, nearest);
    return nearest[0] != '\0';
}

static bool check_missing(struct command *command, const char *word)
{
    char similar[PATH_MAX];

    if (word[0] == '\0' || strpbrk(word, ":@") != NULL || strstr(word, ".git") != NULL) {
        return true; /* a tag, a digest or a URL */
    }
    const bool found = find_similar(word, similar);
    if (word[0] == '.' || word[0] == '/') {
        if (found) {
            command_usage("%.200s: %s; did you mean %.200s?", word, strerror(ENOENT), similar);
        }
        return true; /* deploy_source_find refuses it */
    }
    command_say(command,
                "there is no directory '%.200s', so it is taken as the name of an image%s%.200s%s",
                word, found ? "; did you mean " : "", found ? similar : "", found ? "?" : "");
    return !found || command_confirm(command, "Continue with the image %.200s?", word);
}

/* An image is an archive, so its first bytes include control characters. */
static bool is_text(const char *path)
{
    unsigned char start[SAMPLE_SIZE];
    const ssize_t size = fly_file_read(AT_FDCWD, path, FILE_FOLLOW, start, sizeof start);

    for (ssize_t i = 0; i < size; i++) {
        if (start[i] < '\t' || (start[i] > '\r' && start[i] < ' ')) {
            return false;
        }
    }
    return size >= 0;
}

static void take_as_compose_file(struct deploy *d, const char *path)
{
    if (json_object_get(d->compose, "file") != NULL) {
        command_usage(
            "%.200s is a Compose file: give each one with --file, in the order of merging", path);
    }
    if (json_object_set_new(d->compose, "file", json_pack("[s]", path)) != 0) {
        command_usage("the path of the Compose file is not UTF-8 text");
    }
    d->plan.word = NULL;
}

bool deploy_argument_check(struct deploy *d)
{
    struct stat info;

    if (d->plan.word == NULL || d->plan.isolated || d->plan.branch != NULL) {
        return true;
    }
    const char *word = d->plan.word;
    const int size = directory_size(word);
    const char *dot = strrchr(word + size, '.');
    const bool is_yaml = dot != NULL && (strcmp(dot, ".yaml") == 0 || strcmp(dot, ".yml") == 0);
    if (stat(word, &info) != 0) {
        if (is_yaml && strchr(word, ':') == NULL) {
            command_usage("%.200s: %s", word, strerror(errno));
        }
        return errno != ENOENT || d->request->is_image || check_missing(d->command, word);
    }
    if (S_ISREG(info.st_mode) && is_yaml) {
        take_as_compose_file(d, word);
    } else if (S_ISREG(info.st_mode) && strstr(word + size, ".tar") == NULL && is_text(word)) {
        command_usage("%.200s is not an image: to deploy its directory, run flyrpc deploy %.*s",
                      word, size > 1 ? size - 1 : 1, size > 0 ? word : ".");
    }
    return true;
}

/* context_survey - what a context contains: its size, and the files that git ignores. */
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "client/cli/print.h"
#include "client/lib/output/progress.h"
#include "client/lib/output/text.h"
#include "client/source/files/context.h"
#include "client/source/files/secret_files.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"

enum { NAMES_SHOWN = 8, ENTRIES_SHOWN = 10, NAME_SIZE = 128, LINE_SIZE = 2048 };

struct total {
    char name[NAME_MAX + 2];
    json_int_t files;
    json_int_t bytes;
};

struct survey {
    struct total *entries; /* the top-level ones */
    size_t count;
    size_t top_size;     /* the part of each path that names the subdirectory */
    json_t *git_ignored; /* keys: paths, with a slash after a directory; NULL: git did not answer */
    json_t *found;       /* array: those that the context includes */
};

/* File names need not be UTF-8. */
static json_t *printable(const char *path)
{
    char text[PATH_MAX];
    json_t *exact = json_string(path);

    if (exact != NULL) {
        return exact;
    }
    text_clean(path, text, sizeof text);
    return json_string(text);
}

static bool is_env_file(const char *name)
{
    const size_t size = strlen(name);

    return strcmp(name, ".env") == 0 ||
           (size > 6 && strncmp(name, ".env.", 5) == 0 && strcmp(name + size - 6, ".local") == 0);
}

/* Reports each git-ignored path once. Without git's answer, .env files count as ignored. */
static void check_git(struct survey *s, const FTSENT *entry, const char *path)
{
    const size_t size = strlen(path);
    char prefix[PATH_MAX];

    if (s->git_ignored == NULL) {
        if (is_env_file(entry->fts_name)) {
            (void)json_array_append_new(s->found, printable(path));
        }
        return;
    }
    for (size_t end = size; end > s->top_size && end < sizeof prefix; end--) {
        if (end < size && path[end - 1] != '/') {
            continue;
        }
        memcpy(prefix, path, end);
        prefix[end] = '\0';
        const json_t *unreported = json_object_get(s->git_ignored, prefix);
        if (json_is_true(unreported)) {
            (void)json_array_append_new(s->found, printable(prefix));
            (void)json_object_set_new_nocheck(s->git_ignored, prefix, json_false());
        }
        if (unreported != NULL) {
            return;
        }
    }
}

/* Unreadable entries are skipped here. Packing or building reports them. */
static enum fly_status count_entry(void *user, const FTSENT *entry, const char *path)
{
    struct survey *s = user;
    const bool file = entry->fts_info == FTS_F || entry->fts_info == FTS_SL;

    if (entry->fts_level == 1 && (file || entry->fts_info == FTS_D)) {
        struct total *entries = reallocarray(s->entries, s->count + 1, sizeof *entries);
        FLY_CHECK(entries != NULL);
        s->entries = entries;
        struct total *total = &entries[s->count++];
        *total = (struct total){.files = 0};
        (void)snprintf(total->name, sizeof total->name, "%.255s%s", entry->fts_name,
                       file ? "" : "/");
        s->top_size = strlen(path) - entry->fts_namelen;
    }
    if (file && s->count > 0) {
        s->entries[s->count - 1].files++;
        s->entries[s->count - 1].bytes += entry->fts_statp->st_size;
        check_git(s, entry, path);
    }
    return FLY_OK;
}

static int by_size(const void *left, const void *right)
{
    const struct total *a = left;
    const struct total *b = right;

    return a->bytes != b->bytes ? (a->bytes < b->bytes ? 1 : -1) : strcmp(a->name, b->name);
}

json_t *context_survey(const struct context *context)
{
    struct survey s = {.git_ignored = secret_files_list_git_ignored(context),
                       .found = json_array()};
    struct total all = {.files = 0};
    struct fly_error ignored = {0};
    json_t *entries = json_array();

    (void)context_walk(context, count_entry, &s, &ignored);
    if (s.count > 0) {
        qsort(s.entries, s.count, sizeof *s.entries, by_size);
    }
    for (size_t i = 0; i < s.count; i++) {
        const struct total *total = &s.entries[i];
        all.files += total->files;
        all.bytes += total->bytes;
        (void)json_array_append_new(entries,
                                    json_pack("{s:o,s:I,s:I}", "path", printable(total->name),
                                              "files", total->files, "bytes", total->bytes));
    }
    free(s.entries);
    json_decref(s.git_ignored);
    return json_pack("{s:I,s:I,s:O,s:o,s:o}", "files", all.files, "bytes", all.bytes,
                     "ignore_files", context->ignore_files, "entries", entries, "git_ignored",
                     s.found);
}

static void join_names(const json_t *names, char out[static LINE_SIZE])
{
    const size_t count = json_array_size(names);
    char name[NAME_SIZE];

    out[0] = '\0';
    for (size_t i = 0; i < count && i < NAMES_SHOWN; i++) {
        text_clean(json_string_value(json_array_get(names, i)), name, sizeof name);
        (void)fly_append_string(out, LINE_SIZE, i > 0 ? ", " : "");
        (void)fly_append_string(out, LINE_SIZE, name);
    }
    if (count > NAMES_SHOWN) {
        (void)snprintf(name, sizeof name, " and %zu more", count - NAMES_SHOWN);
        (void)fly_append_string(out, LINE_SIZE, name);
    }
}

json_t *context_survey_warning(const json_t *survey, bool builds)
{
    const json_t *found = json_object_get(survey, "git_ignored");
    char names[LINE_SIZE];

    if (json_array_size(found) == 0) {
        return NULL;
    }
    join_names(found, names);
    return json_sprintf(
        "warning: the %s includes files that may be private: "
        "%s; list them in .flylightignore to exclude them, unless the app needs them",
        builds ? "build context" : "upload", names);
}

static void put_total(const char *label, const char *name, const json_t *total)
{
    const json_int_t files = json_integer_value(json_object_get(total, "files"));
    char size[PROGRESS_SIZE_TEXT];
    char line[LINE_SIZE];

    progress_size_text((uint64_t)json_integer_value(json_object_get(total, "bytes")), size);
    if (name != NULL && name[strlen(name) - 1] != '/') {
        (void)snprintf(line, sizeof line, "  %s: %s", name, size);
    } else {
        (void)snprintf(line, sizeof line, "%s%s%s%s in %lld file%s", name != NULL ? "  " : "",
                       name != NULL ? name : "", name != NULL ? ": " : "", size, files,
                       files == 1 ? "" : "s");
    }
    command_put_line(label, line);
}

void context_survey_put(const json_t *survey, bool builds)
{
    const json_t *entries = json_object_get(survey, "entries");
    const size_t count = json_array_size(entries);
    char line[LINE_SIZE];

    if (survey == NULL) {
        return;
    }
    put_total(builds ? "context" : "uploads", NULL, survey);
    for (size_t i = 0; i < count && i < ENTRIES_SHOWN; i++) {
        const json_t *entry = json_array_get(entries, i);
        put_total("", json_string_value(json_object_get(entry, "path")), entry);
    }
    if (count > ENTRIES_SHOWN) {
        (void)snprintf(line, sizeof line, "  and %zu more, which --json lists",
                       count - ENTRIES_SHOWN);
        command_put_line("", line);
    }
    join_names(json_object_get(survey, "ignore_files"), line);
    if (line[0] != '\0') {
        command_put_line("ignores", line);
    }
}

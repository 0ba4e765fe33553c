#include "client/deploy/kept/untracked_files.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/deploy/kept/image_record.h"
#include "client/deploy/kept/persistent.h"
#include "client/source/files/tool.h"

enum { BYTES_PER_FILE = 32 }; /* makes an error very rare */

struct search {
    json_t *tracked; /* its keys are paths */
    struct untracked *filter;
    size_t count;
};

/* The filter is empty, and lasts until the process ends. */
static struct untracked *new_filter(void)
{
    static const struct untracked empty;

    return (struct untracked *)(uintptr_t)json_string_value(
        persistent_hold(json_stringn_nocheck((const char *)&empty, sizeof empty)));
}

/* NULL: the directory is not in git. A checkout that git cannot read counts as untracked. */
static json_t *list_tracked(const char *root)
{
    const char *const argv[] = {"git", "-C", root, "ls-files", "-z", "--recurse-submodules", NULL};
    FILE *output = tool_ask(argv);
    char marker[PATH_MAX];
    char *path = NULL;
    size_t capacity = 0;

    if (output == NULL) {
        (void)snprintf(marker, sizeof marker, "%s/.git", root);
        return access(marker, F_OK) == 0 ? json_object() : NULL;
    }
    json_t *paths = json_object();
    while (getdelim(&path, &capacity, '\0', output) > 0) {
        (void)json_object_set_new_nocheck(paths, path, json_true());
    }
    free(path);
    (void)fclose(output);
    return paths;
}

static enum fly_status add_if_untracked(void *user, const FTSENT *entry, const char *path)
{
    struct search *s = user;

    if ((entry->fts_info == FTS_F || entry->fts_info == FTS_SL) &&
        json_object_get(s->tracked, path) == NULL) {
        untracked_add(s->filter, path, (uint64_t)entry->fts_statp->st_size);
        s->count++;
    }
    return FLY_OK;
}

struct untracked *untracked_files_find(const struct context *context, bool is_commit)
{
    struct search s = {.tracked =
                           is_commit || context->untrusted ? NULL : list_tracked(context->root)};

    if (s.tracked == NULL && !is_commit) {
        return NULL;
    }
    s.filter = new_filter();
    s.filter->size = UNTRACKED_BYTES_MAX;
    if (s.tracked != NULL) {
        (void)context_walk(context, add_if_untracked, &s, NULL);
    }
    while (s.filter->size / 2 > s.count * BYTES_PER_FILE) {
        untracked_halve(s.filter);
    }
    json_decref(s.tracked);
    return s.filter;
}

void untracked_files_stamp(Fly__V1__Workload *workload, const Fly__V1__Release *earlier,
                           const struct untracked *found)
{
    struct untracked *filter = new_filter();

    if (found != NULL) {
        *filter = *found;
    } else if (earlier != NULL && earlier->untracked.len > 0 &&
               earlier->untracked.len <= UNTRACKED_BYTES_MAX) {
        filter->size = earlier->untracked.len;
        memcpy(filter->bits, earlier->untracked.data, filter->size);
    }
    workload->release->untracked = (ProtobufCBinaryData){filter->size, filter->bits};
    while (filter->size > 1 && !image_record_fits(*workload)) {
        untracked_halve(filter);
        workload->release->untracked.len = filter->size;
    }
}

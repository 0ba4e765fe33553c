#include "client/deploy/compose/attributes.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "client/deploy/compose/values.h"
#include "client/source/files/context.h"
#include "client/source/files/tool.h"
#include "proto/base/check.h"
#include "proto/model/seed_attributes.h"

enum { PRIVATE_BYTES_MAX = 128 << 10 }; /* the copies of one service share 64 MB of memory */

struct listing {
    FILE *records;
    const char *inner;
    bool with_owners;
};

/* The service's user, without a group. "0" stands for root. */
static const char *user_of(const struct stack_service *service)
{
    const Fly__V1__Image *image = stack_workload(service)->image;
    const char *both = image != NULL ? image->user : value_member(service->config, "user");
    const char *user = stack_format("%.*s", (int)strcspn(both, ":"), both);

    return user[0] == '\0' || strcmp(user, "root") == 0 ? "0" : user;
}

/* The host gives the files to such a user. */
static bool has_writer_other_than_root(const struct stack *stack, const char *volume)
{
    for (size_t i = 0; i < stack->count; i++) {
        const Fly__V1__Workload *w = stack_workload(&stack->services[i]);
        for (size_t k = 0; k < w->n_volumes; k++) {
            if (strcmp(w->volumes[k]->name, volume) == 0 && !w->volumes[k]->read_only &&
                strcmp(user_of(&stack->services[i]), "0") != 0) {
                return true;
            }
        }
    }
    return false;
}

static bool has_valid_owner(const struct stat *info)
{
    return info->st_uid <= SEED_ATTRIBUTES_ID_MAX && info->st_gid <= SEED_ATTRIBUTES_ID_MAX;
}

static enum fly_status put_record(void *user, const FTSENT *entry, const char *path)
{
    const struct listing *l = user;
    const struct stat *info = entry->fts_statp;
    const char *top = l->inner != NULL ? l->inner : "";

    if ((entry->fts_info == FTS_F || entry->fts_info == FTS_D) && has_valid_owner(info)) {
        (void)fprintf(l->records, "%u %u %u %lld %s%c", l->with_owners ? info->st_uid : 0,
                      l->with_owners ? info->st_gid : 0, info->st_mode & ALLPERMS,
                      (long long)(info->st_mtime > 0 ? info->st_mtime : 0),
                      entry->fts_level == 0 ? top : path, '\0');
    }
    return FLY_OK;
}

static enum fly_status put_nested(void *user, const FTSENT *entry, const char *path)
{
    const struct listing *l = user;

    if (entry->fts_level > 0 && entry->fts_info != FTS_DP) {
        (void)fprintf(l->records, SEED_ATTRIBUTES_DATA "%s%s%c", l->inner, path, '\0');
    }
    return FLY_OK;
}

/* Outside a git repository, nothing tells data from source files. */
static void put_untracked(FILE *records, const char *directory)
{
    const char *const argv[] = {"git", "-C", directory, "ls-files", "-z", "--others", NULL};
    FILE *paths = tool_ask(argv);
    char *path = NULL;
    size_t capacity = 0;

    if (paths == NULL) {
        return;
    }
    while (getdelim(&path, &capacity, '\0', paths) > 0) {
        (void)fprintf(records, SEED_ATTRIBUTES_DATA "%s%c", path, '\0');
        if (path[0] != '\0' && path[strlen(path) - 1] == '/') { /* a nested repository */
            const struct context nested = {.root = stack_format("%s/%s", directory, path)};
            (void)context_walk(&nested, put_nested, &(struct listing){records, path, false}, NULL);
        }
    }
    free(path);
    (void)fclose(paths);
}

bool attributes_add(const struct stack *stack, struct stack_source *source)
{
    const struct context context = {.root = source->part.path, .withheld = source->part.withheld};
    char *records = NULL;
    size_t size = 0;

    if (stack->root != NULL || source->volume == NULL || context.root == NULL) {
        return false;
    }
    struct listing l = {open_memstream(&records, &size), source->part.inner,
                        !has_writer_other_than_root(stack, source->volume)};
    FLY_CHECK(l.records != NULL);
    (void)context_walk(&context, put_record, &l, NULL);
    put_untracked(l.records, context.root);
    FLY_CHECK(fclose(l.records) == 0);
    source->part.extra_name = SEED_ATTRIBUTES_FILE;
    source->part.extra = (struct fly_bytes){memcpy(deploy_allocate(size + 1), records, size), size};
    free(records);
    return true;
}

/* A copy of a project has lost the modes and owners, unless a release has kept them. */
static bool read_attributes(const struct stack *stack, const char *path, struct stat *info)
{
    const json_t *kept = json_object_get(stack->private_files, path);

    if ((stack->root != NULL && kept == NULL) || stat(path, info) != 0) {
        return false;
    }
    if (kept != NULL) {
        const mode_t mode = (mode_t)json_integer_value(json_array_get(kept, 0));
        info->st_mode = (info->st_mode & S_IFMT) | (mode & ACCESSPERMS);
        info->st_uid = (uid_t)json_integer_value(json_array_get(kept, 1));
        info->st_gid = (gid_t)json_integer_value(json_array_get(kept, 2));
    }
    return true;
}

void attributes_keep_private(const struct stack_service *service, const char *path,
                             Fly__V1__FileMount *file)
{
    const char *user = user_of(service);
    struct stat info;

    if (path == NULL || !read_attributes(service->stack, path, &info) || !S_ISREG(info.st_mode) ||
        (info.st_mode & S_IROTH) != 0 || info.st_size > PRIVATE_BYTES_MAX ||
        !has_valid_owner(&info)) {
        return;
    }
    /* For any other user, the file stays readable by all. */
    if (strcmp(user, "0") == 0 || strcmp(user, stack_format("%u", info.st_uid)) == 0) {
        file->mode = info.st_mode & ACCESSPERMS;
        file->uid = info.st_uid;
        file->gid = info.st_gid;
    }
}

#include "client/deploy/compose/local_path.h"

#include <errno.h>
#include <fts.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "client/deploy/compose/mount_list.h"

struct local_path local_path_find(const struct stack *stack, const char *written)
{
    const char *home = getenv("HOME");
    const bool in_home = written[0] == '~' && (written[1] == '/' || written[1] == '\0');
    const char *path = in_home && home != NULL ? stack_format("%s%s", home, written + 1)
                       : written[0] == '/' || stack->directory == NULL
                           ? written
                           : stack_format("%s/%s", stack->directory, written);
    char real[PATH_MAX];
    struct stat info;

    if (realpath(path, real) == NULL || stat(real, &info) != 0) {
        return (struct local_path){.problem = errno == ENOENT || stack->root != NULL ? 0 : errno};
    }
    if (stack->root != NULL && mount_path_below(real, stack->root) == NULL) {
        return (struct local_path){.real = NULL};
    }
    if (!S_ISDIR(info.st_mode) && !S_ISREG(info.st_mode)) {
        return (struct local_path){.problem = ENOTSUP};
    }
    return (struct local_path){.real = stack_format("%s", real),
                               .is_directory = S_ISDIR(info.st_mode)};
}

static int by_name(const FTSENT **a, const FTSENT **b)
{
    return strcmp((*a)->fts_name, (*b)->fts_name);
}

json_t *local_path_list_files(const char *directory, size_t count_max, uint64_t bytes_max)
{
    char *const roots[] = {stack_format("%s", directory), NULL};
    FTS *walk = fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, by_name);
    json_t *files = json_array();
    uint64_t bytes = 0;
    int previous = 0;
    bool plain = walk != NULL;

    for (const FTSENT *entry; plain && (entry = fts_read(walk)) != NULL;) {
        if (entry->fts_info == FTS_F) {
            const char *path = mount_path_below(entry->fts_path, directory);
            bytes += (uint64_t)entry->fts_statp->st_size;
            plain = json_array_append_new(files, json_string(path)) == 0 &&
                    json_array_size(files) <= count_max && bytes <= bytes_max;
        } else {
            plain = entry->fts_info == FTS_D || (entry->fts_info == FTS_DP && previous != FTS_D);
        }
        previous = entry->fts_info;
    }
    if (walk != NULL) {
        (void)fts_close(walk);
    }
    if (!plain) {
        json_decref(files);
        return NULL;
    }
    return files;
}

const char *local_path_of_dockerfile(const struct stack *stack, const char *context,
                                     const char *name)
{
    if (name[0] != '\0' && strcmp(name, "Dockerfile") != 0) {
        return name[0] == '/' ? name : stack_format("%s/%s", context, name);
    }
    const char *usual = stack_format("%s/Dockerfile", context);
    const char *lower = stack_format("%s/dockerfile", context);
    return local_path_find(stack, usual).real == NULL && local_path_find(stack, lower).real != NULL
               ? lower
               : usual;
}

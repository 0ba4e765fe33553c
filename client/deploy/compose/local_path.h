/* local_path - finds the files of this machine that a Compose project names. */
#ifndef FLY_CLIENT_DEPLOY_COMPOSE_LOCAL_PATH_H
#define FLY_CLIENT_DEPLOY_COMPOSE_LOCAL_PATH_H

#include "client/deploy/compose/stack.h"

struct local_path {
    const char *real; /* NULL: it is missing or out of reach */
    int problem;      /* an errno, if it is something other than missing */
    bool is_directory;
};

/* `written` is absolute, relative to the project, or begins with ~. A path that leads out of
 * stack->root counts as missing. */
struct local_path local_path_find(const struct stack *stack, const char *written);
/* The path for local_path_find. `name` is a service's build.dockerfile, and may be empty. As in
 * Docker, a missing Dockerfile may be spelled in lower case. */
const char *local_path_of_dockerfile(const struct stack *stack, const char *context,
                                     const char *name);

/* The relative paths of all files below a directory, sorted. The caller frees the array. NULL: the
 * directory exceeds a limit, or has a symlink, a special file or an empty directory. */
json_t *local_path_list_files(const char *directory, size_t count_max, uint64_t bytes_max);

#endif

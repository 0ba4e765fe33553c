#include "client/stack/local_path.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "client/stack/mount_list.h"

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

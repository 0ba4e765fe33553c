#include "node/platform/runtime/agent/access/real_path.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { LINKS_MAX = 40 }; /* as in the kernel */

static bool fail(int error)
{
    errno = error;
    return false;
}

bool real_path(const char *path, real_path_trust *trust, const void *user,
               char out[static PATH_MAX])
{
    char rest[PATH_MAX];
    char link[PATH_MAX];
    size_t used = 0; /* of `out`, which is empty for the root directory */
    int links = 0;

    (void)snprintf(rest, sizeof rest, "%s", path);
    out[0] = '\0';
    for (const char *at = rest; *(at += strspn(at, "/")) != '\0';) {
        const char *name = at;
        const size_t size = strcspn(at, "/");
        at += size;
        if (size <= 2 && strncmp(name, "..", size) == 0) {
            used = size == 2 && used > 0 ? (size_t)(strrchr(out, '/') - out) : used;
            out[used] = '\0';
            continue;
        }
        if (used + size + 2 > PATH_MAX) {
            return fail(ENAMETOOLONG);
        }
        (void)snprintf(out + used, PATH_MAX - used, "/%.*s", (int)size, name);
        const ssize_t length = readlink(out, link, sizeof link);
        if (length < 0) {
            if (errno != EINVAL && errno != ENOENT) {
                return false;
            }
            used += size + 1;
            continue;
        }
        out[used] = '\0';
        if (trust != NULL && !trust(used > 0 ? out : "/", user)) {
            return fail(EPERM);
        }
        if (++links > LINKS_MAX || (size_t)length + strlen(at) >= sizeof link) {
            return fail(ELOOP);
        }
        memcpy(link + length, at, strlen(at) + 1);
        at = memcpy(rest, link, strlen(link) + 1);
        used = rest[0] == '/' ? 0 : used;
        out[used] = '\0';
    }
    if (used == 0) {
        memcpy(out, "/", sizeof "/");
    }
    return true;
}

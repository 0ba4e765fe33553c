#include "node/platform/runtime/keeper/oci/public_root.h"

#include <errno.h>
#include <sched.h>
#include <stddef.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include "node/platform/runtime/keeper/fs/root.h"

static bool publish(const char *root)
{
    return (mkdir(PUBLIC_ROOT, 0755) == 0 || errno == EEXIST) && unshare(CLONE_NEWNS) == 0 &&
           mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) == 0 &&
           mount(root, PUBLIC_ROOT, NULL, MS_BIND | MS_REC, NULL) == 0;
}

bool public_root_of_image(void)
{
    return publish("bundle/" ROOT_FOLDER);
}

bool public_root_of_host(void)
{
    return publish("bundle/root");
}

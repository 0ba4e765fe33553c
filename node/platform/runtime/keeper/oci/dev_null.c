#include "node/platform/runtime/keeper/oci/dev_null.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FIRST_VM_USER = 0x70000000 }; /* in all versions that had the fault */

int dev_null_substitute(void)
{
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) != 0) {
        return -1;
    }
    (void)close(ends[1]);
    (void)fchmod(ends[0], 0644); /* any user of the VM may open /dev/stdin */
    return ends[0];
}

bool dev_null_repair(void)
{
    struct stat info;

    return stat("/dev/null", &info) == 0 && info.st_uid >= FIRST_VM_USER &&
           chown("/dev/null", 0, 0) == 0 && chmod("/dev/null", 0666) == 0;
}

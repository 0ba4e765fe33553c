#include "proto/model/runtime_obstacle.h"

#define LEAVE_CONTAINER ", as in an unprivileged container: use a physical or virtual machine"

const char *runtime_obstacle_text(enum runtime_obstacle obstacle)
{
    switch (obstacle) {
    case RUNTIME_NO_OBSTACLE:
        return "";
    case RUNTIME_TURNED_OFF:
        return "disabled by `flynode run --runtime off`";
    case RUNTIME_NEEDS_ROOT:
        return "programs in VMs need root: start flynode with sudo, or run flyagent too (with the "
               "package: sudo systemctl restart flyagent flynode)";
    case RUNTIME_SET_WITHOUT_ROOT:
        return "`flynode run --runtime` applies only as root: set the runtime on flyagent instead "
               "(sudo systemctl edit flyagent)";
    case RUNTIME_NOT_EXECUTABLE:
        return "the configured runtime does not point to an executable (`flynode run --runtime`)";
    case RUNTIME_CRUN_MISSING:
        return "crun is missing: apt install crun slirp4netns";
    case RUNTIME_NAMESPACES_DENIED:
        return "root may not create namespaces (CAP_SYS_ADMIN)" LEAVE_CONTAINER;
    case RUNTIME_MOUNTS_DENIED:
        return "root may not mount file systems" LEAVE_CONTAINER;
    case RUNTIME_CGROUPS_READ_ONLY:
        return "/sys/fs/cgroup is read-only" LEAVE_CONTAINER;
    case RUNTIME_USER_IDS_DENIED:
        return "root may not create user namespaces with their own user IDs" LEAVE_CONTAINER;
    }
    return "`flynode probe` on that machine shows the cause"; /* the number of a newer version */
}

/* runtime_obstacle - why a node cannot run containers. Gossip carries these numbers. Pure. */
#ifndef FLY_PROTO_MODEL_RUNTIME_OBSTACLE_H
#define FLY_PROTO_MODEL_RUNTIME_OBSTACLE_H

enum runtime_obstacle {
    RUNTIME_NO_OBSTACLE = 0,
    RUNTIME_TURNED_OFF = 1,
    RUNTIME_NEEDS_ROOT = 2,
    RUNTIME_SET_WITHOUT_ROOT = 3,
    RUNTIME_NOT_EXECUTABLE = 4,
    RUNTIME_CRUN_MISSING = 5,
    RUNTIME_NAMESPACES_DENIED = 6,
    RUNTIME_MOUNTS_DENIED = 7,
    RUNTIME_CGROUPS_READ_ONLY = 8,
    RUNTIME_USER_IDS_DENIED = 9,
};

/* The cause and its remedy, in one line. "" for RUNTIME_NO_OBSTACLE. */
const char *runtime_obstacle_text(enum runtime_obstacle obstacle);

#endif

/* upgrade - installs a release on all nodes, one at a time. It may be repeated. */
#ifndef FLY_CLIENT_MACHINES_UPGRADE_H
#define FLY_CLIENT_MACHINES_UPGRADE_H

#include "client/machines/roster.h"
#include "client/machines/target.h"

struct upgrade_node {
    struct target target;
    char name[64];
    char from[RELEASE_NAME_SIZE]; /* its package's version before */
    unsigned rank;
    enum { UPGRADE_PENDING, UPGRADE_CURRENT, UPGRADE_DONE, UPGRADE_FAILED } state;
};

struct upgrade {
    /* What the user asked for. The command's words are destinations. */
    struct command *command;
    const struct release *release;
    const char *identity;
    const char *user; /* for nodes without a known destination; NULL: ssh's default */
    int64_t wait_ms;  /* for the cluster, before and after each node */
    bool plan;

    struct roster roster;
    struct upgrade_node *nodes; /* in the order of the upgrade, once `is_planned` */
    size_t count;
    bool is_planned;
    const char *hint;     /* for a failure before that; may be NULL */
    json_t *old_programs; /* old_programs_describe; NULL: the hosts were not asked */
};

/* Call upgrade_fini in every case. */
enum fly_status upgrade_run(struct upgrade *upgrade, struct fly_error *error);
void upgrade_fini(struct upgrade *upgrade);

#endif

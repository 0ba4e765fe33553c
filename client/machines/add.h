/* add - makes a machine the first node of a cluster, or a further one. Any step may be repeated. */
#ifndef FLY_CLIENT_MACHINES_ADD_H
#define FLY_CLIENT_MACHINES_ADD_H

#include "client/lib/config/context.h"
#include "client/machines/node_name.h"
#include "client/machines/roster.h"
#include "client/machines/target.h"

struct addition {
    /* What the user asked for. NULL or "": not given. */
    const char *given_name;
    const char *advertise;
    char region[16];
    bool without_keys;
    bool new_cluster;
    bool plan;

    struct target target;
    struct roster roster;

    /* The result. */
    enum { ADDITION_FOUNDS, ADDITION_JOINS, ADDITION_EXISTS } kind;
    char name[NODE_NAME_TEXT_SIZE];
    char address[PORT_PROBE_ADDRESS_SIZE];
    char context[CONTEXT_NAME_SIZE]; /* that this computer was signed in with; "": none */
    bool has_changed;                /* something may have been installed */
};

/* The target is ready for target_open. The caller closes the target and finishes the roster. */
enum fly_status addition_run(struct addition *add, struct fly_error *error);

#endif

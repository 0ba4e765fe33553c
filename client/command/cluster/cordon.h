/* cordon - what cordon, uncordon and drain share. */
#ifndef FLY_CLIENT_CORDON_H
#define FLY_CLIENT_CORDON_H

#include "client/cli/command.h"
#include "proto/model/placement.h"

#define CORDON_REASON_HELP "Why, which 'flyrpc machines', 'why' and 'history' then show"

/* The caller sets the first five members, and calls cordon_fini. */
struct cordon {
    const char *name; /* of a node or a machine */
    bool opens;
    const char *reason; /* may be NULL */
    uint32_t of_slice;  /* instead of a name, which is then "" */
    bool spares_cluster_file;

    json_t *changed;     /* an array with the names of the machines that were not so before */
    json_t *kept;        /* likewise those that stay cordoned, although their peer opens */
    uint32_t kept_count; /* may exceed that array */
    uint32_t slice;      /* of a node, if the reply names it */
    char machine[FLY_NAME_SIZE]; /* if the reply names one; a busy machine keeps a former name */
};

/* The value of --reason, or calls command_usage. */
const char *cordon_take_reason(const char *value);
/* Cordons the machines of a node, or one machine, or ends that. Returns the exit code, and has
 * shown a failure. */
int cordon_ask(struct command *command, struct cordon *cordon);
void cordon_fini(struct cordon *cordon);

#endif

/* log_signs - finds the causes of a failed start in a replica's log. */
#ifndef FLY_CLIENT_DEPLOY_ROLLOUT_LOG_SIGNS_H
#define FLY_CLIENT_DEPLOY_ROLLOUT_LOG_SIGNS_H

#include "client/cli/command.h"

struct local_server {
    const char *port;
    const char *name;
    const char *kind; /* for `flyrpc add`; NULL: it offers none */
    const char *variable;
};

struct log_signs {
    const struct local_server *missing; /* refused a connection on localhost; NULL: none did */
    bool check_command_failed;
    unsigned other_port; /* the program listens there, and not on the VM's port; 0: none */
    bool wants_pid1;     /* an init system has complained that it is not process 1 */
};

void log_signs_add_line(struct log_signs *signs, const char *line);
/* Adds the last lines of a replica's log, if they can be read. */
void log_signs_add_replica(struct log_signs *signs, struct command *command, const char *vm);

#endif

/* log_signs - recognizes common causes of a failed start in a replica's log. */
#ifndef FLY_CLIENT_DEPLOY_ROLLOUT_LOG_SIGNS_H
#define FLY_CLIENT_DEPLOY_ROLLOUT_LOG_SIGNS_H

#include "client/cli/command.h"

struct local_server {
    const char *port;
    const char *name;
    const char *kind; /* for `flyrpc add`; NULL: it offers none */
    const char *variable;
    const char *service; /* its keys in a Compose file */
    const char *url;     /* that service's login, for `variable`; NULL: it needs none */
    const char *data;    /* the directory in which that service keeps its data; NULL: none */
    const char *sign;    /* the refusal also has these words; NULL: any */
    const char *caveat;  /* about its image; NULL: none */
};

struct log_signs {
    const struct local_server *missing; /* refused a connection on localhost; NULL: none did */
    char variable[64];                  /* the app complains about it; "": none */
    bool lists_variables;               /* the last line has announced missing variables */
    bool check_command_failed;
    const char *hint; /* for another cause that the log shows; NULL: none */
};

/* NULL: no server has this name. */
const struct local_server *log_signs_find_server(const char *name);
/* The server whose address belongs in a variable such as APP_REDIS_URL. `out` borrows the name. */
bool log_signs_find_addressed_server(const char *variable, struct local_server *out);
void log_signs_add_line(struct log_signs *signs, const char *line);
/* Adds the last lines of a replica's log, if they can be read. */
void log_signs_add_replica(struct log_signs *signs, struct command *command, const char *vm);

#endif

/*
 * service_secrets - decides which service of a Compose project gets which secrets. Variables from
 * `flyrpc env set` follow the same rules.
 *
 * A variable is shared if every service has it with the same value, unless a user set it for one
 * service. Any other variable is its service's own. A removed service leaves its own variables in
 * the main process's ENV_SECRETS_RECORD, which hosts pass to no program:
 *   {"own":{"KEY":true},"removed":{"db":{"image":"postgres","volumes":{"shop_db/":true},
 *                                        "variables":{"PASSWORD":["…",true]}}}}
 * A renamed service leaves {"renamed":"NEW"}. When a user changes a shared variable for one
 * service, "defaults" keeps the shared value for new services. "own" lists only the names that
 * would otherwise look shared. Sets of variables have the form of persistent_to_json. All JSON
 * values last until the process ends.
 */
#ifndef FLY_CLIENT_DEPLOY_KEPT_SERVICE_SECRETS_H
#define FLY_CLIENT_DEPLOY_KEPT_SERVICE_SECRETS_H

#include <jansson.h>

#include "client/workload/launch_options.h"

struct service_secrets {
    json_t *stored;   /* the record as it was read */
    json_t *own;      /* names */
    json_t *shared;   /* variables */
    json_t *defaults; /* variables */
    json_t *live;     /* by service, like "removed", but with the shared variables too */
    json_t *removed;
};

/* A process of a release. */
struct secrets_process {
    const char *name;
    struct program *program;
    const char *image; /* as service_secrets_image returns it; NULL: the program's */
    json_t *variables; /* service_secrets_assign sets it: what the process gets */
};

/* `live` begins with the main process, and may be empty. */
void service_secrets_read(struct service_secrets *s, const char *app,
                          const struct secrets_process *live, size_t count);
struct service_secrets service_secrets_copy(const struct service_secrets *s);
/* The image's name without its tag. */
const char *service_secrets_image(const char *name);
/* The names of all secrets, as the keys of an object. */
json_t *service_secrets_names(const struct service_secrets *s);

struct secrets_change {
    const char *app;
    struct secrets_process *processes; /* of the new release */
    size_t count;
    const json_t *inactive; /* its keys are services that the project has outside its profiles */
    bool rolls_back;        /* the programs have the variables of an earlier release */
    json_t *notes;          /* receives sentences for the user */
};

/* Gives each process its variables, and moves the live services that remain to `removed`. */
void service_secrets_assign(struct service_secrets *s, const struct secrets_change *change);
/* Notes that a user has set or removed a variable for the whole app. Returns whether a removed
 * service or the defaults had it. */
bool service_secrets_share(struct service_secrets *s, const char *name);
/* Notes that a user sets or removes a variable for one live service. Removed and new services still
 * get the value that was shared. */
void service_secrets_separate(struct service_secrets *s, const char *name);
/* The own variables of a removed service; NULL: there is no such service. */
json_t *service_secrets_of_removed(const struct service_secrets *s, const char *service);
/* Stores the record in the first process. Returns whether the record has changed. */
bool service_secrets_write(const struct service_secrets *s, const struct secrets_process *processes,
                           size_t count);
/* The keys of an object: "A, B". */
const char *service_secrets_list(json_t *object);

#endif

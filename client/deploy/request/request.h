/*
 * request - what a deploy is asked to do. The command line (command_line.h), a node's order
 * (node_order.h) and `flyrpc add` all fill this, and deploy_run (client/deploy/driver/driver.h)
 * carries it out.
 */
#ifndef FLY_CLIENT_DEPLOY_REQUEST_REQUEST_H
#define FLY_CLIENT_DEPLOY_REQUEST_REQUEST_H

#include <jansson.h>

#include "client/lib/app_settings.h"

struct deploy_target;

struct request_value {
    const struct app_setting *setting;
    const char *text; /* "" for a flag */
};

enum request_trust {
    REQUEST_OWN_SOURCE, /* the source's text says what it is */
    REQUEST_UNTRUSTED_DIRECTORY,
    REQUEST_UNTRUSTED_IMAGE,
};

/* Initially all zero. It borrows all texts, which must be writable: a deploy cleans names, and
 * covers the values of variables. */
struct deploy_request {
    const char *source; /* a directory, git URL or image; NULL: none is named */
    bool is_image;      /* the user has said so, with --image */
    enum request_trust trust;
    struct request_value *values; /* in the order in which they were given */
    size_t value_count;
    char **command; /* replaces the start command */
    size_t command_count;

    const char *source_version; /* makes it a redeploy: client/deploy/prepare/redeploy.h */
    json_t *edits;              /* in a redeploy: texts by path, or null to remove; may be NULL */

    json_t *repeat; /* from repeat_describe; NULL: nobody has typed this deploy */
    bool keeps_env; /* later releases keep the variables of --env */

    /* For a deploy that is one step of another command. */
    const char *beside;    /* a new database prefers the host of this app; may be NULL */
    bool only_new;         /* an app that exists is refused */
    bool without_replicas; /* the services of a project get none */
    bool hides_result;     /* a success prints nothing on stdout */
    /* As in struct deploy_target. */
    bool stays_stopped;
    const char *what; /* may be NULL */
    int (*approve)(const struct deploy_target *t, void *approver);
    void *approver;
};

/* `text` is NULL or "" for a flag. */
void request_add(struct deploy_request *request, const struct app_setting *setting,
                 const char *text);
bool request_has(const struct deploy_request *request, const char *name);

#endif

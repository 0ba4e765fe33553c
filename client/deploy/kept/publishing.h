/*
 * publishing - the options --publish, --unpublish, --private and --http2 of flyrpc deploy.
 *
 * They live in a release's recorded options (record.h), where "publish" is a list with commas.
 * Functions call command_usage for what a user must correct.
 */
#ifndef FLY_CLIENT_DEPLOY_KEPT_PUBLISHING_H
#define FLY_CLIENT_DEPLOY_KEPT_PUBLISHING_H

#include <jansson.h>

#include "client/source/detect/app.h"
#include "fly/v1/apps.pb-c.h"

/* Adds the value of one --publish or --unpublish, as `option` says, to the given options. */
void publishing_take(json_t *given, const char *option, const char *value);
/* The ports of "publish" or "unpublish" in the options. */
void publishing_read(const json_t *options, const char *option, struct published *out);
/* Refuses options that contradict each other. */
void publishing_check(const json_t *given);
/* Adds the ports of an earlier deploy to the given ones, and removes from `earlier` what the given
 * options contradict. `resets`: --unset publish. */
void publishing_inherit(json_t *given, json_t *earlier, bool resets, json_t *kept);
/* Sets the main workload from the options and the app's files. Options take precedence. */
void publishing_apply(json_t *options, struct app *app, Fly__V1__Workload *workload);
/* Whether the program has published ports, and nothing says that it also listens on $PORT. */
bool publishing_port_is_unknown(const json_t *options, const struct app *app,
                                const Fly__V1__Workload *workload);

/* The ports as an array of texts, which the caller frees. */
json_t *publishing_list(const struct published *ports);
json_t *publishing_list_of(const Fly__V1__Workload *workload);
/* Copies the ports into the workload, with who may reach them. */
void publishing_set_ports(Fly__V1__Workload *workload, const struct published *list);
/* Sets the published ports of another process from such an array. */
void publishing_set(Fly__V1__Workload *workload, const json_t *list);

/* The target of the first published TCP port; 0: there is none. */
uint32_t publishing_first_target(const Fly__V1__Workload *workload);
/* Copies the workload's settings to its entry in the app's record. */
void publishing_describe(const Fly__V1__Workload *workload, Fly__V1__AppProcess *out);

#endif

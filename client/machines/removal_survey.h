/* removal_survey - asks the cluster for everything that the plan of a removal needs. */
#ifndef FLY_CLIENT_MACHINES_REMOVAL_SURVEY_H
#define FLY_CLIENT_MACHINES_REMOVAL_SURVEY_H

#include "client/apps/app_list.h"
#include "client/machines/removal_plan.h"

struct survey_replies {
    struct rpc_reply *items;
    size_t count;
};

/* Start with {0}. Each function replaces its part, which is valid only after FLY_OK. */
struct survey {
    struct removal_cluster cluster;
    struct removal_data data;
    bool has_refused_waiters; /* set by the caller: the node could not give them away */

    struct survey_replies cluster_replies;
    struct survey_replies data_replies;
    const Fly__V1__Machine **machines;
    const Fly__V1__Vm **vms;
    const Fly__V1__Vm **retired_vms;
    const Fly__V1__TrashReply **predictions;
    struct app_list apps;
    struct holdings allocated; /* in all slices */
};

enum fly_status survey_cluster(struct survey *survey, struct command *command,
                               struct fly_error *error);
enum fly_status survey_data(struct survey *survey, struct command *command,
                            const struct removal_node *node, struct fly_error *error);
void survey_fini(struct survey *survey);

#endif

/*
 * change_parts - what the files that apply a change share.
 */
#ifndef FLY_NODE_APPS_CHANGE_PARTS_H
#define FLY_NODE_APPS_CHANGE_PARTS_H

#include "node/apps/change.h"

struct change {
    struct app_draft *d;
    const struct app_view *v;
    const Fly__V1__ChangeAppRequest *q;
    const struct app_caller *caller;
    struct app_planned *planned;
    struct app_refusal *refusal;
};

/* These return false after a refusal. */
bool change_deploy(const struct change *c);
bool change_scale(const struct change *c);
bool change_start(const struct change *c);
bool change_move(const struct change *c);

#endif

/*
 * change_parts - what the files that apply a change share.
 */
#ifndef FLY_NODE_APPS_CORE_DECIDE_CHANGE_PARTS_H
#define FLY_NODE_APPS_CORE_DECIDE_CHANGE_PARTS_H

#include "node/platform/apps/core/decide/change.h"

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
bool change_restore(const struct change *c); /* continues a deploy that has taken its rollout */
bool change_plan_snapshots(const struct change *c);              /* likewise, after services_keep */
bool change_rehome(const struct change *c);                      /* a move that names processes */
bool change_may_number(const struct change *c, uint32_t number); /* the name and number are free */
void change_take_staged(const struct change *c); /* those hosts become the app's keepers */
bool change_create(const struct change *c);
bool change_preset(const struct change *c);
bool change_scale(const struct change *c);
bool change_start(const struct change *c);
bool change_move(const struct change *c);
bool change_stop(const struct change *c);
bool change_restart(const struct change *c);
bool change_summary(const struct change *c);
bool change_public_is_valid(const struct change *c);
bool change_public(const struct change *c); /* applies `public_ports`, before any other rule */
bool change_may_restore(const struct change *c);
bool change_restoring(const struct change *c); /* stores or ends App.restoring */
/* Refuses a change that would start an app whose restore is unfinished. */
bool change_spares_restore(const struct change *c);

/* Whether a restore may take volumes away from the host. The first node's slice cannot be
 * forgotten, so it is enough that the node has left the cluster. */
bool change_host_is_given_up(const struct change *c, uint32_t slice);

/* Marks the processes of the release that the request names, or all if it names none. */
bool change_select(const struct change *c, const Fly__V1__AppRelease *release,
                   bool selected[static APP_PROCESSES_MAX]);
/* Adds an event such as "stopped web, worker". */
void change_note_services(const struct change *c, Fly__V1__AppEventKind kind, const char *verb);
/* In a stopped app, the services that are not selected stay stopped. `all`: see services_start. */
void change_start_services(const struct change *c, const bool *selected, bool all);

#endif

/* extensions - what higher features add to the app reconciler, and what they need of it. */
#ifndef FLY_NODE_APPS_RECORDS_EXTENSIONS_H
#define FLY_NODE_APPS_RECORDS_EXTENSIONS_H

#include "fly/v1/app_nodes.pb-c.h"
#include "node/platform/apps/core/place.h"
#include "node/platform/apps/core/view.h"
#include "node/server/method.h"
#include "node/server/pool.h"

struct domain_set;
struct reconciler;
struct request_log;

/* This host's copies of volumes (node/platform/standby). */
struct standby_hooks {
    bool (*needs_attention)(struct front *f, const Fly__V1__App *app);
    void (*report)(struct front *f, const Fly__V1__App *app, struct pool *pool,
                   Fly__V1__AppReport *out);
    bool (*may_change)(struct front *f, const Fly__V1__App *app, const Fly__V1__ChangeAppRequest *q,
                       struct app_refusal *why);
};

/* Both are borrowed until the node ends. */
void apps_use_standbys(struct front *f, const struct standby_hooks *hooks);
void apps_use_domains(struct front *f, const struct domain_set *domains);
/* What this node's proxy has seen of the app's requests. NULL: nothing. */
typedef const struct request_log *apps_request_log(const struct front *f, const char *name,
                                                   const char *owner);
void apps_use_request_logs(struct front *f, apps_request_log *find);
/* The age of the oldest run of a schedule that this node waits for; 0: there is none. */
typedef int64_t apps_run_age(const struct front *f, const char *queue, const char *schedule,
                             int64_t now_ms);
void apps_use_run_ages(struct front *f, apps_run_age *find);
/* For the functions of members.h and store.h. */
struct reconciler *apps_reconciler(const struct front *f);
/* Whether this node leads its slice, and has an agent that runs programs. */
bool local_runs_programs(const struct reconciler *r);

#endif

/*
 * place - which host gets a replica, and why none does. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_PLACE_H
#define FLY_NODE_APPS_CORE_PLACE_H

#include "node/platform/apps/core/view.h"
#include "proto/base/status.h"
#include "proto/model/setting_advice.h"

/* Why a change is not made. */
struct app_refusal {
    enum fly_status status;
    Fly__V1__Reason reason;
    Fly__V1__Cause cause;
    bool retryable;
    const char *hint; /* static; may be NULL */
    char text[APP_TEXT_SIZE];
    struct setting_advice advice; /* what the hint recommends */
};

/* Returns false. */
__attribute__((format(printf, 5, 6))) bool app_refuse(struct app_refusal *out,
                                                      enum fly_status status,
                                                      Fly__V1__Reason reason, const char *hint,
                                                      const char *format, ...);

enum { PLACE_NO_REGION = 1000 };

/* The position of a region in a list such as "SIN,any"; PLACE_NO_REGION: the list excludes it. */
uint32_t place_region_rank(const char *list, const char *region);
/* A language runtime that the process needs and that the host lacks; NULL: there is none. The host
 * must be up. */
const char *place_missing_runtime(const struct app_view *v, const Fly__V1__AppProcess *p,
                                  const struct app_host *host);
/* Whether the host can take one more replica of the process, beside the app's other slots. */
bool place_fits(const Fly__V1__App *app, const struct app_view *v, const Fly__V1__AppProcess *p,
                const struct app_host *host);
/* The same, but apart from its free capacity. */
bool place_suits(const Fly__V1__App *app, const struct app_view *v, const Fly__V1__AppProcess *p,
                 const struct app_host *host);
/* Whether the host has volumes of the app. New volumes join them, since only volumes on one host
 * can be copied at one moment. */
bool place_has_volumes(const Fly__V1__App *app, uint32_t slice);
/* The best host for one more replica, other than `except`; 0: none. Replicas spread over hosts. */
uint32_t place_choose(const Fly__V1__App *app, const struct app_view *v,
                      const Fly__V1__AppProcess *p, uint32_t except);
/* Explains why place_choose found no host. Returns false. */
bool place_explain(const Fly__V1__App *app, const struct app_view *v, const Fly__V1__AppProcess *p,
                   struct app_refusal *out);
/* "host b is unreachable", and why no other host takes its replica, if that is so. */
void place_explain_absence(const Fly__V1__App *app, const struct app_view *v,
                           const Fly__V1__AppProcess *p, const struct app_host *host, char *out,
                           size_t size);

#endif

/*
 * refusal - why a change of a domain is refused. Pure.
 */
#ifndef FLY_NODE_DOMAINS_CORE_REFUSAL_H
#define FLY_NODE_DOMAINS_CORE_REFUSAL_H

#include "node/platform/domains/core/record.h"
#include "proto/base/status.h"

struct domain_refusal {
    enum fly_status status;
    Fly__V1__Reason reason;
    const char *hint; /* may be NULL */
    char text[DOMAIN_TEXT_SIZE];
};

/* Returns false. */
__attribute__((format(printf, 4, 5))) bool domain_refuse(struct domain_refusal *r,
                                                         enum fly_status status, const char *hint,
                                                         const char *format, ...);

#endif

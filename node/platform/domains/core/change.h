/*
 * change - turns a user's request into the next version of a domain's record, or refuses it. Pure.
 */
#ifndef FLY_NODE_DOMAINS_CORE_CHANGE_H
#define FLY_NODE_DOMAINS_CORE_CHANGE_H

#include "node/platform/domains/core/route_change.h"

/* The caller has checked that the user may change the app, which exists. */
struct domain_request {
    const Fly__V1__ChangeDomainRequest *q; /* has passed domain_change_check */
    char *name;                            /* canonical */
    const Fly__V1__App *app;
    bool admin;
    bool ordering; /* an order for this name is running */
    int64_t wall_ms;
    Fly__V1__DomainCertificate *certificate; /* CUSTOM: verified, like `pem` */
    char *pem;
    struct route_draft *draft;
};

/* Checks what needs no record, and writes the canonical name. */
bool domain_change_check(const Fly__V1__ChangeDomainRequest *q, bool admin,
                         char name[static DOMAIN_NAME_SIZE], struct domain_refusal *refusal);
/* Whether the request adds a domain or one of its paths. */
bool domain_change_adds(const Fly__V1__ChangeDomainRequest *q);
/* The set is resolved. True: `out` is the version to store, which borrows from the request, its
 * draft and the set. It is the present version if the request changes nothing. */
bool domain_change(const struct domain_set *set, const struct domain_request *request,
                   Fly__V1__DomainRecord *out, struct domain_refusal *refusal);

#endif

/*
 * access - what a new route would take from another app, and who added each route. Pure.
 */
#ifndef FLY_NODE_DOMAINS_CORE_ACCESS_H
#define FLY_NODE_DOMAINS_CORE_ACCESS_H

#include "node/platform/domains/core/record.h"

/* The claim whose route now gets the requests for this path of the name, if need be through a
 * wildcard; NULL: there is none. The set is resolved. */
const Fly__V1__DomainRecord *domain_serving(const struct domain_set *set, const char *name,
                                            const char *path);

struct domain_authors {
    Fly__V1__DomainAuthor added; /* the caller sets it */
    Fly__V1__DomainAuthor *list[ROUTES_MAX + 1];
};

/* Names the author in `next` if the route of its path is new, has another target, or has lost its
 * password. `present` NULL: the app does not have the domain. `next` then borrows `authors`. */
void domain_note_author(const Fly__V1__DomainRecord *present, Fly__V1__DomainRecord *next,
                        struct domain_authors *authors);

#endif

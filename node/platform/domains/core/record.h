/*
 * record - the records of domains (fly.v1.DomainRecord): their limits, which version prevails, and
 * which claims are in effect. Pure.
 *
 * Each app's claim to a name is a record of its own, and nodes keep the highest version of each.
 * Two sides of a partition may accept conflicting claims. Every node then lets the older one win.
 *
 * Several apps of one owner may claim different paths of a name. One of these claims, the lead,
 * orders the certificate, and the others keep a copy.
 */
#ifndef FLY_NODE_DOMAINS_CORE_RECORD_H
#define FLY_NODE_DOMAINS_CORE_RECORD_H

#include <stddef.h>
#include <stdint.h>

#include "fly/v1/apps.pb-c.h"
#include "fly/v1/domain_nodes.pb-c.h"
#include "node/platform/domains/core/name.h"
#include "node/platform/domains/core/route.h"
#include "proto/base/timeline.h"
#include "proto/model/ports/proxy_options.h"

enum {
    DOMAIN_RECORDS_MAX = 16384, /* including tombstones, as is the next limit */
    DOMAIN_OWNER_RECORDS_MAX = 4096,
    DOMAIN_PEM_SIZE = 16 << 10,
    DOMAIN_TEXT_SIZE = 768,
    DOMAIN_THUMBPRINT_SIZE = 44,
};
#define DOMAIN_TOMBSTONE_MS (INT64_C(180) * 24 * 3600 * 1000)
/* The owner and the app of the dashboard's domains. No app can have this name. */
#define DOMAIN_DASHBOARD "(dashboard)"

struct domain_entry {
    Fly__V1__DomainRecord *record;
    uint64_t hash; /* of the version; the caller's */
    /* domain_resolve sets these: */
    bool live;                                 /* neither the domain nor its app was removed */
    const Fly__V1__DomainRecord *overruled_by; /* an older claim that conflicts; NULL: none */
    const Fly__V1__DomainRecord *follows;      /* the lead; NULL: this claim is the lead */
};

/* The entries are in the order of their keys. */
struct domain_set {
    struct domain_entry *entries;
    size_t count;
    uint64_t version; /* the caller's: it grows whenever the set is resolved */
};

/* Whether a record from a file or another node is within the limits. */
bool domain_record_valid(const Fly__V1__DomainRecord *r);
/* Positive if `a` prevails over `b`, which has the same key. */
int domain_record_compare(const Fly__V1__DomainRecord *a, const Fly__V1__DomainRecord *b);
bool domain_uses_acme(const Fly__V1__DomainRecord *r);
bool domain_is_dashboard(const Fly__V1__DomainRecord *r);
/* The version that replaces `r` when it is removed. It borrows the key. */
Fly__V1__DomainRecord domain_tombstone(const Fly__V1__DomainRecord *r, int64_t wall_ms);
bool domain_tombstone_expired(const Fly__V1__DomainRecord *r, const struct timeline *timeline);
/* Whether the claim `newer` must give way to the claim `older`. */
bool domain_conflicts(const Fly__V1__DomainRecord *older, const Fly__V1__DomainRecord *newer);

/* The index of the first entry that is not before this key. Empty texts sort first. */
size_t domain_seek(const struct domain_set *set, const char *name, const char *owner,
                   const char *app);
/* Whether the set has an entry at `index`, with this name. */
bool domain_is_at(const struct domain_set *set, size_t index, const char *name);
struct domain_entry *domain_find(const struct domain_set *set, const char *name, const char *owner,
                                 const char *app);

/* This node's record of an app; NULL: it has none. */
typedef const Fly__V1__App *domain_app_finder(const void *user, const char *owner,
                                              const char *name);
/* Call it after any change of the set or of an app's record. O(n log n). */
void domain_resolve(const struct domain_set *set, domain_app_finder *find_app, const void *user);
/* Whether edges serve the domain. At most one entry for each path of a name is in effect. */
bool domain_in_effect(const struct domain_entry *entry);
/* The record that has the certificate and the order for this entry. */
const Fly__V1__DomainRecord *domain_lead_of(const struct domain_entry *entry);
/* The route that serves the path, among those of all claims in effect; NULL: there is none. */
const Fly__V1__StoredRoute *domain_route_for(const struct domain_set *set, const char *name,
                                             const char *path);
/* The lead of the name; NULL: no claim to it is in effect. */
const Fly__V1__DomainRecord *domain_lead(const struct domain_set *set, const char *name);
/* Gives `r` the method, credentials and certificate of `lead`, from which it then borrows. */
void domain_copy_settings(Fly__V1__DomainRecord *r, const Fly__V1__DomainRecord *lead);
/* Whether the entry's copy of its lead is outdated. `out` is then the next version. */
bool domain_follow(const struct domain_entry *entry, Fly__V1__DomainRecord *out);

#endif

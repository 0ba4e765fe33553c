/*
 * certificate - verifies a domain's certificate and key, so that HAProxy never gets one that it
 * would refuse. Any thread.
 */
#ifndef FLY_NODE_NET_PROXY_CERTIFICATE_H
#define FLY_NODE_NET_PROXY_CERTIFICATE_H

#include "node/platform/domains/core/record.h"
#include "proto/base/status.h"

struct certificate {
    Fly__V1__DomainCertificate facts; /* points into this struct; without `obtained_ms` */
    char issuer[128];
    char fingerprint[65];
    char pem[DOMAIN_PEM_SIZE]; /* the chain and the key, encoded anew: none of the input's text */
};

/* `chain` has the leaf first. `key` may be the same text. Checks the key, the order of the chain,
 * and that the leaf is for the domain `name`, but neither trust nor time. INVALID_ARGUMENT says
 * what is wrong. The caller wipes `out`. */
enum fly_status certificate_read(const char *chain, const char *key, const char *name,
                                 struct certificate *out, struct fly_error *error);
/* INVALID_ARGUMENT if it has expired, or becomes valid only after more than `skew_ms`. */
enum fly_status certificate_check_time(const struct certificate *c, int64_t wall_ms,
                                       int64_t skew_ms, struct fly_error *error);

#endif

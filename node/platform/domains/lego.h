/*
 * lego - one run of the ACME client lego, which orders one certificate.
 *
 * lego works in a directory of its own below STATE/acme, which holds only the account key at the
 * start and is deleted at the end. It listens on no port: the edges answer HTTP-01 challenges. It
 * ends with the node. Nothing here waits for it: the owner calls lego_poll.
 */
#ifndef FLY_NODE_DOMAINS_LEGO_H
#define FLY_NODE_DOMAINS_LEGO_H

#include <limits.h>
#include <sys/types.h>

#include "node/config/config.h"
#include "node/platform/domains/account.h"
#include "node/platform/net/proxy/certificate.h"

/* All zero: it has not started. */
struct lego {
    pid_t pid; /* 0: it does not run */
    bool succeeded;
    char directory[PATH_MAX];
};

enum fly_status lego_start(struct lego *l, const struct node_config *settings,
                           const struct acme_account *account, const Fly__V1__DomainRecord *r,
                           struct fly_error *error);
/* True: it has ended. */
bool lego_poll(struct lego *l);
/* Its latest message, without the provider's credentials. After a failure, this is the error. */
void lego_message(const struct lego *l, const Fly__V1__DomainRecord *r,
                  char out[static DOMAIN_TEXT_SIZE]);
/* After it has succeeded. */
enum fly_status lego_certificate(const struct lego *l, const char *name, struct certificate *out,
                                 struct fly_error *error);
/* Kills it if it runs, and deletes its directory. */
void lego_end(struct lego *l);
/* Deletes what a killed node left behind. */
void lego_clean_up(const struct node_config *settings);

#endif

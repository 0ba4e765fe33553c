/*
 * domain_list - reads the domains that the user may see, and prints them.
 */
#ifndef FLY_CLIENT_DOMAINS_DOMAIN_LIST_H
#define FLY_CLIENT_DOMAINS_DOMAIN_LIST_H

#include "client/cli/command.h"
#include "fly/v1/domains.pb-c.h"

/* The pages of Domains.List. Start with {0}. */
struct domain_list {
    struct rpc_reply *pages;
    size_t count;
};

/* `app` and `name` may be empty. The caller finishes `failure`, and the list in any case. */
enum fly_status domain_list_read(struct command *command, const char *app, const char *name,
                                 struct domain_list *list, struct failure *failure);
/* The same with any request. */
enum fly_status domain_list_ask(struct command *command, Fly__V1__ListDomainsRequest request,
                                struct domain_list *list, struct failure *failure);
const Fly__V1__ListDomainsReply *domain_list_page(const struct domain_list *list, size_t index);
/* As domain_warn_of_routes, for a list that was read completely. */
void domain_list_warn(const struct command *command, const struct domain_list *list);
void domain_list_fini(struct domain_list *list);

void domain_list_put(const struct command *command, const struct domain_list *list);
/* Prints the domain of a reply for one name. */
void domain_put_details(const struct command *command, const Fly__V1__ListDomainsReply *reply);
/* "in 5 min", "3 d ago" or "now". */
enum { DOMAIN_WHEN_SIZE = 48 };
void domain_when(int64_t time_ms, int64_t now_ms, char out[static DOMAIN_WHEN_SIZE]);

#endif

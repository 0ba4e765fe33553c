/*
 * domain_routes - reads the routes of domains from a command line, and prints them.
 */
#ifndef FLY_CLIENT_DOMAINS_DOMAIN_ROUTES_H
#define FLY_CLIENT_DOMAINS_DOMAIN_ROUTES_H

#include "client/cli/command.h"
#include "fly/v1/domains.pb-c.h"

enum { DOMAIN_WORD_SIZE = 1024 };

/* The parts of APP[/SERVICE][:PORT] and HOST[/PATH]. An absent part is empty or 0. */
struct domain_words {
    char app[DOMAIN_WORD_SIZE];
    char service[DOMAIN_WORD_SIZE];
    uint32_t port;
    char name[DOMAIN_WORD_SIZE];
    char path[DOMAIN_WORD_SIZE];
};

/* These two leave the process if the input is invalid. */
/* From the arguments [APP] DOMAIN. Only a command that adds may name a service or a port. */
void domain_words_take(const struct command *command, bool adds, struct domain_words *out);
/* From the terminal, or else from the first line of standard input. */
void domain_password_read(char out[static DOMAIN_WORD_SIZE]);

/* NULL: the domain has no route with this path, which may be empty or end with a slash. */
const Fly__V1__DomainRoute *domain_find_route(const Fly__V1__Domain *d, const char *path);
/* "shop/api:8000", "shop", "the dashboard" or the URL of a redirect. */
void domain_route_target(const Fly__V1__Domain *d, const Fly__V1__DomainRoute *route,
                         char out[static DOMAIN_WORD_SIZE]);
/* Whether the domain has more to show than that it leads to its app. */
bool domain_has_routes(const Fly__V1__Domain *d);
void domain_put_routes(const Fly__V1__Domain *d);
/* Warns of each route that leads nowhere, and of each way that avoids a route's password. */
void domain_warn_of_routes(const struct command *command, const Fly__V1__Domain *d);

#endif

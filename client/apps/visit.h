/* visit - one HTTP request to an app through the edge's proxy, as a visitor would make it. */
#ifndef FLY_CLIENT_APPS_VISIT_H
#define FLY_CLIENT_APPS_VISIT_H

#include "client/cli/command.h"

enum { VISIT_URL_SIZE = 1024 };

/* Points into the text of the URL. */
struct visit_url {
    bool https;
    const char *host;
    size_t host_size;
    const char *port; /* ":8443" begins here, or else the path */
    const char *path;
};

struct visit_response {
    long status;                   /* 0: there was no whole response */
    char location[VISIT_URL_SIZE]; /* of a redirect, as an absolute URL */
    bool is_html;
    bool sets_cookie; /* so that the next request may get another response */
    bool sets_secure_cookie;
};

bool visit_split_url(const char *text, struct visit_url *out);
bool visit_same_host(const struct visit_url *a, const struct visit_url *b);

/* A request for a name goes to the session's edge, whatever the name resolves to. It carries no
 * password or cookie, and follows no redirect. */
struct visit_response visit_head(const struct command *command, const char *url);
/* Also writes the start of the body to body[max], as a string. */
struct visit_response visit_get(const struct command *command, const char *url, char *body,
                                size_t max);

#endif

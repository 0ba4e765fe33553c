#include "client/command/domains/domain_visit.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/apps/visit.h"
#include "client/command/domains/domain_routes.h"

enum { NOT_FOUND = 404 };

/* A URL without a port counts as the same, because a router may forward the standard port. The
 * edges redirect HTTP back to HTTPS. */
static bool leads_back(const char *url, const char *location)
{
    struct visit_url from;
    struct visit_url to;

    if (!visit_split_url(url, &from) || !visit_split_url(location, &to) ||
        (to.https && !from.https)) {
        return false;
    }
    const long port = to.port[0] == ':' ? strtol(to.port + 1, NULL, 10) : 0;
    const bool same_port = port == 0 || port == (to.https ? 443 : 80) ||
                           (from.port[0] == ':' && port == strtol(from.port + 1, NULL, 10));
    return same_port && visit_same_host(&from, &to) &&
           strcmp(from.path, to.path[0] != '\0' ? to.path : "/") == 0;
}

static void warn_of_loop(const struct command *command, const Fly__V1__Domain *d,
                         const Fly__V1__DomainRoute *route, const char *url)
{
    command_say(command, "warning: %s redirects to itself, so visitors get a redirect loop", url);
    if (d->method == FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_PASSTHROUGH) {
        return;
    }
    if (strcmp(route->path, "/") == 0) {
        command_say(
            command,
            "if the app has its own HTTPS proxy, run: flyrpc domains add %s %s --passthrough",
            d->app, d->name);
    }
    command_say(command,
                "a program that redirects to HTTPS must trust the header X-Forwarded-Proto");
}

void domain_visit(const struct command *command, const Fly__V1__Domain *d, const char *path)
{
    const Fly__V1__DomainRoute *route = domain_find_route(d, path);
    char url[VISIT_URL_SIZE];

    if (route == NULL || d->dashboard || d->name[0] == '*' || d->url[0] == '\0' ||
        route->redirect[0] != '\0' || route->user[0] != '\0' || route->problem[0] != '\0') {
        return;
    }
    const bool has_path = strcmp(route->path, "/") != 0;
    const bool strips = route->stripped_prefix[0] != '\0';
    (void)snprintf(url, sizeof url, "%s%s%s", d->url, route->path + 1,
                   strcasecmp(route->stripped_prefix, route->path) == 0 ? "/" : "");
    const struct visit_response response = visit_head(command, url);
    if (response.status == 0) {
        command_say(command, "the route is untested: curl got no response for %s from the edge",
                    url);
    } else if (!response.sets_cookie && leads_back(url, response.location)) {
        warn_of_loop(command, d, route, url);
    } else if (response.status == NOT_FOUND && has_path && !strips) {
        command_say(command,
                    "%s answers 404: if the program does not expect the prefix %s, repeat the "
                    "command with --strip-prefix",
                    url, route->path);
    }
}

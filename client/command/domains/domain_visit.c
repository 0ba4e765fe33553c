#include "client/command/domains/domain_visit.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/command/domains/domain_routes.h"
#include "client/source/files/tool.h"

enum { URL_SIZE = 1024, LINE_SIZE = 4096, NOT_FOUND = 404 };

struct response {
    long status; /* 0: there was none */
    char location[URL_SIZE];
    bool sets_cookie; /* so that the next request may get another response */
};

struct url {
    bool https;
    const char *host;
    size_t host_size;
    const char *port; /* ":8443" begins here, or else the path */
    const char *path;
};

static bool split_url(const char *text, struct url *out)
{
    out->https = strncasecmp(text, "https://", 8) == 0;
    if (!out->https && strncasecmp(text, "http://", 7) != 0) {
        return false;
    }
    out->host = text + (out->https ? 8 : 7);
    out->host_size = strcspn(out->host, ":/?#");
    out->port = out->host + out->host_size;
    out->path = out->port + strcspn(out->port, "/?#");
    return true;
}

/* A URL without a port counts as the same, because a router may forward the standard port. The
 * edges redirect HTTP back to HTTPS. */
static bool leads_back(const char *url, const char *location)
{
    struct url from;
    struct url to;

    if (!split_url(url, &from) || !split_url(location, &to) || (to.https && !from.https)) {
        return false;
    }
    const long port = to.port[0] == ':' ? strtol(to.port + 1, NULL, 10) : 0;
    const bool same_port = port == 0 || port == (to.https ? 443 : 80) ||
                           (from.port[0] == ':' && port == strtol(from.port + 1, NULL, 10));
    return same_port && from.host_size == to.host_size &&
           strncasecmp(from.host, to.host, to.host_size) == 0 &&
           strcmp(from.path, to.path[0] != '\0' ? to.path : "/") == 0;
}

static void read_response(FILE *output, struct response *out)
{
    static const char cookie[] = "set-cookie: ";
    static const char own_cookie[] = "flylight-replica=";
    static const char result[] = "result ";
    char line[LINE_SIZE];

    while (fgets(line, sizeof line, output) != NULL) {
        char *rest = NULL;
        line[strcspn(line, "\r\n")] = '\0';
        if (strncasecmp(line, cookie, strlen(cookie)) == 0 &&
            strncmp(line + strlen(cookie), own_cookie, strlen(own_cookie)) != 0) {
            out->sets_cookie = true;
        } else if (strncmp(line, result, strlen(result)) == 0) {
            out->status = strtol(line + strlen(result), &rest, 10);
            (void)snprintf(out->location, sizeof out->location, "%s", rest + strspn(rest, " "));
        }
    }
}

/* HEAD, because a page may be large or endless. The certificate may be private, and the request
 * reveals nothing. */
static struct response request(const struct command *command, const char *url)
{
    struct response response = {.status = 0};
    struct address_parts edge;
    struct fly_error error;
    char connect_to[ADDRESS_URL_SIZE + 8];

    if (address_split(choices_url(&command->session.choices), &edge, &error) != FLY_OK) {
        return response;
    }
    const char *host = edge.scheme == ADDRESS_IPC ? "127.0.0.1" : edge.host;
    (void)snprintf(connect_to, sizeof connect_to,
                   strchr(host, ':') != NULL ? "::[%s]:" : "::%s:", host);
    /* clang-format off */
    const char *const argv[] = {
        "curl", "--disable", "--silent", "--globoff", "--insecure", "--head",
        "--proto", "=http,https", "--noproxy", "*", "--connect-to", connect_to,
        "--connect-timeout", "3", "--max-time", "10", "--user-agent", ("Flylight/" FLY_VERSION),
        "--write-out", "\\nresult %{response_code} %{redirect_url}\\n", "--url", url, NULL};
    /* clang-format on */
    FILE *output = tool_ask_with_input(argv, "");
    if (output != NULL) {
        read_response(output, &response);
        (void)fclose(output);
    }
    return response;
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
    char url[URL_SIZE];

    if (route == NULL || d->dashboard || d->name[0] == '*' || d->url[0] == '\0' ||
        route->redirect[0] != '\0' || route->user[0] != '\0' || route->problem[0] != '\0') {
        return;
    }
    const bool has_path = strcmp(route->path, "/") != 0;
    const bool strips = route->stripped_prefix[0] != '\0';
    (void)snprintf(url, sizeof url, "%s%s%s", d->url, route->path + 1,
                   strcasecmp(route->stripped_prefix, route->path) == 0 ? "/" : "");
    const struct response response = request(command, url);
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

#include "client/command/domains/domain_routes.h"

#include <string.h>
#include <unistd.h>

#include "client/cli/arguments.h"
#include "client/cli/print.h"
#include "proto/wire/validate.h"

static void take_part(char out[static DOMAIN_WORD_SIZE], const char *text, size_t size)
{
    if (size >= DOMAIN_WORD_SIZE) {
        command_usage("an argument is too long");
    }
    memcpy(out, text, size);
    out[size] = '\0';
}

static void parse_words(const char *target, const char *address, struct domain_words *out)
{
    const char *service = target + strcspn(target, "/:");
    const char *port = service + strcspn(service, ":");
    /* The edge explains what is wrong with a URL. */
    const size_t name_size =
        strstr(address, "://") != NULL ? strlen(address) : strcspn(address, "/");

    take_part(out->app, target, (size_t)(service - target));
    take_part(out->service, service + (service[0] == '/'),
              (size_t)(port - service) - (service[0] == '/'));
    out->port = port[0] == ':' ? command_number(port + 1, 5) : 0;
    if ((target[0] != '\0' && out->app[0] == '\0') ||
        (service[0] == '/' && out->service[0] == '\0')) {
        command_usage("write the app as APP, APP/SERVICE or APP/SERVICE:PORT");
    }
    if (port[0] == ':' && (out->port == 0 || out->port > UINT16_MAX)) {
        command_usage("a port must be a number from 1 to 65535");
    }
    take_part(out->name, address, name_size);
    take_part(out->path, address + name_size, strlen(address + name_size));
    if (out->name[0] == '\0') {
        command_usage("the domain is empty");
    }
}

void domain_words_take(const struct command *command, bool adds, struct domain_words *out)
{
    parse_words(command->word_count > 1 ? command_plain(command->words[0]) : "",
                command_plain(command->words[command->word_count - 1]), out);
    if (!adds && (out->service[0] != '\0' || out->port != 0)) {
        command_usage("give the app without a service or port");
    }
}

void domain_password_read(char out[static DOMAIN_WORD_SIZE])
{
    out[0] = '\0';
    if (isatty(STDIN_FILENO) == 1) {
        const char *typed = getpass("The domain's password: ");
        (void)snprintf(out, DOMAIN_WORD_SIZE, "%s", typed != NULL ? typed : "");
        typed = getpass("The same password again: ");
        if (typed == NULL || strcmp(typed, out) != 0) {
            command_usage("the passwords differ");
        }
    } else if (fgets(out, DOMAIN_WORD_SIZE, stdin) != NULL) {
        out[strcspn(out, "\r\n")] = '\0';
    }
    if (out[0] == '\0') {
        command_usage("the password is empty: type it on a terminal, or pipe it into the command");
    }
    if (!validate_utf8((const uint8_t *)out, strlen(out))) {
        command_usage("the password is not valid UTF-8");
    }
}

const Fly__V1__DomainRoute *domain_find_route(const Fly__V1__Domain *d, const char *path)
{
    size_t size = strlen(path);

    size -= size > 0 && path[size - 1] == '/';
    for (size_t i = 0; i < d->n_routes; i++) {
        const char *other = strcmp(d->routes[i]->path, "/") == 0 ? "" : d->routes[i]->path;
        if (strlen(other) == size && strncmp(other, path, size) == 0) {
            return d->routes[i];
        }
    }
    return NULL;
}

void domain_route_target(const Fly__V1__Domain *d, const Fly__V1__DomainRoute *route,
                         char out[static DOMAIN_WORD_SIZE])
{
    char port[16] = "";

    if (route->port != 0) {
        (void)snprintf(port, sizeof port, ":%u", route->port);
    }
    if (d->dashboard || route->redirect[0] != '\0') {
        (void)snprintf(out, DOMAIN_WORD_SIZE, "%s",
                       d->dashboard ? "the dashboard" : route->redirect);
    } else {
        (void)snprintf(out, DOMAIN_WORD_SIZE, "%s%s%s%s", d->app,
                       route->service[0] != '\0' ? "/" : "", route->service, port);
    }
}

bool domain_has_routes(const Fly__V1__Domain *d)
{
    const Fly__V1__DomainRoute *first = d->n_routes > 0 ? d->routes[0] : NULL;

    return first != NULL && (d->dashboard || d->n_routes > 1 || strcmp(first->path, "/") != 0 ||
                             first->service[0] != '\0' || first->redirect[0] != '\0' ||
                             first->user[0] != '\0' || first->problem[0] != '\0');
}

static void put_options(const Fly__V1__Domain *d, const Fly__V1__DomainRoute *route)
{
    char line[DOMAIN_WORD_SIZE];

    if (route->stripped_prefix[0] != '\0') {
        (void)snprintf(line, sizeof line, "%s reaches the program without the prefix %s",
                       route->path, route->stripped_prefix);
        command_put_line("strip", line);
    }
    for (size_t i = 0; i < route->n_exempt_paths; i++) {
        (void)snprintf(line, sizeof line, "%s does not need the password of %s",
                       route->exempt_paths[i], route->path);
        command_put_line("exempt", line);
    }
    if (d->method == FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_PASSTHROUGH && route->http_port != 0) {
        (void)snprintf(line, sizeof line, "plain HTTP leads to %s/%s:%u", d->app, route->service,
                       route->http_port);
        command_put_line("http", line);
    }
}

void domain_put_routes(const Fly__V1__Domain *d)
{
    char target[DOMAIN_WORD_SIZE];
    char line[2 * DOMAIN_WORD_SIZE];

    for (size_t i = 0; i < d->n_routes; i++) {
        const Fly__V1__DomainRoute *route = d->routes[i];
        domain_route_target(d, route, target);
        (void)snprintf(line, sizeof line, "%s %s to %s%s%s%s%s", route->path,
                       route->redirect[0] != '\0' ? "redirects" : "leads",
                       route->problem[0] != '\0' ? "nothing" : target,
                       route->problem[0] != '\0' ? ", because " : "", route->problem,
                       route->user[0] != '\0' ? ", with a password for " : "", route->user);
        command_put_line("route", line);
        put_options(d, route);
    }
}

void domain_warn_of_routes(const struct command *command, const Fly__V1__Domain *d)
{
    for (size_t i = 0; i < d->n_routes; i++) {
        const Fly__V1__DomainRoute *route = d->routes[i];
        if (route->problem[0] != '\0') {
            command_say(command, "warning: %s%s leads nowhere, because %s", d->name, route->path,
                        route->problem);
        }
        if (route->user[0] != '\0' && d->method == FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_NONE) {
            command_say(command, "warning: without HTTPS, the password of %s%s travels unencrypted",
                        d->name, route->path);
        }
        for (size_t k = 0; k < route->n_open_addresses; k++) {
            command_say(command, "warning: the password of %s%s does not protect %s", d->name,
                        route->path, route->open_addresses[k]);
        }
    }
}

/* flyrpc domains - adds, lists, shows, renews and removes the domains of apps. */
#include <stdlib.h>
#include <string.h>

#include "client/apps/app_argument.h"
#include "client/apps/app_audience.h"
#include "client/apps/app_calls.h"
#include "client/cli/arguments.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/command/domains/domain_list.h"
#include "client/command/domains/domain_probe.h"
#include "client/command/domains/domain_routes.h"
#include "client/command/domains/domain_show.h"
#include "client/command/domains/domain_wait.h"
#include "client/lib/app_output/shape_domain.h"
#include "client/workload/variables.h"
#include "fly/v1/domains.rpc.h"
#include "proto/base/check.h"
#include "proto/base/small_file.h"
#include "proto/model/ports/proxy_options.h"

#define CHANGE(name) FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_##name

enum { PEM_SIZE = 64 << 10, VARIABLES_MAX = 32, EXEMPT_MAX = 64 };
enum {
    OPTION_HTTP = 0x300,
    OPTION_DNS,
    OPTION_DNS_ENV,
    OPTION_DNS_ENV_FILE,
    OPTION_CERT,
    OPTION_KEY,
    OPTION_NO_HTTPS,
    OPTION_DETACH,
    OPTION_REDIRECT,
    OPTION_PASSWORD,
    OPTION_USER,
    OPTION_NO_PASSWORD,
    OPTION_DASHBOARD,
    OPTION_PASSTHROUGH,
    OPTION_STRIP_PREFIX,
    OPTION_KEEP_PREFIX,
    OPTION_EXEMPT,
    OPTION_NO_EXEMPT,
};

struct options {
    Fly__V1__ChangeDomainRequest request;
    struct command_spec spec;
    bool detach;
    bool asks_password;
    struct domain_words words;
    char password[DOMAIN_WORD_SIZE];
    char *exempt_paths[EXEMPT_MAX]; /* the edge has a lower limit */
    struct variables variables;
    char certificate[PEM_SIZE];
    char key[PEM_SIZE];
};

#define DETACH_OPTION                                                                              \
    {                                                                                              \
        .name = "detach", .key = OPTION_DETACH, .doc = "do not wait for the certificate"           \
    }

#define DASHBOARD_OPTION                                                                           \
    {                                                                                              \
        .name = "dashboard", .key = OPTION_DASHBOARD,                                              \
        .doc = "the dashboard, in place of APP; for admins"                                        \
    }

static void take_method(struct options *o, Fly__V1__DomainMethod method)
{
    if (o->request.method != FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_DEFAULT) {
        command_usage("give only one of --http, --dns, --cert, --passthrough and --no-https");
    }
    o->request.method = method;
}

static char *read_pem(const char *path, char out[static PEM_SIZE])
{
    struct fly_error error;

    if (small_file_read_pem(path, SMALL_FILE_PUBLIC, out, PEM_SIZE, &error) != FLY_OK) {
        command_usage("%s", error.text);
    }
    return out;
}

static void take(int key, const char *value, void *user)
{
    struct options *o = user;

    switch (key) {
    case OPTION_HTTP:
        take_method(o, FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_HTTP);
        break;
    case OPTION_DNS:
        take_method(o, FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_DNS);
        o->request.dns_provider = (char *)(uintptr_t)value;
        break;
    case OPTION_DNS_ENV:
        variables_take(&o->variables, value);
        break;
    case OPTION_DNS_ENV_FILE:
        variables_take_file(&o->variables, value);
        break;
    case OPTION_CERT:
        take_method(o, FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_CUSTOM);
        o->request.certificate = read_pem(value, o->certificate);
        break;
    case OPTION_KEY:
        o->request.key = read_pem(value, o->key);
        break;
    case OPTION_NO_HTTPS:
        take_method(o, FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_NONE);
        break;
    case OPTION_PASSTHROUGH:
        take_method(o, FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_PASSTHROUGH);
        break;
    case OPTION_STRIP_PREFIX:
        o->request.strip_prefix = true;
        break;
    case OPTION_KEEP_PREFIX:
        o->request.keep_prefix = true;
        break;
    case OPTION_EXEMPT:
        if (o->request.n_exempt_paths == EXEMPT_MAX) {
            command_usage("--exempt is given too often");
        }
        o->request.exempt_paths = o->exempt_paths;
        o->exempt_paths[o->request.n_exempt_paths++] = (char *)(uintptr_t)command_plain(value);
        break;
    case OPTION_NO_EXEMPT:
        o->request.no_exempt_paths = true;
        break;
    case OPTION_REDIRECT:
        o->request.redirect = (char *)(uintptr_t)command_plain(value);
        if (value[0] == '\0') {
            command_usage("--redirect needs a URL");
        }
        break;
    case OPTION_PASSWORD:
        o->asks_password = true;
        break;
    case OPTION_USER:
        o->request.user = (char *)(uintptr_t)command_plain(value);
        break;
    case OPTION_NO_PASSWORD:
        o->request.no_password = true;
        break;
    case OPTION_DASHBOARD:
        o->request.dashboard = true;
        o->spec.words_min = 1; /* so the current directory supplies no app */
        break;
    default:
        o->detach = true;
        break;
    }
}

static void take_route(const struct command *command, struct options *o)
{
    Fly__V1__ChangeDomainRequest *q = &o->request;
    const bool adds = q->change == CHANGE(ADD);

    domain_words_take(command, adds, &o->words);
    q->app = o->words.app;
    q->name = o->words.name;
    q->service = o->words.service;
    q->port = o->words.port;
    q->path = q->change != CHANGE(RENEW) ? o->words.path : "";
    if (q->dashboard && q->app[0] != '\0') {
        command_usage("give either an app or --dashboard");
    }
    if (o->asks_password && q->no_password) {
        command_usage("give only one of --password and --no-password");
    }
    if (q->user[0] != '\0' && !o->asks_password) {
        command_usage("--user requires --password");
    }
    if (o->asks_password) {
        domain_password_read(o->password);
        q->password = o->password;
    }
    if (adds) {
        q->change = domain_request_adding(q);
    } else if (q->change == CHANGE(REMOVE) && q->path[0] != '\0') {
        q->change = CHANGE(REMOVE_ROUTE);
    }
}

/* Any change may open a way around the password of another of the app's routes. */
static void warn_of_routes(struct command *command, const Fly__V1__Domain *changed)
{
    Fly__V1__ListDomainsRequest request = FLY__V1__LIST_DOMAINS_REQUEST__INIT;
    struct domain_list list = {.count = 0};
    struct failure failure = {0};

    request.app = changed->app;
    request.owner = changed->owner;
    if (domain_list_ask(command, request, &list, &failure) == FLY_OK) {
        domain_list_warn(command, &list);
    } else {
        command_say(command, "warning: cannot check the app's other addresses: %s",
                    failure.message);
    }
    failure_fini(&failure);
    domain_list_fini(&list);
}

static void say_guard(struct command *command, const Fly__V1__Domain *changed)
{
    struct app_view view = {0};
    struct failure failure = {0};

    if (app_try_get(command, changed->owner, changed->app, &view, &failure) == FLY_OK) {
        app_say_guard(command, view.status);
    } else {
        command_say(command, "warning: cannot check the app's host ports: %s", failure.message);
    }
    failure_fini(&failure);
    app_view_fini(&view);
}

static int put_result(struct command *command, const struct options *o, const Fly__V1__Domain *d)
{
    const Fly__V1__DomainChange what = o->request.change;
    const bool removed = what == CHANGE(REMOVE) || what == CHANGE(REMOVE_ROUTE);

    if (d == NULL) {
        return command_fail_text(command, "the edge reported success but returned no domain");
    }
    command_did(command, "the domain %s of %s was changed", d->name,
                d->dashboard ? "the dashboard" : d->app);
    if (d->n_routes > 0 && !d->dashboard && what != CHANGE(RENEW)) {
        warn_of_routes(command, d);
    }
    if (o->asks_password && !d->dashboard) {
        say_guard(command, d);
    }
    if (o->request.port != 0 ||
        o->request.method == FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_PASSTHROUGH) {
        domain_probe_route(command, d, o->request.path);
    }
    if (!removed && !o->detach) {
        return domain_wait(command, d, what != CHANGE(RENEW) ? o->request.path : NULL);
    }
    if (what == CHANGE(REMOVE_ROUTE) || (removed && d->n_routes > 0)) {
        command_say(command,
                    "removed %s: a shorter path now serves it, if there is one, and only that "
                    "path's password applies",
                    o->request.path);
    }
    if (command->json) {
        command_put_json(shape_domain(d));
        return EXIT_DONE;
    }
    command_put_line("domain", d->name);
    if (!d->dashboard) {
        command_put_line("app", d->app);
    }
    command_put_line("state", d->state);
    if (what == CHANGE(REMOVE_ROUTE) || domain_has_routes(d)) {
        domain_put_routes(d);
    }
    return EXIT_DONE;
}

static int send_change(struct command *command, struct options *o)
{
    struct rpc_reply reply = {0};
    struct failure failure = {0};

    take_route(command, o);
    o->request.id = fly_rng_next(&command->session.rng) | 1;
    const int code =
        app_try_call(command, &rpc_domains_change, &o->request.base, &reply, &failure) == FLY_OK
            ? put_result(command, o, ((const Fly__V1__ChangeDomainReply *)reply.message)->domain)
            : app_fail(command, &failure);
    explicit_bzero(o->password, sizeof o->password);
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return code;
}

static int change(struct command_spec spec, int argc, char **argv, Fly__V1__DomainChange what)
{
    static struct options o = {.request = FLY__V1__CHANGE_DOMAIN_REQUEST__INIT};
    char *env[VARIABLES_MAX];
    struct command command;

    spec.take = take;
    spec.user = &o;
    spec.words_max = 2;
    o.spec = spec;
    command_begin(&command, &o.spec, argc, argv);
    if (o.variables.count > 0 && o.request.method != FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_DNS) {
        command_usage("--dns-env and --dns-env-file require --dns");
    }
    if (o.key[0] != '\0' && o.certificate[0] == '\0') {
        command_usage("--key requires --cert");
    }
    if (o.variables.count > VARIABLES_MAX) {
        command_usage("a DNS provider is limited to %d variables", VARIABLES_MAX);
    }
    for (size_t i = 0; i < o.variables.count; i++) {
        const Fly__V1__Variable *v = o.variables.list[i];
        FLY_CHECK(asprintf(&env[i], "%s=%s", v->name, v->value) >= 0);
        if (strcmp(v->name, "HETZNER_API_KEY") == 0) {
            command_say(&command, "warning: Hetzner has closed the API of HETZNER_API_KEY: use "
                                  "HETZNER_API_TOKEN, with lego 4.27 or a later 4.x on every peer");
        }
    }
    o.request.change = what;
    o.request.dns_env = env;
    o.request.n_dns_env = o.variables.count;
    const int code = send_change(&command, &o);
    for (size_t i = 0; i < o.variables.count; i++) {
        free(env[i]);
    }
    o.request.dns_env = NULL;
    return command_end(&command, code);
}

static int add_main(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {.name = "redirect",
         .key = OPTION_REDIRECT,
         .arg = "URL",
         .doc = "redirect there, keeping the rest of the path"},
        {.name = "password",
         .key = OPTION_PASSWORD,
         .doc = "require a password, from the terminal or stdin"},
        {.name = "user",
         .key = OPTION_USER,
         .arg = "NAME",
         .doc = "the user of that password [admin]"},
        {.name = "no-password", .key = OPTION_NO_PASSWORD, .doc = "require none"},
        {.name = "exempt",
         .key = OPTION_EXEMPT,
         .arg = "PATH",
         .doc = "a longer path that needs no password; repeatable"},
        {.name = "no-exempt", .key = OPTION_NO_EXEMPT, .doc = "exempt no path"},
        {.name = "strip-prefix",
         .key = OPTION_STRIP_PREFIX,
         .doc = "remove /PATH from the requests"},
        {.name = "keep-prefix", .key = OPTION_KEEP_PREFIX, .doc = "give the app the whole path"},
        DASHBOARD_OPTION,
        {.name = "http", .key = OPTION_HTTP, .doc = "use the HTTP-01 challenge [for a new domain]"},
        {.name = "dns",
         .key = OPTION_DNS,
         .arg = "PROVIDER",
         .doc = "use the DNS-01 challenge with a lego provider"},
        {.name = "dns-env",
         .key = OPTION_DNS_ENV,
         .arg = "NAME[=VALUE]",
         .doc = "a credential of that provider; without a value, from your environment"},
        {.name = "dns-env-file",
         .key = OPTION_DNS_ENV_FILE,
         .arg = "FILE",
         .doc = "its credentials, as NAME=VALUE lines"},
        {.name = "cert", .key = OPTION_CERT, .arg = "FILE", .doc = "use your own chain, in PEM"},
        {.name = "key", .key = OPTION_KEY, .arg = "FILE", .doc = "its private key [in --cert]"},
        {.name = "passthrough",
         .key = OPTION_PASSTHROUGH,
         .doc = "pass TLS on to an app with its own certificate"},
        {.name = "no-https", .key = OPTION_NO_HTTPS, .doc = "serve plain HTTP only"},
        DETACH_OPTION,
        {0},
    };
    const struct command_spec spec = {
        .name = "flyrpc domains add",
        .args_doc = "APP[/SERVICE][:PORT] DOMAIN[/PATH]",
        .app = &app_argument,
        .doc = "Serves an app at a domain, with a certificate that renews automatically.\v"
               "Point the domain at an edge first. An order accepts the terms of the certificate "
               "authority, by default Let's Encrypt. A wildcard needs --dns or --cert. "
               "Running the command again changes only what you name.",
        .options = options,
        .words_min = 2,
    };

    return change(spec, argc, argv, FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_ADD);
}

static int renew_main(int argc, char **argv)
{
    static const struct argp_option options[] = {DASHBOARD_OPTION, DETACH_OPTION, {0}};
    const struct command_spec spec = {
        .name = "flyrpc domains renew",
        .args_doc = "[APP] DOMAIN",
        .app = &app_argument_explicit,
        .doc = "Orders a new certificate now, instead of at the next renewal or retry.",
        .options = options,
        .words_min = 1,
    };

    return change(spec, argc, argv, FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_RENEW);
}

static int remove_main(int argc, char **argv)
{
    static const struct argp_option options[] = {DASHBOARD_OPTION, {0}};
    const struct command_spec spec = {
        .name = "flyrpc domains remove",
        .args_doc = "[APP] DOMAIN[/PATH]",
        .app = &app_argument_explicit,
        .doc = "Stops serving a domain, and deletes its certificate and key.\v"
               "With a path, even '/', removes only that route.",
        .options = options,
        .words_min = 1,
    };

    return change(spec, argc, argv, FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_REMOVE);
}

COMMAND_MAIN(command_domains)
{
    static const struct command_entry commands[] = {
        {"add", add_main, "Serve an app at a domain, with HTTPS", "shop shop.example.org"},
        {"list", domain_list_main, "List domains", "shop"},
        {"show", domain_show_main, "Show a domain and its certificate", "shop.example.org"},
        {"renew", renew_main, "Order a new certificate now", "shop.example.org"},
        {"remove", remove_main, "Remove a domain", "shop shop.example.org"},
    };

    return command_dispatch("flyrpc domains", "Manages the domains of apps and their certificates.",
                            commands, FLY_ARRAY_COUNT(commands), argc, argv);
}

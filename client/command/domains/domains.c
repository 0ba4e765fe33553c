/* flyrpc domains - adds, lists, shows, renews and removes the domains of apps. */
#include <stdlib.h>
#include <string.h>

#include "client/apps/app_calls.h"
#include "client/cli/arguments.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/command/domains/domain_list.h"
#include "client/command/domains/domain_wait.h"
#include "client/lib/output/shape_domain.h"
#include "client/workload/variables.h"
#include "fly/v1/domains.rpc.h"
#include "proto/base/check.h"
#include "proto/base/small_file.h"

enum { PEM_SIZE = 64 << 10, VARIABLES_MAX = 32 };
enum {
    OPTION_HTTP = 0x300,
    OPTION_DNS,
    OPTION_DNS_ENV,
    OPTION_DNS_ENV_FILE,
    OPTION_CERT,
    OPTION_KEY,
    OPTION_NO_HTTPS,
    OPTION_DETACH,
};

struct options {
    Fly__V1__ChangeDomainRequest request;
    bool detach;
    struct variables variables;
    char certificate[PEM_SIZE];
    char key[PEM_SIZE];
};

#define DETACH_OPTION                                                                              \
    {                                                                                              \
        .name = "detach", .key = OPTION_DETACH, .doc = "do not wait for the certificate"           \
    }

static void take_method(struct options *o, Fly__V1__DomainMethod method)
{
    if (o->request.method != FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_DEFAULT) {
        command_usage("give only one of --http, --dns, --cert and --no-https");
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
    default:
        o->detach = true;
        break;
    }
}

/* The arguments are [APP] DOMAIN. */
static void take_words(const struct command *command, char **app, char **name)
{
    *app = (char *)(uintptr_t)(command->word_count > 1 ? command_plain(command->words[0]) : "");
    *name = (char *)(uintptr_t)command_plain(command->words[command->word_count - 1]);
    if ((*name)[0] == '\0') {
        command_usage("the domain is empty");
    }
}

static int put_result(struct command *command, const struct options *o, const Fly__V1__Domain *d)
{
    const bool removed = o->request.change == FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_REMOVE;

    if (d == NULL) {
        return command_fail_text(command, "the edge reported success but returned no domain");
    }
    command_did(command, "the domain %s of %s was changed", d->name, d->app);
    if (!removed && !o->detach) {
        return domain_wait(command, d);
    }
    if (command->json) {
        command_put_json(shape_domain(d));
    } else {
        command_put_line("domain", d->name);
        command_put_line("app", d->app);
        command_put_line("state", d->state);
    }
    return EXIT_DONE;
}

static int send_change(struct command *command, struct options *o)
{
    struct rpc_reply reply = {0};
    struct failure failure = {0};

    take_words(command, &o->request.app, &o->request.name);
    o->request.id = fly_rng_next(&command->session.rng) | 1;
    const int code =
        app_try_call(command, &rpc_domains_change, &o->request.base, &reply, &failure) == FLY_OK
            ? put_result(command, o, ((const Fly__V1__ChangeDomainReply *)reply.message)->domain)
            : app_fail(command, &failure);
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
    command_begin(&command, &spec, argc, argv);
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
        {.name = "http", .key = OPTION_HTTP, .doc = "use the HTTP-01 challenge [for a new domain]"},
        {.name = "dns",
         .key = OPTION_DNS,
         .arg = "PROVIDER",
         .doc = "use the DNS-01 challenge with one of lego's providers"},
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
        {.name = "no-https", .key = OPTION_NO_HTTPS, .doc = "serve plain HTTP only"},
        DETACH_OPTION,
        {0},
    };
    const struct command_spec spec = {
        .name = "flyrpc domains add",
        .args_doc = "APP DOMAIN",
        .doc = "Serves an app at a domain, with a certificate that renews automatically.\v"
               "Point the domain at an edge first. Ordering a certificate accepts the terms of "
               "the certificate authority, by default Let's Encrypt. A wildcard such as "
               "'*.example.org' needs --dns or --cert. Run the command again to change the method "
               "or to replace your own certificate.",
        .options = options,
        .words_min = 2,
    };

    return change(spec, argc, argv, FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_ADD);
}

static int renew_main(int argc, char **argv)
{
    static const struct argp_option options[] = {DETACH_OPTION, {0}};
    const struct command_spec spec = {
        .name = "flyrpc domains renew",
        .args_doc = "[APP] DOMAIN",
        .doc = "Orders a new certificate now, instead of at the next renewal or retry.",
        .options = options,
        .words_min = 1,
    };

    return change(spec, argc, argv, FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_RENEW);
}

static int remove_main(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc domains remove",
        .args_doc = "[APP] DOMAIN",
        .doc = "Stops serving a domain, and deletes its certificate and key.",
        .words_min = 1,
    };

    return change(spec, argc, argv, FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_REMOVE);
}

static int read_and_put(const struct command_spec *spec, int argc, char **argv, bool shows_one)
{
    struct command command;
    struct domain_list list = {.count = 0};
    struct failure failure = {0};
    char *app = "";
    char *name = "";
    int code = EXIT_DONE;

    command_begin(&command, spec, argc, argv);
    if (shows_one) {
        take_words(&command, &app, &name);
    } else if (command.word_count > 0) {
        app = (char *)(uintptr_t)command_plain(command.words[0]);
    }
    if (domain_list_read(&command, app, name, &list, &failure) != FLY_OK) {
        command_explain_old(&command, &failure);
        code = command_fail(&command, &failure);
    } else if (!shows_one) {
        domain_list_put(&command, &list);
    } else if (domain_list_page(&list, 0)->n_domains > 0) {
        domain_put_details(&command, domain_list_page(&list, 0));
    } else {
        code = command_fail_text(&command, "the edge reported success but returned no domain");
    }
    failure_fini(&failure);
    domain_list_fini(&list);
    return command_end(&command, code);
}

static int list_main(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc domains list",
        .args_doc = "[APP]",
        .doc = "Lists the domains of one app, or of all apps that you may change.",
        .words_max = 1,
    };

    return read_and_put(&spec, argc, argv, false);
}

static int show_main(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc domains show",
        .args_doc = "[APP] DOMAIN",
        .doc = "Shows a domain's certificate, its last error, and the edges that serve it.",
        .words_min = 1,
        .words_max = 2,
    };

    return read_and_put(&spec, argc, argv, true);
}

COMMAND_MAIN(command_domains)
{
    static const struct command_entry commands[] = {
        {"add", add_main, "Serve an app at a domain, with HTTPS", "shop shop.example.org"},
        {"list", list_main, "List domains", "shop"},
        {"ls", list_main, NULL, NULL},
        {"show", show_main, "Show a domain and its certificate", "shop.example.org"},
        {"renew", renew_main, "Order a new certificate now", "shop.example.org"},
        {"remove", remove_main, "Remove a domain", "shop shop.example.org"},
        {"rm", remove_main, NULL, NULL},
    };

    return command_dispatch("flyrpc domains", "Manages the domains of apps and their certificates.",
                            commands, FLY_ARRAY_COUNT(commands), argc, argv);
}

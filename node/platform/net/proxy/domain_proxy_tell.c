/*
 * domain_proxy_tell - changes the certificates and the map of a running HAProxy through its runtime
 * socket. A certificate is loaded before the map redirects to it, and removed afterwards.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/net/proxy/certificate.h"
#include "node/platform/net/proxy/domain_proxy_parts.h"
#include "node/platform/net/proxy/sticky.h"
#include "proto/base/check.h"
#include "proto/base/log.h"

/* A command and its payload must fit in one of HAProxy's buffers. */
enum { COMMAND_SIZE = DOMAIN_PEM_SIZE + 1024 };

enum outcome { DONE, REFUSED, SILENT };

struct exchange {
    int dir;
    char command[COMMAND_SIZE];
    char answer[HAPROXY_ANSWER_SIZE];
};

/* `expected` is part of the answer; NULL: HAProxy answers only with an empty line. */
static enum outcome send_command(struct exchange *x, const char *expected)
{
    if (!haproxy_ask(x->dir, x->command, x->answer) || x->answer[0] == '\0') {
        return SILENT;
    }
    const bool done = expected != NULL ? strstr(x->answer, expected) != NULL
                                       : x->answer[strspn(x->answer, "\n")] == '\0';
    return done ? DONE : REFUSED;
}

#define SEND(x, expected, ...)                                                                     \
    ((void)snprintf((x)->command, sizeof(x)->command, __VA_ARGS__), send_command(x, expected))

static enum outcome send_certificate(struct exchange *x, const struct domain_route *route,
                                     const char *pem, bool is_new)
{
    const char *name = route->name;
    char path[DOMAIN_PATH_SIZE];
    enum outcome outcome = DONE;

    domain_proxy_path(name, path);
    (void)unlinkat(x->dir, path, 0); /* HAProxy reads the file only when it starts */
    if (is_new) {                    /* it exists if HAProxy refused an earlier certificate */
        outcome = SEND(x, "", "new ssl cert %s\n", path);
    }
    outcome =
        outcome == DONE ? SEND(x, "Transaction", "set ssl cert %s <<\n%s\n", path, pem) : outcome;
    outcome = outcome == DONE ? SEND(x, "Success!", "commit ssl cert %s\n", path) : outcome;
    if (outcome == DONE && is_new) {
        outcome = SEND(x, "Success!", "add ssl crt-list " DOMAIN_LIST " <<\n%s%s %s\n\n", path,
                       domain_proxy_tls_options(route), name);
    }
    if (outcome == REFUSED) {
        fly_log_warn("domains.certificate_refused", F_STR("domain", name),
                     F_STR("error", x->answer));
        (void)SEND(x, "", "abort ssl cert %s\n", path);
    }
    return outcome;
}

static void load(struct domain_proxy *d, struct exchange *x, const struct domain_route *route,
                 struct loaded_certificate *loaded)
{
    struct certificate c;
    struct fly_error error;
    enum outcome outcome = REFUSED;

    if (certificate_read(route->pem, route->pem, route->name, &c, &error) == FLY_OK) {
        outcome = send_certificate(x, route, c.pem, loaded->id == 0);
    } else {
        fly_log_warn("domains.certificate_refused", F_STR("domain", route->name),
                     F_STR("error", error.text));
    }
    explicit_bzero(&c, sizeof c);
    loaded->id = outcome == DONE ? route->certificate : loaded->id;
    loaded->refused = outcome == REFUSED ? route->certificate : 0;
    d->diverged = d->diverged || outcome == SILENT;
}

static void unload(struct domain_proxy *d, struct exchange *x, const char *name)
{
    char path[DOMAIN_PATH_SIZE];

    domain_proxy_path(name, path);
    (void)unlinkat(x->dir, path, 0);
    d->diverged = d->diverged ||
                  SEND(x, "deleted", "del ssl crt-list " DOMAIN_LIST " %s\n", path) != DONE ||
                  SEND(x, "deleted", "del ssl cert %s\n", path) != DONE;
}

/* Returns the new list of loaded certificates, which lacks those that are no longer wanted. */
static struct loaded_certificate *load_all(struct domain_proxy *d, struct exchange *x,
                                           size_t *count)
{
    struct loaded_certificate *all = calloc(d->routes->count + 1, sizeof *all);

    FLY_CHECK(all != NULL);
    for (size_t i = 0; i < d->routes->count && d->https.port != 0; i++) {
        const struct domain_route *route = &d->routes->routes[i];
        const struct loaded_certificate *before = domain_proxy_loaded(d, route->name);
        if (route->certificate == 0 || !domain_proxy_is_first(d->routes, i)) {
            continue;
        }
        struct loaded_certificate *loaded = &all[(*count)++];
        if (before != NULL) {
            *loaded = *before;
        }
        memcpy(loaded->name, route->name, sizeof loaded->name);
        if (loaded->id != 0 && loaded->dashboard != route->dashboard) {
            d->diverged = true; /* only a reload changes the options of an entry */
        }
        loaded->dashboard = route->dashboard;
        if (!d->diverged && loaded->id != route->certificate &&
            loaded->refused != route->certificate) {
            load(d, x, route, loaded);
        }
    }
    return all;
}

/* Takes `wanted` over. `*present` is the text that HAProxy has. */
static void update_map(struct domain_proxy *d, int dir, const char *name, char **present,
                       char *wanted)
{
    if (strcmp(wanted, *present) != 0 && !haproxy_replace_map(dir, name, wanted)) {
        d->diverged = true;
    }
    free(*present);
    *present = wanted;
}

void domain_proxy_tell(struct domain_proxy *d, int dir, const struct plan *plan)
{
    struct exchange x = {.dir = dir};
    struct loaded_certificate *before = d->loaded;
    const size_t before_count = d->loaded_count;
    size_t count = 0;

    if (!d->config->names.on) {
        return;
    }
    const bool reloads = domain_proxy_needs_reload(d);
    if (d->has_map) {
        d->loaded = load_all(d, &x, &count);
        d->loaded_count = count;
        update_map(d, dir, DOMAIN_MAP, &d->map, domain_proxy_map(d, plan));
        for (size_t i = 0; i < before_count; i++) {
            if (before[i].id != 0 && domain_proxy_loaded(d, before[i].name) == NULL) {
                unload(d, &x, before[i].name);
            }
        }
        free(before);
        explicit_bzero(&x, sizeof x);
    }
    if (d->sticky_map != NULL) {
        update_map(d, dir, STICKY_MAP, &d->sticky_map, sticky_map(plan));
    } else if (sticky_is_wanted(plan)) {
        d->diverged = true; /* only a reload adds the rules */
    }
    if (reloads || d->diverged) {
        domain_proxy_wake(d);
    } else {
        domain_proxy_publish(d);
    }
}

/*
 * domain_proxy_file - the map, the certificates and the HTTPS port with which HAProxy starts.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/net/proxy/certificate.h"
#include "node/platform/net/proxy/domain_proxy_parts.h"
#include "node/platform/net/proxy/sticky.h"
#include "proto/base/check.h"
#include "proto/base/log.h"

enum { PATH_HASH_SIZE = 16 };

static FILE *create(int dir, const char *name)
{
    const int fd = openat(dir, name, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    FILE *file = fd >= 0 ? fdopen(fd, "w") : NULL;

    if (file == NULL && fd >= 0) {
        (void)close(fd);
    }
    return file;
}

static bool finish(FILE *file)
{
    const bool written = ferror(file) == 0;

    return fclose(file) == 0 && written;
}

static bool write_file(int dir, const char *name, const char *text)
{
    FILE *file = create(dir, name);

    if (file == NULL) {
        return false;
    }
    (void)fputs(text, file);
    return finish(file);
}

/* --- certificates --- */

void domain_proxy_path(const char *name, char out[static DOMAIN_PATH_SIZE])
{
    uint8_t hash[PATH_HASH_SIZE];
    char hex[2 * PATH_HASH_SIZE + 1];

    (void)crypto_generichash(hash, sizeof hash, (const uint8_t *)name, strlen(name), NULL, 0);
    (void)snprintf(out, DOMAIN_PATH_SIZE, DOMAIN_DIRECTORY "/%s.pem",
                   sodium_bin2hex(hex, sizeof hex, hash, sizeof hash));
}

/* Over HTTP/2, git with curl 7.88 sometimes waits forever at the end of a push of over 1 MiB. */
const char *domain_proxy_tls_options(const struct domain_route *route)
{
    return route->dashboard ? " [alpn http/1.1]" : "";
}

static bool empty_directory(int dir)
{
    if (mkdirat(dir, DOMAIN_DIRECTORY, 0700) != 0 && errno != EEXIST) {
        return false;
    }
    const int fd = openat(dir, DOMAIN_DIRECTORY, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    DIR *files = fd >= 0 ? fdopendir(fd) : NULL;
    if (files == NULL) {
        if (fd >= 0) {
            (void)close(fd);
        }
        return false;
    }
    for (const struct dirent *e = readdir(files); e != NULL; e = readdir(files)) {
        if (e->d_name[0] != '.') {
            (void)unlinkat(fd, e->d_name, 0);
        }
    }
    (void)closedir(files);
    return true;
}

/* A certificate that HAProxy refuses would keep it from starting at all. The name after the file
 * makes HAProxy ignore any other names in the certificate. */
static bool write_certificate(const struct domain_proxy *d, int dir, FILE *list,
                              const struct domain_route *route, struct loaded_certificate *out)
{
    const struct loaded_certificate *before = domain_proxy_loaded(d, route->name);
    struct certificate c;
    struct fly_error error;
    char path[DOMAIN_PATH_SIZE];
    bool written = true;

    memcpy(out->name, route->name, sizeof out->name);
    if (before != NULL && before->refused == route->certificate) {
        out->refused = route->certificate;
    } else if (certificate_read(route->pem, route->pem, route->name, &c, &error) != FLY_OK) {
        fly_log_warn("domains.certificate_refused", F_STR("domain", route->name),
                     F_STR("error", error.text));
        out->refused = route->certificate;
    } else {
        domain_proxy_path(route->name, path);
        written = write_file(dir, path, c.pem);
        (void)fprintf(list, "%s%s %s\n", path, domain_proxy_tls_options(route), route->name);
        out->dashboard = route->dashboard;
        out->id = route->certificate;
    }
    explicit_bzero(&c, sizeof c);
    return written;
}

static bool write_certificates(struct domain_proxy *d, int dir)
{
    FILE *list = empty_directory(dir) ? create(dir, DOMAIN_LIST) : NULL;
    size_t count = 0;
    bool written = true;

    if (list == NULL) {
        return false;
    }
    struct loaded_certificate *loaded = calloc(d->routes->count + 1, sizeof *loaded);
    FLY_CHECK(loaded != NULL);
    (void)fputs("names.pem\n", list); /* the first one is for all other names */
    for (size_t i = 0; i < d->routes->count && d->https.port != 0 && written; i++) {
        if (d->routes->routes[i].certificate != 0 && domain_proxy_is_first(d->routes, i)) {
            written = write_certificate(d, dir, list, &d->routes->routes[i], &loaded[count++]);
        }
    }
    free(d->loaded);
    d->loaded = loaded;
    d->loaded_count = count;
    return finish(list) && written;
}

/* --- listeners --- */

static bool wants_default_https(const struct domain_proxy *d)
{
    bool wanted = false;

    for (size_t i = 0; i < d->routes->count; i++) {
        wanted = wanted || d->routes->routes[i].wants_https;
    }
    return wanted && d->config->settings->names_tls[0] == '\0';
}

static bool wants_passthrough(const struct domain_proxy *d)
{
    bool wanted = false;

    for (size_t i = 0; i < d->routes->count; i++) {
        wanted = wanted || d->routes->routes[i].tls_target[0] != '\0';
    }
    return wanted && d->https.port != 0;
}

/* On the address that also has port 80. */
static struct config_address default_https(const struct haproxy_config *config, uint16_t port)
{
    struct config_address at = config->names.address;

    if (!config->names.told && config->lan_host[0] != '\0') {
        FLY_CHECK(config_host_parse(strchr(config->lan_host, ':') != NULL ? "::" : "0.0.0.0", &at));
    }
    at.port = port;
    return at;
}

static int try_port(int dir, const struct config_address *at)
{
    const int error = haproxy_try_bind(at);

    return error == EADDRINUSE && haproxy_find(dir) != 0 && haproxy_was_bound(dir, at) ? 0 : error;
}

static void choose_https(struct domain_proxy *d, int dir)
{
    const int previous_error = d->https_error;

    d->https_wanted = wants_default_https(d);
    d->https_error = 0;
    d->https = d->config->names.tls ? d->config->names.tls_address : (struct config_address){0};
    if (!d->https_wanted) {
        return;
    }
    d->https = default_https(d->config, DOMAIN_HTTPS_PORT);
    d->https_error = try_port(dir, &d->https);
    if (d->https_error == 0) {
        return;
    }
    d->https.port = CONFIG_NAMES_TLS_PORT;
    d->https.port = try_port(dir, &d->https) == 0 ? d->https.port : 0;
    if (previous_error != d->https_error) {
        fly_log_warn("domains.port_443_refused", F_STR("error", strerror(d->https_error)),
                     F_STR("effect", d->https.port != 0 ? "HTTPS is served on port 7443"
                                                        : "domains are served without HTTPS"));
    }
}

bool domain_proxy_needs_reload(struct domain_proxy *d)
{
    domain_proxy_take(d);
    if (d->diverged || d->has_map != (d->routes->count > 0) ||
        d->https_wanted != wants_default_https(d) || d->passes_tls != wants_passthrough(d)) {
        return true;
    }
    if (d->https_error != EADDRINUSE) {
        return false;
    }
    const struct config_address standard = default_https(d->config, DOMAIN_HTTPS_PORT);
    return haproxy_try_bind(&standard) == 0;
}

static bool write_trusted(const char *setting, int dir)
{
    const char *list = setting[0] != '\0' ? setting : NULL;
    FILE *file = create(dir, "trusted");
    char network[CONFIG_ADDRESS_TEXT_SIZE];
    bool fits = false;

    if (file == NULL) {
        return false;
    }
    while (config_next_part(&list, network, sizeof network, &fits)) {
        (void)fprintf(file, "%s\n", network);
    }
    return finish(file);
}

static bool write_sticky_map(struct domain_proxy *d, int dir, const struct plan *plan)
{
    free(d->sticky_map);
    d->sticky_map = sticky_is_wanted(plan) ? sticky_map(plan) : NULL;
    return d->sticky_map == NULL || write_file(dir, STICKY_MAP, d->sticky_map);
}

enum fly_status domain_proxy_write(struct domain_proxy *d, int dir, const struct plan *plan,
                                   const struct haproxy_listeners *listeners,
                                   struct fly_error *error)
{
    domain_proxy_take(d);
    choose_https(d, dir);
    d->http_port = listeners->lan_port != 0 ? listeners->lan_port : d->config->names.address.port;
    d->http_error = listeners->http_error;
    d->has_map = d->routes->count > 0;
    d->passes_tls = wants_passthrough(d);
    d->diverged = false;
    const bool written = write_certificates(d, dir);
    free(d->map);
    d->map = domain_proxy_map(d, plan);
    if (!written || !write_file(dir, DOMAIN_MAP, d->map) || !write_sticky_map(d, dir, plan) ||
        !write_trusted(d->config->settings->trusted_proxies, dir)) {
        return fly_error_set(error, FLY_INTERNAL, "%s/names: %s", d->config->dir, strerror(errno));
    }
    return FLY_OK;
}

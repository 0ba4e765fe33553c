#include "proto/model/container/container.h"

#include <string.h>

#include "proto/base/check.h"
#include "proto/base/reservation.h"
#include "proto/model/container/capability.h"

#define DIGITS "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define INVALID(...) fly_error_set(error, FLY_INVALID_ARGUMENT, __VA_ARGS__)

enum { HOSTNAME_MAX = 64, DNS_NAME_MAX = 253, TEXT_MAX = 255, ID_MAX = 65535 };

static bool is_made_of(const char *text, size_t size, const char *characters)
{
    return size > 0 && strspn(text, characters) >= size;
}

static bool is_printable(const char *text, size_t max)
{
    for (const char *at = text; *at != '\0'; at++) {
        if ((unsigned char)*at < ' ' || *at == 0x7f) {
            return false;
        }
    }
    return strlen(text) <= max;
}

/* Whether the first `size` bytes of `text` are one of the words, which are separated by spaces. */
static bool is_one_of(const char *text, size_t size, const char *words)
{
    for (size_t n = 0; *words != '\0'; words += n + (words[n] == ' ')) {
        n = strcspn(words, " ");
        if (n == size && strncmp(text, words, n) == 0) {
            return true;
        }
    }
    return false;
}

static bool starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

bool container_path_ok(const char *path)
{
    if (path[0] != '/' || !is_printable(path, CONTAINER_PATH_MAX)) {
        return false;
    }
    for (const char *at = path; path[1] != '\0' && *at == '/';) {
        const size_t size = strcspn(++at, "/");
        if (size == 0 || is_one_of(at, size, ". ..")) {
            return false;
        }
        at += size;
    }
    return true;
}

/* A mount must not hide what the runtime and flyinit need. */
static enum fly_status check_target(const char *key, const char *path, struct fly_error *error)
{
    if (!container_path_ok(path)) {
        return INVALID("%s: '%.100s' must be an absolute path without . or ..", key, path);
    }
    if (is_one_of(path, strlen(path), "/ /proc /dev /dev/pts") || starts_with(path, "/proc/") ||
        starts_with(path, "/dev/.fly")) {
        return INVALID("%s: nothing can be mounted at %.100s, which the container runtime needs",
                       key, path);
    }
    return FLY_OK;
}

static bool tmpfs_option_ok(const char *option, size_t size)
{
    const size_t name = strcspn(option, "=,");
    const char *value = option + name + 1;

    if (name == size) {
        return is_one_of(option, size,
                         "rw ro exec noexec suid nosuid dev nodev sync async dirsync atime noatime "
                         "diratime nodiratime relatime norelatime strictatime nostrictatime");
    }
    const size_t rest = size - name - 1;
    if (is_one_of(option, name, "size nr_inodes nr_blocks")) {
        return is_made_of(value, rest, DIGITS) ||
               (rest > 1 && is_made_of(value, rest - 1, DIGITS) &&
                strchr("kKmMgGtT%", value[rest - 1]) != NULL);
    }
    if (is_one_of(option, name, "mode")) {
        return rest <= 5 && is_made_of(value, rest, "01234567");
    }
    return is_one_of(option, name, "uid gid") && rest <= 5 && is_made_of(value, rest, DIGITS);
}

static enum fly_status check_tmpfs(const Fly__V1__Tmpfs *t, struct fly_error *error)
{
    const char *at = t->options;

    if (strlen(at) > TEXT_MAX) {
        return INVALID("tmpfs: the options are limited to %d bytes", TEXT_MAX);
    }
    for (size_t size = 0; *at != '\0'; at += size + (at[size] == ',')) {
        size = strcspn(at, ",");
        if (!tmpfs_option_ok(at, size)) {
            return INVALID("tmpfs: invalid option '%.*s': expected options such as "
                           "size=64m,mode=1777,uid=1000,exec",
                           (int)size, at);
        }
    }
    return check_target("tmpfs", t->path, error);
}

static enum fly_status check_ulimit(const Fly__V1__Ulimit *u, struct fly_error *error)
{
    if (!is_one_of(u->name, strlen(u->name),
                   "as core cpu data fsize locks memlock msgqueue nice nofile nproc rss rtprio "
                   "rttime sigpending stack")) {
        return INVALID("ulimits: unknown limit '%.64s'", u->name);
    }
    if (u->soft < -1 || u->hard < -1 || (uint64_t)u->soft > (uint64_t)u->hard) {
        return INVALID("ulimits: %s must be a number or -1, and the soft limit must not exceed the "
                       "hard limit",
                       u->name);
    }
    return FLY_OK;
}

static enum fly_status check_sysctl(const char *text, bool host_network, struct fly_error *error)
{
    const size_t size = strcspn(text, "=");
    const bool network = starts_with(text, "net.");

    if (!is_printable(text, TEXT_MAX) || text[size] != '=' || text[size + 1] == '\0' ||
        !is_made_of(text, size, LETTERS DIGITS "._-") || strstr(text, "..") != NULL) {
        return INVALID("sysctls: '%.100s' must have the form name=value", text);
    }
    if (network && host_network) {
        return INVALID("sysctls: %.*s would change the host, because the container uses the "
                       "host's network",
                       (int)size, text);
    }
    if (!network && !starts_with(text, "fs.mqueue.") &&
        !is_one_of(text, size,
                   "kernel.msgmax kernel.msgmnb kernel.msgmni kernel.sem kernel.shmall "
                   "kernel.shmmax kernel.shmmni kernel.shm_rmid_forced")) {
        return INVALID("sysctls: %.*s applies to the whole host: set it there, in /etc/sysctl.d",
                       (int)size, text);
    }
    return FLY_OK;
}

static enum fly_status check_extra_host(const char *text, struct fly_error *error)
{
    const size_t size = strcspn(text, "=");
    const char *address = text + size + (text[size] == '=');

    if (size > DNS_NAME_MAX || !is_made_of(text, size, LETTERS DIGITS "._-") ||
        (strcmp(address, CONTAINER_HOST_GATEWAY) != 0 &&
         (strlen(address) > 45 || strpbrk(address, ".:") == NULL ||
          !is_made_of(address, strlen(address), DIGITS "abcdefABCDEF.:")))) {
        return INVALID("extra_hosts: '%.100s' must have the form name=address", text);
    }
    return FLY_OK;
}

/* These two accept what inet_pton() does, which a pure file cannot call. */
static bool is_ipv4(const char *text)
{
    for (int part = 0; part < 4; part++) {
        const size_t size = strspn(text, DIGITS);
        if (size == 0 || size > 3 || (size > 1 && text[0] == '0') ||
            (size == 3 && strncmp(text, "255", size) > 0) ||
            text[size] != (part < 3 ? '.' : '\0')) {
            return false;
        }
        text += size + 1;
    }
    return true;
}

static bool is_ipv6(const char *text)
{
    bool gap = starts_with(text, "::");
    int groups = 0;

    for (text += gap ? 2 : 0; *text != '\0'; groups++) {
        if (is_ipv4(text)) {
            groups += 2;
            break;
        }
        const size_t size = strspn(text, DIGITS "abcdefABCDEF");
        if (size == 0 || size > 4) {
            return false;
        }
        text += size;
        if (!gap && starts_with(text, "::")) {
            gap = true;
            text += 2;
        } else if (text[0] == ':' && text[1] != '\0') {
            text++;
        } else if (text[0] != '\0') {
            return false;
        }
    }
    return gap ? groups < 8 : groups == 8;
}

static bool is_domain(const char *text)
{
    return strcmp(text, ".") == 0 ||
           (strlen(text) <= DNS_NAME_MAX && is_made_of(text, strlen(text), LETTERS DIGITS "._-") &&
            text[0] != '.' && strstr(text, "..") == NULL);
}

static enum fly_status check_dns(const Fly__V1__Container *c, struct fly_error *error)
{
    if (c->n_dns > CONTAINER_DNS_MAX) {
        return INVALID("dns: the list is limited to %d servers", CONTAINER_DNS_MAX);
    }
    for (size_t i = 0; i < c->n_dns; i++) {
        if (!is_ipv4(c->dns[i]) && !is_ipv6(c->dns[i])) {
            return INVALID("dns: '%.100s' must be an IP address, without a port", c->dns[i]);
        }
    }
    for (size_t i = 0; i < c->n_dns_search; i++) {
        if (!is_domain(c->dns_search[i])) {
            return INVALID("dns_search: '%.100s' must be a domain name, or . for none",
                           c->dns_search[i]);
        }
    }
    for (size_t i = 0; i < c->n_dns_options; i++) {
        const char *option = c->dns_options[i];
        if (strlen(option) > TEXT_MAX ||
            !is_made_of(option, strlen(option), LETTERS DIGITS ":_-")) {
            return INVALID("dns_opt: '%.100s' must be one option of resolv.conf, such as ndots:2",
                           option);
        }
    }
    return FLY_OK;
}

static enum fly_status check_host_path(const char *key, const Fly__V1__HostPath *p,
                                       struct fly_error *error)
{
    if (!container_path_ok(p->source)) {
        return INVALID("%s: '%.100s' must be an absolute path without . or ..", key, p->source);
    }
    if (strstr(p->source, ":ro") != NULL || strstr(p->source, ":host-ids") != NULL) {
        return INVALID("%s: the host path '%.100s' must not contain a mount option", key,
                       p->source);
    }
    if (strcmp(strrchr(p->source, '/'), "/docker.sock") == 0) {
        return INVALID("%s: %.80s cannot be mounted: Flylight hosts run no Docker daemon, and "
                       "its socket would give the container root access to the host",
                       key, p->source);
    }
    /* crun mounts the standard devices last. The two random devices are the same since Linux 5.6.
     */
    if (is_one_of(p->path, strlen(p->path),
                  "/dev/null /dev/zero /dev/full /dev/tty /dev/random /dev/urandom") &&
        strcmp(p->source, p->path) != 0 &&
        !(strstr(p->path, "random") != NULL &&
          is_one_of(p->source, strlen(p->source), "/dev/random /dev/urandom"))) {
        return INVALID("%s: the standard device %s cannot be replaced", key, p->path);
    }
    return check_target(key, p->path, error);
}

static enum fly_status check_group(const char *group, struct fly_error *error)
{
    const size_t size = strlen(group);

    if (size > HOSTNAME_MAX || !is_made_of(group, size, LETTERS DIGITS "._-$") ||
        (is_made_of(group, size, DIGITS) &&
         (size > 5 || (size == 5 && strcmp(group, "65535") > 0)))) {
        return INVALID("group_add: '%.64s' must be a group name, or a number up to %d", group,
                       ID_MAX);
    }
    return FLY_OK;
}

static enum fly_status check_capabilities(const char *key, char *const *names, size_t count,
                                          struct fly_error *error)
{
    for (size_t i = 0; i < count; i++) {
        if (capability_parse(names[i]) == 0) {
            return INVALID("%s: unknown capability '%.64s'", key, names[i]);
        }
    }
    return FLY_OK;
}

static enum fly_status check_sizes(const Fly__V1__Container *c, struct fly_error *error)
{
    const struct {
        const char *key;
        size_t count;
    } lists[] = {{"group_add", c->n_groups},   {"tmpfs", c->n_tmpfs},
                 {"ulimits", c->n_ulimits},    {"cap_drop", c->n_cap_drop},
                 {"sysctls", c->n_sysctls},    {"extra_hosts", c->n_extra_hosts},
                 {"cap_add", c->n_cap_add},    {"volumes", c->n_host_paths},
                 {"devices", c->n_devices},    {"dns_search", c->n_dns_search},
                 {"dns_opt", c->n_dns_options}};
    const size_t hostname = strlen(c->hostname);

    for (size_t i = 0; i < FLY_ARRAY_COUNT(lists); i++) {
        if (lists[i].count > CONTAINER_LIST_MAX) {
            return INVALID("%s: the list is limited to %d entries", lists[i].key,
                           CONTAINER_LIST_MAX);
        }
    }
    if (hostname > HOSTNAME_MAX ||
        (hostname > 0 && !is_made_of(c->hostname, hostname, LETTERS DIGITS "._-"))) {
        return INVALID("hostname: '%.80s' must have at most %d letters, digits, dots and hyphens",
                       c->hostname, HOSTNAME_MAX);
    }
    if (c->limit_millicores != 0 && c->limit_millicores < MILLICORES_MIN) {
        return INVALID("cpus: the minimum is 0.01");
    }
    if (c->pids_limit > CONTAINER_PIDS_MAX) {
        return INVALID("pids_limit: the maximum is %d", CONTAINER_PIDS_MAX);
    }
    return c->shm_bytes <= INT64_MAX ? FLY_OK : INVALID("shm_size: the size is too large");
}

static bool is_newer(const Fly__V1__Container *c)
{
    unsigned unknown = c->base.n_unknown_fields;

    for (size_t i = 0; i < c->n_tmpfs; i++) {
        unknown |= c->tmpfs[i]->base.n_unknown_fields;
    }
    for (size_t i = 0; i < c->n_ulimits; i++) {
        unknown |= c->ulimits[i]->base.n_unknown_fields;
    }
    for (size_t i = 0; i < c->n_host_paths; i++) {
        unknown |= c->host_paths[i]->base.n_unknown_fields;
    }
    for (size_t i = 0; i < c->n_devices; i++) {
        unknown |= c->devices[i]->base.n_unknown_fields;
    }
    return unknown != 0;
}

enum fly_status container_check(const Fly__V1__Container *c, struct fly_error *error)
{
    if (is_newer(c)) {
        return fly_error_set(error, FLY_UNIMPLEMENTED,
                             "the container has a setting that this version does not support: "
                             "upgrade this node");
    }
    enum fly_status status = check_sizes(c, error);
    status = status == FLY_OK ? check_dns(c, error) : status;
    for (size_t i = 0; status == FLY_OK && i < c->n_groups; i++) {
        status = check_group(c->groups[i], error);
    }
    for (size_t i = 0; status == FLY_OK && i < c->n_tmpfs; i++) {
        status = check_tmpfs(c->tmpfs[i], error);
    }
    for (size_t i = 0; status == FLY_OK && i < c->n_ulimits; i++) {
        status = check_ulimit(c->ulimits[i], error);
    }
    for (size_t i = 0; status == FLY_OK && i < c->n_sysctls; i++) {
        status = check_sysctl(c->sysctls[i], c->host_network, error);
    }
    for (size_t i = 0; status == FLY_OK && i < c->n_extra_hosts; i++) {
        status = check_extra_host(c->extra_hosts[i], error);
    }
    for (size_t i = 0; status == FLY_OK && i < c->n_host_paths; i++) {
        status = check_host_path("volumes", c->host_paths[i], error);
    }
    for (size_t i = 0; status == FLY_OK && i < c->n_devices; i++) {
        status = check_host_path("devices", c->devices[i], error);
    }
    if (status == FLY_OK) {
        status = check_capabilities("cap_add", c->cap_add, c->n_cap_add, error);
    }
    return status == FLY_OK ? check_capabilities("cap_drop", c->cap_drop, c->n_cap_drop, error)
                            : status;
}

enum fly_status container_check_workload(const Fly__V1__Workload *w, struct fly_error *error)
{
    if (w->container == NULL) {
        return FLY_OK;
    }
    if (w->image == NULL) {
        return INVALID("container settings such as --pid1 need an image");
    }
    return container_check(w->container, error);
}

#include "client/command/lab/ssh_settings.h"

#include <fcntl.h>
#include <netdb.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "client/command/lab/ssh_link.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/process.h"

/* The link in PATH does not catch such a command. */
static void take_proxy_command(const char *command, struct ssh_settings *out)
{
    const size_t start = strncmp(command, "exec ", strlen("exec ")) == 0 ? strlen("exec ") : 0;
    const size_t end = start + strcspn(command + start, " \t");
    const size_t tail = strlen("/ssh");

    if (end >= start + tail && memcmp(command + end - tail, "/ssh", tail) == 0 &&
        snprintf(out->proxy_option, sizeof out->proxy_option, "-oProxyCommand=%.*s %s%s", (int)end,
                 command, SSH_UNSHARED, command + end) >= (int)sizeof out->proxy_option) {
        out->proxy_option[0] = '\0';
    }
}

static void read_lines(FILE *lines, struct ssh_settings *out)
{
    crypto_generichash_state hash;
    char *line = NULL;
    size_t room = 0;

    (void)crypto_generichash_init(&hash, NULL, 0, sizeof out->digest);
    while (getline(&line, &room, lines) > 0) {
        if (strncmp(line, "host ", strlen("host ")) != 0 &&
            strncmp(line, "hostname ", strlen("hostname ")) != 0) {
            (void)crypto_generichash_update(&hash, (const uint8_t *)line, strlen(line));
        }
        char *rest = line;
        const char *key = strsep(&rest, " ");
        const char *value = rest != NULL ? strsep(&rest, "\n") : "";
        if (strcmp(key, "hostname") == 0) {
            (void)fly_copy_string(out->server.target, sizeof out->server.target, value);
        } else if (strcmp(key, "port") == 0) {
            (void)fly_copy_string(out->server.port, sizeof out->server.port, value);
        } else if (strcmp(key, "proxycommand") == 0) {
            take_proxy_command(value, out);
        }
        out->has_proxy =
            out->has_proxy || strcmp(key, "proxyjump") == 0 || strcmp(key, "proxycommand") == 0;
        out->has_key_alias = out->has_key_alias || strcmp(key, "hostkeyalias") == 0;
    }
    (void)crypto_generichash_final(&hash, out->digest, sizeof out->digest);
    free(line);
}

/* A failure stays silent, because the ssh that connects reports it. */
void ssh_settings_read(const char *const *words, size_t count, const char *destination,
                       struct ssh_settings *out)
{
    const char **argv = calloc(count + 5, sizeof *argv);
    int ends[2];
    pid_t pid = 0;

    FLY_CHECK(argv != NULL && pipe2(ends, O_CLOEXEC) == 0);
    argv[0] = "ssh";
    argv[1] = "-G";
    memcpy((void *)(argv + 2), (const void *)words, count * sizeof *words);
    argv[count + 2] = destination != NULL ? "--" : NULL;
    argv[count + 3] = destination;
    const struct fly_process process = {
        .argv = argv,
        .files = {FLY_FILE_NULL(O_RDONLY), FLY_FILE_COPY(ends[1]), FLY_FILE_NULL(O_WRONLY)},
        .signals = FLY_SIGNALS_RESET};
    const int error = fly_process_start(&process, &pid);
    (void)close(ends[1]);
    FILE *lines = fdopen(ends[0], "r");
    FLY_CHECK(lines != NULL);
    *out = (struct ssh_settings){0};
    read_lines(lines, out);
    (void)fclose(lines);
    if (error == 0) {
        (void)fly_process_wait(pid);
    }
    free((void *)argv);
}

bool ssh_host_resolves(const char *host)
{
    struct addrinfo *found = NULL;

    if (getaddrinfo(host, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found) != 0) {
        return false;
    }
    freeaddrinfo(found);
    return true;
}

bool ssh_hosts_are_same(const char *one, const char *other)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *ones = NULL;
    struct addrinfo *others = NULL;
    bool is_same = strcasecmp(one, other) == 0;

    if (is_same || one[0] == '\0' || getaddrinfo(one, NULL, &hints, &ones) != 0) {
        return is_same;
    }
    if (getaddrinfo(other, NULL, &hints, &others) == 0) {
        for (const struct addrinfo *a = ones; a != NULL; a = a->ai_next) {
            for (const struct addrinfo *b = others; b != NULL; b = b->ai_next) {
                is_same = is_same || (a->ai_addrlen == b->ai_addrlen &&
                                      memcmp(a->ai_addr, b->ai_addr, a->ai_addrlen) == 0);
            }
        }
        freeaddrinfo(others);
    }
    freeaddrinfo(ones);
    return is_same;
}

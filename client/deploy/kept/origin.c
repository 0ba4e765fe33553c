#include "client/deploy/kept/origin.h"

#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "client/cli/command.h"
#include "proto/base/id.h"
#include "proto/base/text.h"

enum { HASH_SIZE = crypto_generichash_BYTES_MIN };

/* A hash keeps texts apart that had to be cut or cleaned. */
static void put(const char *text, char out[static ORIGIN_SIZE])
{
    uint8_t hash[HASH_SIZE];

    fly_text_copy(text, out, ORIGIN_SIZE - 2 * HASH_SIZE - 1, FLY_TEXT_LINE);
    if (strcmp(text, out) != 0) {
        char *end = out + strlen(out);
        (void)crypto_generichash(hash, sizeof hash, (const uint8_t *)text, strlen(text), NULL, 0);
        *end = '#';
        fly_hex_encode(hash, sizeof hash, end + 1);
    }
}

static const char *skip(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : text;
}

static void trim(char *text, const char *suffix)
{
    const size_t size = strlen(text);

    if (size > strlen(suffix) && strcmp(text + size - strlen(suffix), suffix) == 0) {
        text[size - strlen(suffix)] = '\0';
    }
}

void origin_of_path(const char *real_path, char out[static ORIGIN_SIZE])
{
    put(real_path, out);
}

void origin_of_repository(const char *url, char out[static ORIGIN_SIZE])
{
    const char *scheme = strstr(url, "://");
    const char *host = scheme != NULL ? scheme + 3 : url;
    const char *user_end = memrchr(host, '@', strcspn(host, "/"));
    char text[PATH_MAX];

    host = user_end != NULL ? user_end + 1 : host;
    (void)snprintf(text, sizeof text, "%.*s", (int)strcspn(host, "?"), host);
    char *colon = strchr(text, ':');
    if (scheme == NULL && colon != NULL) { /* git@host:owner/shop */
        *colon = '/';
    }
    trim(text, "/");
    if (text[0] != '/') {
        trim(text, ".git");
    }
    put(text, out);
}

void origin_check_password(const char *url)
{
    const char *start = skip(skip(url, "https://"), "http://");
    const char *end = start + strcspn(start, "/?#");
    const char *at = memchr(start, '@', (size_t)(end - start));
    const char *host = at != NULL ? at + 1 : start;
    const char *colon = host[0] != '[' ? memchr(host, ':', (size_t)(end - host)) : NULL;
    const bool invalid_port = colon != NULL && colon + 1 + strspn(colon + 1, "0123456789") != end;

    if (start != url && (memchr(host, '@', (size_t)(end - host)) != NULL ||
                         (invalid_port && strchr(end, '@') != NULL))) {
        command_usage("the user or password in the repository's URL has a reserved character: "
                      "write @ as %%40, / as %%2F, ? as %%3F and # as %%23");
    }
}

void origin_of_image(const char *name, char out[static ORIGIN_SIZE])
{
    char text[PATH_MAX];

    (void)snprintf(text, sizeof text, "image %s", skip(skip(name, "docker.io/"), "library/"));
    char *slash = strrchr(text, '/');
    char *last = slash != NULL ? slash : text;
    last[strcspn(last, ":@")] = '\0';
    put(text, out);
}

#include "client/lib/config/context_renew.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/lib/config/context.h"
#include "client/lib/config/sign_in.h"
#include "proto/base/clock.h"

enum { CALL_MS = 2000, PAUSE_S = 3600 };

static bool half_over(const char *text, int64_t now_ms)
{
    static struct token token;
    struct token_claims claims;
    struct fly_error error;

    return token_peek(text, strlen(text), &token, &error) == FLY_OK &&
           token_claims_decode(token.payload, token.payload_size, &claims, &error) == FLY_OK &&
           claims.renew_s != 0 && now_ms >= claims.issued_ms / 2 + claims.expires_ms / 2 &&
           now_ms < claims.expires_ms;
}

/* A file's time says when somebody tried last. */
static bool tried_lately(const char *path, int64_t now_ms)
{
    struct stat info;

    return stat(path, &info) == 0 && info.st_mtime > now_ms / 1000 - PAUSE_S &&
           info.st_mtime <= now_ms / 1000;
}

void context_renew(const struct settings *settings, const char *ca_pem)
{
    char tried[SETTINGS_PATH_SIZE];
    char file[CONTEXT_NAME_SIZE + sizeof "contexts/.tried"];
    char token[TOKEN_TEXT_MAX + 1] = "";
    char ca[TLS_CA_TEXT_SIZE];
    struct settings next = {.addr = ""};
    struct failure failure = {0};
    struct fly_error error;
    const int64_t now_ms = fly_clock_wall_ms();

    (void)snprintf(file, sizeof file, "contexts/%.63s.tried", settings->context);
    if (settings->context[0] == '\0' || !half_over(settings->token, now_ms) ||
        !context_path(file, tried) || tried_lately(tried, now_ms)) {
        return;
    }
    int fd = open(tried, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd >= 0) {
        (void)futimens(fd, NULL);
        (void)close(fd);
    }
    /* the saved list of edges may be newer, and then begins with an edge that answers */
    if (context_read(settings->context, &next, &error) == FLY_OK &&
        strcmp(next.token, settings->token) == 0 &&
        sign_in_again(next.addr, ca_pem, settings->token, CALL_MS, token, &failure) == FLY_OK) {
        const bool has_new_ca =
            strcmp(next.ca, settings->ca) == 0 && sign_in_update_ca(next.addr, ca_pem, CALL_MS, ca);
        context_keep_previous(settings->context, settings->token);
        (void)fly_copy_string(next.token, sizeof next.token, token);
        (void)context_write(settings->context, &next, has_new_ca ? ca : NULL, &error);
    }
    failure_fini(&failure);
    explicit_bzero(&next, sizeof next);
    explicit_bzero(token, sizeof token);
}

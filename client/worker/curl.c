#include "client/worker/curl.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "client/lib/output/exits.h"
#include "proto/base/check.h"
#include "proto/base/program.h"

static void put_option(FILE *out, const char *name, const char *value)
{
    (void)fprintf(out, "%s = \"", name);
    for (; *value != '\0'; value++) {
        (void)fprintf(out, "%s%c", *value == '"' || *value == '\\' ? "\\" : "", *value);
    }
    (void)fputs("\"\n", out);
}

char *worker_curl_config(const Fly__Worker__Webhook *webhook)
{
    char *config = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&config, &size);

    FLY_CHECK(out != NULL);
    (void)fputs("silent\nshow-error\ngloboff\nmax-time = 15\n", out);
    put_option(out, "proto", "=http,https");
    put_option(out, "url", webhook->url);
    put_option(out, "user-agent", "Flylight/" FLY_VERSION);
    if (webhook->body[0] != '\0') {
        put_option(out, "header", "Content-Type: application/json");
        put_option(out, "header", "Expect:");
        put_option(out, "data-raw", webhook->body);
    }
    put_option(out, "output", "/dev/null");
    put_option(out, "write-out", "{\"status\":\"%{response_code}\"}");
    FLY_CHECK(fclose(out) == 0);
    return config;
}

static int run(const void *config, size_t size)
{
    const int input = memfd_create("curl", MFD_CLOEXEC);

    if (input >= 0 && pwrite(input, config, size, 0) == (ssize_t)size &&
        dup2(input, STDIN_FILENO) == STDIN_FILENO) {
        (void)execlp("curl", "curl", "--disable", "--config", "-", (char *)NULL);
    }
    fly_program_say("cannot run curl, which notifications need: %s", strerror(errno));
    return EXIT_ERROR;
}

int worker_curl(const Fly__Worker__Webhook *webhook)
{
    char *config = worker_curl_config(webhook);
    const int code = run(config, strlen(config));
    free(config);
    return code;
}

#include "client/source/image/head.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/source/files/tool.h"
#include "client/source/image/manifest.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/json_member.h"

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define MANIFEST_TYPES                                                                             \
    "application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json, "        \
    "application/vnd.docker.distribution.manifest.list.v2+json, "                                  \
    "application/vnd.docker.distribution.manifest.v2+json"

enum { ANSWER_MAX = 64 << 10 };
enum { OK = 200, BAD_REQUEST = 400, UNAUTHORIZED = 401 };

/* Such a text needs no quoting in curl's configuration. */
static bool consists_of(const char *text, size_t size, const char *others)
{
    for (size_t i = 0; i < size; i++) {
        if (strchr(ALPHANUMERIC, text[i]) == NULL && strchr(others, text[i]) == NULL) {
            return false;
        }
    }
    return size > 0;
}

/* The caller frees the text. `token` "": there is none. */
static char *write_options(const struct reference *reference, const char *scheme, const char *token)
{
    char *options = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&options, &size);

    FLY_CHECK(out != NULL);
    (void)fputs("silent\ngloboff\n", out);
    (void)fputs(
        reference->insecure ? "insecure\nproto = \"=http,https\"\n" : "proto = \"=https\"\n", out);
    (void)fputs(reference_is_loopback(reference->host) ? "noproxy = \"localhost,127.0.0.0/8,::1\"\n"
                                                       : "",
                out);
    if (token[0] != '\0') {
        (void)fprintf(out, "header = \"Authorization: %s %s\"\n", scheme, token);
    }
    FLY_CHECK(fclose(out) == 0);
    return options;
}

/* Returns the headers of a HEAD request, or the body of a GET. The caller frees the text. NULL:
 * there was no response. The token travels on stdin, where other users cannot see it. */
static char *request(const char *options, const char *url, bool head)
{
    const char *const argv[] = {"curl", "--disable", "--config", "-", NULL};
    char *config = NULL;

    FLY_CHECK(asprintf(&config, "%smax-time = 10\nmax-filesize = %d\nurl = \"%s\"\n%s", options,
                       head ? 0 : ANSWER_MAX, url,
                       head ? "head\nheader = \"Accept: " MANIFEST_TYPES "\"\n" : "") > 0);
    FILE *output = tool_ask_with_input(argv, config);
    free(config);
    if (output == NULL) {
        return NULL;
    }
    char *text = calloc(ANSWER_MAX + 1, 1);
    FLY_CHECK(text != NULL);
    (void)!fread(text, 1, ANSWER_MAX, output);
    (void)fclose(output);
    return text;
}

/* The value, which ends with its line; "": there is no such header. */
static const char *find_header(const char *headers, const char *name)
{
    for (const char *at = strchr(headers, '\n'); at != NULL; at = strchr(at + 1, '\n')) {
        if (strncasecmp(at + 1, name, strlen(name)) == 0 && at[1 + strlen(name)] == ':') {
            at += 2 + strlen(name);
            return at + strspn(at, " \t");
        }
    }
    return "";
}

/* The status of the last response: a proxy's answer to CONNECT may come first. */
static long find_status(const char *headers)
{
    for (const char *at = headers; (at = strstr(at, "\nHTTP/")) != NULL;) {
        headers = ++at;
    }
    return strtol(headers + strcspn(headers, " "), NULL, 10);
}

/* `start` is NAME=". Returns the length of the value, or 0 if it is missing or unusual. */
static int find_parameter(const char *challenge, const char *start, const char *others,
                          const char **value)
{
    const char *at = memmem(challenge, strcspn(challenge, "\r\n"), start, strlen(start));

    *value = at != NULL ? at + strlen(start) : "";
    const size_t size = strcspn(*value, "\"");
    return consists_of(*value, size, others) ? (int)size : 0;
}

char *head_token_url(const char *headers, const char *repository)
{
    const char *challenge = find_header(headers, "WWW-Authenticate");
    const char *realm = NULL;
    const char *service = NULL;
    const int realm_size = find_parameter(challenge, "realm=\"", "-._~:/[]%?&=", &realm);
    const int service_size = find_parameter(challenge, "service=\"", "-._~:/", &service);
    char *url = NULL;

    if (strncasecmp(challenge, "Bearer ", strlen("Bearer ")) != 0 || realm_size == 0 ||
        (strncmp(realm, "https://", 8) != 0 && strncmp(realm, "http://", 7) != 0)) {
        return NULL;
    }
    FLY_CHECK(asprintf(&url, "%.*s%cscope=repository:%s:pull%s%.*s", realm_size, realm,
                       memchr(realm, '?', (size_t)realm_size) != NULL ? '&' : '?', repository,
                       service_size > 0 ? "&service=" : "", service_size, service) > 0);
    return url;
}

/* Public registries also want a token, which they give to anybody. Frees `refusal`. */
static char *repeat_with_token(const struct reference *reference, const char *login,
                               const char *url, char *refusal, struct head_access *access)
{
    char *issuer = head_token_url(refusal, reference->repository);
    const bool signs_in = login != NULL && consists_of(login, strlen(login), "+/=");
    char *options = write_options(reference, "Basic", signs_in ? login : "");
    char *body = issuer != NULL ? request(options, issuer, false) : NULL;
    json_t *answer = body != NULL ? json_loads(body, 0, NULL) : NULL;
    const char *token = fly_json_text(answer, "token");

    access->challenged = issuer != NULL;
    token = token[0] != '\0' ? token : fly_json_text(answer, "access_token");
    char *headers = NULL;
    if (consists_of(token, strlen(token), "-._~+/=")) {
        free(access->options);
        access->options = write_options(reference, "Bearer", token);
        headers = request(access->options, url, true);
    }
    json_decref(answer);
    free(body);
    free(options);
    free(issuer);
    free(refusal);
    return headers;
}

/* Sends a HEAD request for `prefix` and `name` below the repository. The caller frees the headers,
 * which may be NULL, and access->options. */
static char *ask(const struct reference *reference, const char *login, const char *prefix,
                 const char *name, struct head_access *access)
{
    const char *host = reference->host;
    char url[sizeof access->url + REFERENCE_SIZE + 32];
    char *headers = NULL;

    access->options = write_options(reference, "", "");
    access->challenged = false;
    if (!reference->certain || !consists_of(host, strlen(host), "-.:[]") ||
        !consists_of(reference->repository, strlen(reference->repository), "-._/") ||
        !consists_of(name, strlen(name), "-._")) {
        return NULL;
    }
    for (int plain = 0; headers == NULL && plain <= (int)reference->insecure; plain++) {
        (void)snprintf(access->url, sizeof access->url, "%s://%s/v2/%s", plain ? "http" : "https",
                       strcmp(host, REFERENCE_HUB) == 0 ? "registry-1." REFERENCE_HUB : host,
                       reference->repository);
        (void)snprintf(url, sizeof url, "%s/%s%s", access->url, prefix, name);
        headers = request(access->options, url, true);
    }
    return headers != NULL && find_status(headers) == UNAUTHORIZED
               ? repeat_with_token(reference, login, url, headers, access)
               : headers;
}

bool head_find_blob(const struct reference *reference, const char *login,
                    const uint8_t digest[static IMAGE_DIGEST_SIZE], struct head_access *out)
{
    char hex[2 * IMAGE_DIGEST_SIZE + 1];

    fly_hex_encode(digest, IMAGE_DIGEST_SIZE, hex);
    char *headers = ask(reference, login, "blobs/sha256:", hex, out);
    const long status = headers != NULL ? find_status(headers) : 0;
    const bool found = status >= OK && status < BAD_REQUEST; /* large registries redirect */
    free(headers);
    if (!found) {
        free(out->options);
    }
    return found;
}

bool head_find_digest(const struct reference *reference, char out[static IMAGE_DIGEST_TEXT_SIZE])
{
    struct head_access access;
    char *headers = ask(reference, NULL, "manifests/", reference->tag, &access);

    free(access.options);
    const char *digest = headers != NULL && find_status(headers) == OK
                             ? find_header(headers, "Docker-Content-Digest")
                             : "";
    const bool found = strcspn(digest, " \r\n") == IMAGE_DIGEST_TEXT_SIZE - 1;
    (void)snprintf(out, IMAGE_DIGEST_TEXT_SIZE, "%.*s", found ? IMAGE_DIGEST_TEXT_SIZE - 1 : 0,
                   digest);
    free(headers);
    return found;
}

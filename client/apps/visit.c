#include "client/apps/visit.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/source/files/tool.h"

#define RESULT "result "

bool visit_split_url(const char *text, struct visit_url *out)
{
    out->https = strncasecmp(text, "https://", 8) == 0;
    if (!out->https && strncasecmp(text, "http://", 7) != 0) {
        return false;
    }
    out->host = text + (out->https ? 8 : 7);
    const size_t brackets = out->host[0] == '[' ? strcspn(out->host, "]/?#") : 0;
    out->host_size = brackets + strcspn(out->host + brackets, ":/?#");
    out->port = out->host + out->host_size;
    out->path = out->port + strcspn(out->port, "/?#");
    return true;
}

bool visit_same_host(const struct visit_url *a, const struct visit_url *b)
{
    return a->host_size == b->host_size && strncasecmp(a->host, b->host, a->host_size) == 0;
}

static bool matches(const char *pattern, const char *line)
{
    return fnmatch(pattern, line, FNM_CASEFOLD) == 0;
}

static void read_headers(FILE *output, struct visit_response *out)
{
    char *line = NULL;
    size_t room = 0;
    bool is_interim = false; /* as 103 Early Hints, after which the real headers follow */

    while (getline(&line, &room, output) > 0) {
        line[strcspn(line, "\r\n")] = '\0';
        if (line[0] == '\0' && !is_interim) {
            break;
        }
        if (matches("HTTP/* ???*", line)) {
            is_interim = line[strcspn(line, " ") + 1] == '1';
        } else if (matches("set-cookie:*", line) && !matches("*: flylight-replica=*", line)) {
            out->sets_cookie = true;
            out->sets_secure_cookie |= matches("*; secure*", line);
        }
        out->is_html |= matches("content-type: text/html*", line);
    }
    free(line);
}

/* curl's result is the last line. Returns the offset at which the body ends. */
static long read_result(FILE *output, struct visit_response *out)
{
    char *line = NULL;
    size_t room = 0;
    long end = 0;

    for (ssize_t size = getline(&line, &room, output); size > 0;
         size = getline(&line, &room, output)) {
        char *rest = NULL;
        if (strncmp(line, RESULT, strlen(RESULT)) == 0) {
            line[strcspn(line, "\r\n")] = '\0';
            out->status = strtol(line + strlen(RESULT), &rest, 10);
            (void)snprintf(out->location, sizeof out->location, "%s", rest + strspn(rest, " "));
            end = ftell(output) - size - 1;
        }
    }
    free(line);
    return end;
}

static bool is_ip_address(const struct visit_url *url)
{
    return url->host[0] == '[' || strspn(url->host, "0123456789.") == url->host_size;
}

/* The certificate may be private, and the request reveals nothing. The limits of rate and time
 * bound the memory that an endless page takes. */
static FILE *run_curl(const struct command *command, const char *method_option, const char *url)
{
    struct address_parts edge;
    struct visit_url parts;
    char connect_to[ADDRESS_URL_SIZE + 8] = ":::";

    if (address_split(choices_url(&command->session.choices), &edge, NULL) != FLY_OK ||
        !visit_split_url(url, &parts)) {
        return NULL;
    }
    const char *host = edge.scheme == ADDRESS_IPC ? "127.0.0.1" : edge.host;
    if (!is_ip_address(&parts)) {
        (void)snprintf(connect_to, sizeof connect_to,
                       strchr(host, ':') != NULL ? "::[%s]:" : "::%s:", host);
    }
    /* clang-format off */
    const char *const argv[] = {
        "curl", "--disable", "--silent", "--globoff", "--insecure", method_option,
        "--proto", "=http,https", "--noproxy", "*", "--connect-to", connect_to,
        "--connect-timeout", "3", "--max-time", "10", "--limit-rate", "2M",
        "--user-agent", ("Flylight/" FLY_VERSION), "--header", "Accept: text/html, */*",
        "--write-out", ("\\n" RESULT "%{response_code} %{redirect_url}\\n"), "--url", url, NULL};
    /* clang-format on */
    return tool_ask_with_input(argv, "");
}

static struct visit_response read_response(FILE *output, char *body, size_t max)
{
    struct visit_response response = {.status = 0};

    body[0] = '\0';
    if (output == NULL) {
        return response;
    }
    read_headers(output, &response);
    const long start = ftell(output);
    const long size = read_result(output, &response) - start;
    if (size > 0 && fseek(output, start, SEEK_SET) == 0) {
        body[fread(body, 1, (size_t)size < max ? (size_t)size : max - 1, output)] = '\0';
    }
    (void)fclose(output);
    return response;
}

struct visit_response visit_head(const struct command *command, const char *url)
{
    char body[1];

    return read_response(run_curl(command, "--head", url), body, sizeof body);
}

struct visit_response visit_get(const struct command *command, const char *url, char *body,
                                size_t max)
{
    return read_response(run_curl(command, "--include", url), body, max);
}

#include "client/lib/input/nametext.h"

#include <string.h>
#include <utf8proc.h>

#include "proto/base/bytes.h"
#include "proto/base/id.h"
#include "proto/base/text.h"

enum { TEXT_SIZE = 512, POINTS_MAX = 4 * TEXT_SIZE };

static const char own_domain[] = ".localhost";

static void lower(char *text)
{
    for (; *text != '\0'; text++) {
        *text = *text >= 'A' && *text <= 'Z' ? (char)(*text - 'A' + 'a') : *text;
    }
}

/* The host of an address, which may stand without "http://". */
static char *host_of(char *text)
{
    char *scheme = strstr(text, "://");
    char *host = scheme != NULL ? scheme + strlen("://") : text;

    host[strcspn(host, ":/?#")] = '\0';
    size_t size = strlen(host);
    if (size > 0 && host[size - 1] == '.') {
        host[size - 1] = '\0';
    }
    return host;
}

static bool take(const char *text, char out[static FLY_NAME_SIZE])
{
    return fly_name_ok(text) && fly_copy_string(out, FLY_NAME_SIZE, text);
}

/* "My Café" becomes my-cafe. "": nothing of it can stand in a name. */
static void propose(const char *text, char out[static FLY_NAME_SIZE])
{
    const utf8proc_option_t options =
        UTF8PROC_COMPAT | UTF8PROC_DECOMPOSE | UTF8PROC_CASEFOLD | UTF8PROC_STRIPMARK;
    int32_t points[POINTS_MAX];
    utf8proc_ssize_t count = utf8proc_decompose(
        (const uint8_t *)text, (utf8proc_ssize_t)strlen(text), points, POINTS_MAX, options);
    size_t size = 0;

    for (utf8proc_ssize_t i = 0; i < count && count <= POINTS_MAX && size < FLY_NAME_SIZE - 1;
         i++) {
        bool good =
            (points[i] >= 'a' && points[i] <= 'z') || (points[i] >= '0' && points[i] <= '9');
        if (good || (size > 0 && out[size - 1] != '-')) {
            out[size++] = good ? (char)points[i] : '-';
        }
    }
    while (size > 0 && out[size - 1] == '-') {
        size--;
    }
    out[size] = '\0';
}

enum fly_status nametext_read(const char *raw, char out[static FLY_NAME_SIZE],
                              struct fly_error *error)
{
    char text[TEXT_SIZE];
    char better[FLY_NAME_SIZE] = "";

    if (fly_copy_string(text, sizeof text, raw)) {
        fly_text_plain(text);
        lower(text);
        const bool bare = strcspn(text, ":/?#") == strlen(text);
        char *host = host_of(text);
        char *domain = strstr(host, own_domain);
        const bool ours = domain != NULL && strcmp(domain, own_domain) == 0;
        if (ours) {
            *domain = '\0';
        }
        if ((bare || ours) && take(host, out)) {
            return FLY_OK;
        }
        if (!bare && !ours && strspn(host, "0123456789.") < strlen(host)) {
            host[strcspn(host, ".")] = '\0'; /* of an address the rest is the domain */
        }
        propose(host, better);
    }
    return fly_error_set(
        error, FLY_INVALID_ARGUMENT, "'%.63s' must be 1 to 63 characters from a-z, 0-9 and -%s%s%s",
        raw, better[0] != '\0' ? ": did you mean " : "", better, better[0] != '\0' ? "?" : "");
}

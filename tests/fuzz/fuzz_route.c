/* Bytes as a route's path and as its redirect: what is accepted is canonical, and safe in HAProxy.
 */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "node/platform/domains/core/route.h"
#include "proto/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_safe(const char *text)
{
    for (const char *at = text; *at != '\0'; at++) {
        FLY_CHECK(*at > ' ' && *at <= '~' && strchr("\"'\\,;#?$", *at) == NULL);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = strndup(size > 0 ? (const char *)data : "", size);
    char path[ROUTE_PATH_MAX + 1];
    char url[ROUTE_REDIRECT_MAX + 1];
    char again[ROUTE_REDIRECT_MAX + 1];

    FLY_CHECK(text != NULL);
    if (route_path_parse(text, path) == NULL) {
        check_safe(path);
        FLY_CHECK(path[0] == '/' && strstr(path, "//") == NULL && strstr(path, "/../") == NULL);
        FLY_CHECK(route_path_parse(path, again) == NULL && strcmp(path, again) == 0);
        FLY_CHECK(route_path_depth(path) <= ROUTE_DEPTH_MAX && route_path_covers(path, text));
    }
    if (route_redirect_parse(text, url) == NULL) {
        check_safe(url);
        FLY_CHECK(strncmp(url, "https://", 8) == 0 || strncmp(url, "http://", 7) == 0);
        FLY_CHECK(route_redirect_parse(url, again) == NULL && strcmp(url, again) == 0);
    }
    free(text);
    return 0;
}

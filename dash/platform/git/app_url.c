#include "dash/platform/git/app_url.h"

#include <string.h>

bool app_url_is_local(const char *host)
{
    return strncmp(host, "127.", strlen("127.")) == 0 || strstr(host, "localhost") != NULL ||
           strncmp(host, "[::1]", strlen("[::1]")) == 0;
}

/* The deploy ran on the edge, so its own choice may work only there. */
const char *app_url_choose(const json_t *result, bool local)
{
    const char *url = json_string_value(json_object_get(result, "url"));
    const char *lan_url = json_string_value(json_object_get(result, "lan_url"));
    const char *port_url = json_string_value(json_object_get(result, "port_url"));

    if (url == NULL || local || strstr(url, ".localhost") == NULL) {
        return url != NULL ? url : "";
    }
    return lan_url != NULL ? lan_url : port_url != NULL ? port_url : url;
}

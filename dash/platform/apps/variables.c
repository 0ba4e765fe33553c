/* variables - reads pasted lines of variables by the rules of --env-file. */
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/input/envfile.h"
#include "dash/api/input.h"
#include "dash/platform/platform_internal.h"
#include "proto/base/check.h"

/* A line must never read the node's own environment. */
static char *no_environment(const char *name)
{
    (void)name;
    return NULL;
}

static json_t *variables_json(json_t *found)
{
    json_t *variables = json_object();
    json_t *skipped = json_array();
    json_t *repeated = json_array();
    const char *name = NULL;
    json_t *one = NULL;

    json_object_foreach(found, name, one)
    {
        if (envfile_is_skipped(name)) {
            api_append(&skipped, json_string(name));
            continue;
        }
        (void)json_object_set(variables, name, json_object_get(one, "value"));
        if (json_integer_value(json_object_get(one, "replaces")) != 0) {
            api_append(&repeated, json_string(name));
        }
    }
    return json_pack("{s:o,s:o,s:o}", "variables", variables, "skipped", skipped, "repeated",
                     repeated);
}

void api_parse_variables(struct api *api, struct http_call *call, const char *rest)
{
    static const struct input_field fields[] = {{"text", .type = INPUT_ANY_TEXT},
                                                {"name", .type = INPUT_TEXT}};
    json_t *body =
        api_params(call, NULL, 0) ? input_body(call, fields, FLY_ARRAY_COUNT(fields)) : NULL;
    struct fly_error error = {0};

    (void)api;
    (void)rest;
    if (body == NULL) {
        return;
    }
    const struct envfile file = {.path =
                                     input_has(body, "name") ? input_text(body, "name") : "text",
                                 .text = strdup(input_text(body, "text")),
                                 .size = strlen(input_text(body, "text")),
                                 .pasted = true,
                                 .environment = no_environment};
    FLY_CHECK(file.text != NULL);
    json_t *found = envfile_read(&file, &error);
    if (found == NULL) {
        api_refuse_input(call, "", "%s", error.text);
    } else {
        api_reply(call, 200, NULL, variables_json(found));
    }
    sodium_memzero(file.text, file.size);
    free(file.text);
    json_decref(found);
    json_decref(body);
}

/* Bytes as a file of variables: each has a good name, and reading comes to an end. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "client/lib/input/envfile.h"
#include "proto/base/check.h"
#include "proto/model/env.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static char *environment(const char *name)
{
    static char value[] = "set";

    return name[0] == 'E' ? value : NULL;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static char text[1 << 16];
    struct fly_error error = {.status = FLY_OK};
    const char *name = NULL;
    const json_t *one = NULL;

    if (size >= sizeof text) {
        return 0;
    }
    memcpy(text, data, size);
    text[size] = '\0';
    json_t *found =
        envfile_read(&(struct envfile){"f", text, size, environment, NULL, NULL, false}, &error);
    FLY_CHECK((found == NULL) == (error.text[0] != '\0'));
    json_object_foreach(found, name, one)
    {
        const json_t *value = json_object_get(one, "value");
        FLY_CHECK(env_check_syntax(name, &error) == FLY_OK);
        FLY_CHECK(strlen(json_string_value(value)) == json_string_length(value));
    }
    json_decref(found);
    return 0;
}

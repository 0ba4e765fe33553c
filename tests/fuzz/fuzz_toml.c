/* Bytes as a TOML file: it has values and their lines, or a refusal with a line of it. */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "client/source/toml/toml.h"
#include "proto/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static char text[1 << 16];
    struct fly_error error = {0};
    struct toml toml;
    unsigned lines = 1;

    if (size >= sizeof text) {
        return 0;
    }
    memcpy(text, data, size);
    text[size] = '\0';
    for (const char *c = text; *c != '\0'; c++) {
        lines += *c == '\n';
    }
    if (toml_read(&toml, text, &error) != FLY_OK) {
        const unsigned long line = strtoul(error.text, NULL, 10);
        FLY_CHECK(line >= 1 && line <= lines && toml.root == NULL);
        return 0;
    }
    const char *key = NULL;
    const json_t *value = NULL;
    json_object_foreach(toml.root, key, value)
    {
        FLY_CHECK(toml_line(&toml, toml.root, key) >= 1);
        FLY_CHECK(toml_line(&toml, toml.root, key) <= lines);
    }
    char *json = json_dumps(toml.root, 0);
    FLY_CHECK(json != NULL);
    free(json);
    toml_fini(&toml);
    return 0;
}

/* Bytes as a file of variables: each has a good name, and reading comes to an end. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "client/lib/input/envfile.h"
#include "proto/base/check.h"
#include "proto/model/env.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static char text[1 << 16];
    struct envfile file;
    struct envfile_variable one;
    struct fly_error error;
    const char *last = text;

    if (size >= sizeof text) {
        return 0;
    }
    memcpy(text, data, size);
    text[size] = '\0';
    enum fly_status status = envfile_init(&file, "f", text, size, &error);
    while (status == FLY_OK && (status = envfile_next(&file, &one, &error)) == FLY_OK &&
           one.name != NULL) {
        FLY_CHECK(env_check_name(one.name, &error) == FLY_OK);
        FLY_CHECK(one.name >= last && one.value > one.name);
        last = one.value + strlen(one.value);
        FLY_CHECK(last <= text + size && file.at <= text + size && file.at >= last);
    }
    FLY_CHECK(status == FLY_OK || error.text[0] != '\0');
    return 0;
}

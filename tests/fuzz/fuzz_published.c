/* Any value of --publish is refused, or gives valid ports that print and read back. */
#include <stdint.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/model/ports/published.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct published list = {.count = 0};
    struct fly_error error;
    char text[128] = "";

    if (size == 0 || size >= sizeof text) {
        return 0;
    }
    memcpy(text, data, size);
    FLY_CHECK((published_add(&list, text, &error) == FLY_OK) == (list.count > 0));
    const size_t count = list.count;
    for (size_t i = 0; i < count; i++) {
        FLY_CHECK(published_valid(&list.ports[i]));
        published_format(&list.ports[i], text);
        FLY_CHECK(published_add(&list, text, &error) == FLY_OK && list.count == count);
    }
    return 0;
}

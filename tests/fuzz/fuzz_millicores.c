/* A number of cores: an accepted text is formatted to a text with the same value. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/base/reservation.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char again[CORES_TEXT_SIZE];
    uint64_t first = 0;
    uint64_t second = 0;
    char *text = malloc(size + 1);

    FLY_CHECK(text != NULL);
    memcpy(text, data, size);
    text[size] = '\0';
    if (millicores_parse(text, &first)) {
        FLY_CHECK(first >= MILLICORES_MIN);
        FLY_CHECK(millicores_parse(millicores_format(first, again), &second) && first == second);
    }
    free(text);
    return 0;
}

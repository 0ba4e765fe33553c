#include "dash/http/target.h"

#include <stdbool.h>
#include <string.h>

#include "proto/wire/validate.h"

_Static_assert(TARGET_PARAMS_MAX == 16, "the words below say so");

/* U+0000 to U+001F, U+007F, and U+0080 to U+009F in their two bytes. */
static bool has_control(const char *text, size_t size)
{
    const uint8_t *at = (const uint8_t *)text;

    for (size_t i = 0; i < size; i++) {
        if (at[i] < 0x20 || at[i] == 0x7f || (at[i] == 0xc2 && i + 1 < size && at[i + 1] < 0xa0)) {
            return true;
        }
    }
    return false;
}

const char *target_fault(const char *text, size_t size)
{
    if (!validate_utf8((const uint8_t *)text, size)) {
        return "the path or query is not UTF-8";
    }
    return has_control(text, size) ? "the path or query contains a control character" : NULL;
}

const char *target_take(struct target_query *query, char *piece, size_t size)
{
    const char *fault = target_fault(piece, size);

    if (fault != NULL || size == 0) {
        return fault;
    }
    if (query->count == TARGET_PARAMS_MAX) {
        return "the query has more than 16 parameters";
    }
    char *equals = strchr(piece, '=');
    if (equals != NULL) {
        *equals = '\0';
    }
    query->params[query->count++] =
        (struct target_param){.name = piece, .value = equals != NULL ? equals + 1 : piece + size};
    return NULL;
}

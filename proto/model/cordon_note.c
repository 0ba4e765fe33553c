#include "proto/model/cordon_note.h"

#include <string.h>

#include "proto/base/text.h"

bool cordon_reason_ok(const char *text)
{
    const size_t length = strlen(text);
    uint32_t c = 0;

    for (size_t at = 0, size; at < length; at += size) {
        size = fly_text_next(text + at, length - at, &c);
        if (size == 0 || c < ' ' || fly_text_unsafe(c)) {
            return false;
        }
    }
    return length < CORDON_REASON_SIZE;
}

#include "proto/model/cordon_note.h"

#include <string.h>

#include "proto/base/text.h"

bool cordon_reason_ok(const char *text)
{
    char shown[CORDON_REASON_SIZE];

    fly_text_copy(text, shown, sizeof shown, FLY_TEXT_LINE);
    return note_ok(text) && strcmp(shown, text) == 0;
}

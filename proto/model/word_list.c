#include "proto/model/word_list.h"

#include <string.h>

bool word_list_next(const char **at, char out[static WORD_LIST_WORD_SIZE])
{
    static const char blanks[] = " \t\r\n";

    if (*at == NULL) {
        return false;
    }
    const char *word = *at + strspn(*at, blanks);
    size_t size = strcspn(word, ",");
    *at = word[size] == ',' ? word + size + 1 : NULL;
    while (size > 0 && strchr(blanks, word[size - 1]) != NULL) {
        size--;
    }
    size = size < WORD_LIST_WORD_SIZE ? size : WORD_LIST_WORD_SIZE - 1;
    memcpy(out, word, size);
    out[size] = '\0';
    return true;
}

/* region_word - the value of --region. */
#include <string.h>

#include "client/cli/arguments.h"
#include "client/cli/command.h"
#include "client/lib/input/keytext.h"
#include "proto/base/bytes.h"

void command_region(const char *value, char *out, size_t max)
{
    struct fly_error error = {0};
    struct keytext text;
    bool good = keytext_read(command_plain(value), &text, &error) == FLY_OK &&
                fly_copy_string(out, max, text.text);

    for (char *c = out; good && *c != '\0'; c++) {
        good = *c > ' ' && *c <= '~';
        *c = *c >= 'a' && *c <= 'z' ? (char)(*c - 'a' + 'A') : *c;
    }
    if (!good) {
        command_usage("--region: '%.40s' is not a region code", value);
    }
}

void command_region_list(const char *value, char out[static COMMAND_REGIONS_SIZE])
{
    char word[REGION_WORD_SIZE];
    size_t size = 0;
    uint32_t count = 0;

    for (const char *at = command_plain(value); word_list_next(&at, word); count++) {
        if (count == REGION_LIST_MAX) {
            command_usage("--region: at most %d regions are allowed", REGION_LIST_MAX);
        }
        out[size] = ',';
        size += count > 0;
        command_region(word, out + size, REGION_WORD_SIZE);
        size += strlen(out + size);
    }
}

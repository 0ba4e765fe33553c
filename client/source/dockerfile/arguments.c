#include "client/source/dockerfile/arguments.h"

#include <stdlib.h>
#include <string.h>

#include "client/source/dockerfile/instruction.h"
#include "proto/base/check.h"

json_t *dockerfile_list_arguments(const char *text)
{
    json_t *lines = json_object();
    char *instruction = malloc(strlen(text) + 1);
    unsigned line = 0;
    unsigned first = 0;

    FLY_CHECK(instruction != NULL);
    while (*text != '\0') {
        const char *heredocs = instruction_read(text, instruction, &line, &first);
        text = instruction_skip_heredocs(instruction, heredocs);
        for (const char *at = heredocs; at < text; at++) {
            line += *at == '\n' ? 1 : 0;
        }
        if (!instruction_starts_with(instruction, "ARG")) {
            continue;
        }
        for (const char *at = instruction_next_word(instruction); *at != '\0';
             at = instruction_next_declaration(at)) {
            const size_t size = strcspn(at, "=" INSTRUCTION_BLANKS);
            if (json_object_getn(lines, at, size) == NULL) {
                (void)json_object_setn_new(lines, at, size, json_integer(first));
            }
        }
    }
    free(instruction);
    return lines;
}

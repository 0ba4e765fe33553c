#include "client/source/dockerfile/declared_volumes.h"

#include <stdlib.h>
#include <string.h>

#include "client/source/dockerfile/instruction.h"
#include "proto/base/check.h"

static bool lists_path(char *instruction, const char *path)
{
    static const char separators[] = INSTRUCTION_BLANKS "[]\",";
    char *rest = NULL;

    for (const char *word = strtok_r(instruction, separators, &rest); word != NULL;
         word = strtok_r(NULL, separators, &rest)) {
        if (strcmp(word, path) == 0) {
            return true;
        }
    }
    return false;
}

bool dockerfile_declares_volume(const char *text, const char *path)
{
    char *instruction = malloc(strlen(text) + 1);
    unsigned line = 0;
    unsigned first = 0;
    bool declares = false;

    FLY_CHECK(instruction != NULL);
    while (*text != '\0') {
        text = instruction_read(text, instruction, &line, &first);
        text = instruction_skip_heredocs(instruction, text);
        if (instruction_starts_with(instruction, "FROM")) {
            declares = false;
        } else if (instruction_starts_with(instruction, "VOLUME")) {
            declares = declares || lists_path(instruction, path);
        }
    }
    free(instruction);
    return declares;
}

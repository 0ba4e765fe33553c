#include "client/source/dockerfile/instruction.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

const char *instruction_read(const char *text, char *out, unsigned *line, unsigned *first)
{
    size_t used = 0;
    bool continues = true;

    while (continues && *text != '\0') {
        const char *start = text + strspn(text, INSTRUCTION_BLANKS);
        const char *end = strchrnul(text, '\n');
        const char *from = used == 0 ? start : text;
        text = *end != '\0' ? end + 1 : end;
        ++*line;
        if (start == end || *start == '#') {
            continue;
        }
        *first = used == 0 ? *line : *first;
        while (strchr(INSTRUCTION_BLANKS, end[-1]) != NULL) {
            end--;
        }
        continues = end[-1] == '\\';
        const size_t size = (size_t)(end - from) - (continues ? 1 : 0);
        memcpy(out + used, from, size);
        used += size;
    }
    out[used] = '\0';
    return text;
}

const char *instruction_skip_heredocs(const char *instruction, const char *text)
{
    if (!instruction_starts_with(instruction, "RUN") &&
        !instruction_starts_with(instruction, "COPY") &&
        !instruction_starts_with(instruction, "ADD")) {
        return text;
    }
    for (const char *at = strstr(instruction, "<<"); at != NULL; at = strstr(at + 2, "<<")) {
        const bool indented = at[2] == '-';
        const char *end = at + 2 + indented + strspn(at + 2 + indented, "\"'");
        const size_t size = strcspn(end, "\"'" INSTRUCTION_BLANKS);
        for (const char *line = text;
             *line != '\0' && (isalpha((unsigned char)end[0]) || end[0] == '_');) {
            const char *start = line + (indented ? strspn(line, "\t") : 0);
            line = strchrnul(line, '\n');
            line += *line == '\n';
            if (strcspn(start, "\r\n") == size && strncmp(start, end, size) == 0) {
                text = line;
                break;
            }
        }
    }
    return text;
}

bool instruction_starts_with(const char *text, const char *word)
{
    const size_t size = strlen(word);

    return strncasecmp(text, word, size) == 0 && strchr(" \t=", text[size]) != NULL;
}

const char *instruction_next_word(const char *text)
{
    text += strcspn(text, INSTRUCTION_BLANKS);
    return text + strspn(text, INSTRUCTION_BLANKS);
}

const char *instruction_next_declaration(const char *at)
{
    char quote = '\0';

    for (; *at != '\0' && (quote != '\0' || strchr(INSTRUCTION_BLANKS, *at) == NULL); at++) {
        if (*at == '\\' && at[1] != '\0') {
            at++;
        } else if (*at == quote) {
            quote = '\0';
        } else if (quote == '\0' && (*at == '"' || *at == '\'')) {
            quote = *at;
        }
    }
    return at + strspn(at, INSTRUCTION_BLANKS);
}

void instruction_copy_stage(const char *word, char out[static INSTRUCTION_STAGE_SIZE])
{
    (void)snprintf(out, INSTRUCTION_STAGE_SIZE, "%.*s", (int)strcspn(word, INSTRUCTION_BLANKS),
                   word);
    for (char *at = out; *at != '\0'; at++) {
        *at = (char)tolower((unsigned char)*at);
    }
}

const char *instruction_skip_flags(const char *instruction)
{
    const char *at = instruction_next_word(instruction);

    while (strncmp(at, "--", 2) == 0) {
        at = instruction_next_word(at);
    }
    return at;
}

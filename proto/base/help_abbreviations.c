#include "proto/base/help_abbreviations.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"

enum { NAME_SIZE = 64 };

__asm__(".section .rodata\n.global fly_abbreviations\nfly_abbreviations:\n"
        ".incbin \"" FLY_ABBREVIATIONS "\"\n.byte 0\n.previous");
extern const char fly_abbreviations[];

bool fly_abbreviation_is_released(const char *command, const char *option, size_t size)
{
    char wanted[2 * NAME_SIZE];

    (void)snprintf(wanted, sizeof wanted, "\n%s:", command);
    const char *line = strstr(fly_abbreviations, wanted);
    for (size_t shortest = 1; line != NULL && shortest <= size; shortest++) {
        (void)snprintf(wanted, sizeof wanted, " %.*s[%s]", (int)shortest, option,
                       option + shortest);
        if (memmem(line + 1, strcspn(line + 1, "\n"), wanted, strlen(wanted)) != NULL) {
            return true;
        }
    }
    return false;
}

/* An alias takes its value from the option before it. NULL: the word abbreviates none of them. */
static const struct argp_option *find_meant(const char *command, const struct argp_option *options,
                                            size_t count, const char *word)
{
    const struct argp_option *original = options;

    if (strncmp(word, "--", 2) != 0) {
        return NULL;
    }
    const size_t size = strcspn(word + 2, "=");
    for (const struct argp_option *o = options; o < options + count; o++) {
        original = (o->flags & OPTION_ALIAS) != 0 ? original : o;
        if (o->name != NULL && strlen(o->name) > size && strncmp(o->name, word + 2, size) == 0 &&
            fly_abbreviation_is_released(command, o->name, size)) {
            return original;
        }
    }
    return NULL;
}

struct argp_option *fly_abbreviations_add(const char *command, const struct argp_option *options,
                                          char *const *words, size_t word_count)
{
    size_t count = 0;
    size_t added = 0;

    while (options != NULL && (options[count].name != NULL || options[count].key != 0)) {
        count++;
    }
    for (size_t i = 0; count > 0 && i < word_count; i++) {
        added += find_meant(command, options, count, words[i]) != NULL;
    }
    if (added == 0) {
        return NULL;
    }
    struct argp_option *all = calloc(1, (count + added + 1) * sizeof *all + added * NAME_SIZE);
    FLY_CHECK(all != NULL);
    memcpy(all, options, count * sizeof *all);
    struct argp_option *next = all + count;
    char *name = (char *)(next + added + 1);
    for (size_t i = 0; i < word_count; i++) {
        const struct argp_option *meant = find_meant(command, options, count, words[i]);
        if (meant != NULL) {
            (void)snprintf(name, NAME_SIZE, "%.*s", (int)strcspn(words[i] + 2, "="), words[i] + 2);
            *next++ = (struct argp_option){.name = name,
                                           .key = meant->key,
                                           .arg = meant->arg,
                                           .flags = meant->flags | OPTION_HIDDEN};
            name += NAME_SIZE;
        }
    }
    return all;
}

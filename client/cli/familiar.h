/* familiar - what the commands and options of Docker and flyctl are called here. Pure. */
#ifndef FLY_CLIENT_CLI_FAMILIAR_H
#define FLY_CLIENT_CLI_FAMILIAR_H

#include <stddef.h>

/* At least one of `meant` and `note` is set. */
struct familiar {
    const char *command; /* "flyrpc apps"; NULL: every command that has `meant` */
    const char *words;   /* each between spaces */
    const char *meant;   /* for an option: it has the same meaning, so it can replace the word */
    const char *note;
};

/* Both return the row for a word that `command` does not know, or NULL. `names` are the command's
 * subcommands, or its options without their dashes. */
const struct familiar *familiar_command(const char *command, const char *word,
                                        const char *const *names, size_t count);
const struct familiar *familiar_option(const char *command, const char *word,
                                       const char *const *names, size_t count);

#endif

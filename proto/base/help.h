/*
 * help - argp with a --help that fits a screen: an example, the usual options, and the names of the
 * others. --help=all tells of each, and manual pages are made of it. Aliases stand only in --usage.
 */
#ifndef FLY_BASE_HELP_H
#define FLY_BASE_HELP_H

#include <argp.h>
#include <stdbool.h>

#define FLY_HELP_SAME_AS "This is the same as '%s'."

struct fly_help {
    const char *example; /* what follows the command's name; NULL: nothing */
    const char *usual;   /* " state json ": between blanks; NULL: all that are not of children */
    /* Titles for the options' groups 1, 2 and so on, and then NULL. May be NULL. */
    const char *const *groups;
    const char *same_as; /* the usual spelling of the command; NULL: argv[0] is that */
    bool only_options;   /* it continues the help of a noun, whose default command is `same_as` */
};

/* As argp_parse without flags. argv[0] is the command's name. */
error_t fly_help_parse(const struct argp *argp, struct fly_help help, int argc, char **argv,
                       void *input);
/* The first lines of a short help, or with `all` the last ones of a long one. */
void fly_help_example(const char *name, const char *example, bool all);

#endif

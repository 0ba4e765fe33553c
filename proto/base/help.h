/*
 * help - argp with a --help that fits a screen: an example, the usual options, and the names of the
 * others. --help=all tells of each, and manual pages are made of it. Aliases stand only in --usage.
 */
#ifndef FLY_BASE_HELP_H
#define FLY_BASE_HELP_H

#include <argp.h>
#include <stdbool.h>

struct fly_help {
    const char *example; /* what follows the command's name; NULL: nothing */
    const char *usual;   /* " state json ": between blanks; NULL: all that are not of children */
};

/* As argp_parse without flags. argv[0] is the command's name. */
error_t fly_help_parse(const struct argp *argp, struct fly_help help, int argc, char **argv,
                       void *input);
/* The first lines of a short help, or with `all` the last ones of a long one. */
void fly_help_example(const char *name, const char *example, bool all);

#endif

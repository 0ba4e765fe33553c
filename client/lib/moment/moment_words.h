/* moment_words - splits the text of a time into its parts, which moment.c resolves. Pure. */
#ifndef FLY_CLIENT_LIB_MOMENT_MOMENT_WORDS_H
#define FLY_CLIENT_LIB_MOMENT_MOMENT_WORDS_H

#include <stdbool.h>
#include <stdint.h>

enum { MOMENT_ABBREVIATION_SIZE = 8 };

enum moment_day {
    MOMENT_DAY_NONE,
    MOMENT_DAY_NEAR, /* yesterday, today or tomorrow */
    MOMENT_DAY_DATE,
};

struct moment_words {
    enum moment_day kind;
    int64_t day; /* days from today, or from 1970-01-01 */
    int weekday; /* Sunday is 0; negative: none */
    bool has_clock;
    int32_t clock_s; /* since midnight */
    int32_t fraction_ms;
    bool has_offset;
    int32_t offset_s;
    char abbreviation[MOMENT_ABBREVIATION_SIZE]; /* of a zone, such as CET */
};

/* Reads "[weekday] [date] [clock] [zone]", with a date or a clock. False: the text has another
 * form, or a number is out of its range. */
bool moment_words_read(const char *text, struct moment_words *out);

#endif

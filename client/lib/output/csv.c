#include "client/lib/output/csv.h"

#include <stdbool.h>
#include <string.h>
#include <strings.h>

#include "proto/base/check.h"

static bool is_formula(const char *text)
{
    return strspn(text, "'=+-@") > 0;
}

/* "007", "1e5", "3-4", "mar-01", "true" */
static bool is_value(const char *text)
{
    static const char *const months[] = {"january",   "february", "march",    "april",
                                         "may",       "june",     "july",     "august",
                                         "september", "october",  "november", "december"};
    const size_t word = strcspn(text, "0123456789-/.");

    for (size_t i = 0; word >= 3 && text[word] != '\0' && i < FLY_ARRAY_COUNT(months); i++) {
        if (strncasecmp(text, months[i], word) == 0) {
            return true;
        }
    }
    return strspn(text, "0123456789.") > 0 || strcasecmp(text, "true") == 0 ||
           strcasecmp(text, "false") == 0;
}

/* One thread writes a table, and a lock for each character would double the cost of an export. */
static void put(FILE *out, const char *text, char comma, bool marks)
{
    const bool quotes = strpbrk(text, comma == ',' ? ",\"" : "\"") != NULL;

    if (quotes) {
        (void)putc_unlocked('"', out);
    }
    if (marks) {
        (void)putc_unlocked('\'', out);
    }
    for (; *text != '\0'; text++) {
        if (*text == '"') {
            (void)putc_unlocked('"', out);
        }
        (void)putc_unlocked(*text == ',' ? comma : *text < ' ' || *text > '~' ? '?' : *text, out);
    }
    if (quotes) {
        (void)putc_unlocked('"', out);
    }
}

void csv_put_cell(FILE *out, const char *text, char comma)
{
    put(out, text, comma, is_formula(text));
}

void csv_put_name(FILE *out, const char *name)
{
    put(out, name, ',', is_formula(name) || is_value(name));
}

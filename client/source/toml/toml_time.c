/* toml_time - recognises the dates and times of TOML, which are those of RFC 3339. */
#include <stdbool.h>
#include <string.h>

#include "client/source/toml/toml_parts.h"

enum { DATE_SIZE = 10, TIME_SIZE = 8, OFFSET_SIZE = 6 };

static const char digits[] = "0123456789";

/* In `form`, 9 stands for any digit. */
static bool has_form(const char *text, const char *form)
{
    for (; *form != '\0'; form++, text++) {
        if (*form == '9' ? *text < '0' || *text > '9' : *text != *form) {
            return false;
        }
    }
    return true;
}

static int two_digits(const char *text)
{
    return (text[0] - '0') * 10 + (text[1] - '0');
}

static bool is_date(const char *text)
{
    static const int days[] = {0, 31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};

    if (!has_form(text, "9999-99-99")) {
        return false;
    }
    const int year = two_digits(text) * 100 + two_digits(text + 2);
    const int month = two_digits(text + 5);
    const int day = two_digits(text + 8);
    const bool leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    return month <= 12 && day >= 1 && day <= days[month] + (month == 2 && leap);
}

static bool is_hour_and_minute(const char *text)
{
    return has_form(text, "99:99") && two_digits(text) < 24 && two_digits(text + 3) < 60;
}

static size_t time_size(const char *text)
{
    if (!is_hour_and_minute(text) || !has_form(text + 5, ":99") || two_digits(text + 6) > 60) {
        return 0;
    }
    const char *rest = text + TIME_SIZE;
    return TIME_SIZE + (has_form(rest, ".9") ? 1 + strspn(rest + 1, digits) : 0);
}

size_t toml_time_size(const char *text)
{
    if (!is_date(text)) {
        return time_size(text);
    }
    const char *at = text + DATE_SIZE;
    if ((*at == 'T' || *at == 't' || *at == ' ') && time_size(at + 1) > 0) {
        at += 1 + time_size(at + 1);
        at += *at == 'Z' || *at == 'z'                                   ? 1
              : (*at == '+' || *at == '-') && is_hour_and_minute(at + 1) ? OFFSET_SIZE
                                                                         : 0;
    }
    return (size_t)(at - text);
}

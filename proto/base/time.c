#include "proto/base/time.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "proto/base/append.h"

/* Howard Hinnant, "chrono-Compatible Low-Level Date Algorithms": days since the epoch to a date. */
static void civil_from_days(int64_t days, int *year, unsigned *month, unsigned *day)
{
    days += 719468;
    int64_t era = days / 146097;
    unsigned doe = (unsigned)(days - era * 146097);
    unsigned yoe = (doe - doe / 1460 + doe / 36524 - doe / 146096) / 365;
    unsigned doy = doe - (365 * yoe + yoe / 4 - yoe / 100);
    unsigned mp = (5 * doy + 2) / 153;

    *day = doy - (153 * mp + 2) / 5 + 1;
    *month = mp < 10 ? mp + 3 : mp - 9;
    *year = (int)(yoe + era * 400) + (*month <= 2 ? 1 : 0);
}

/* A list of VMs has thousands of times, for which snprintf is slow. */
static char *put_digits(char *at, unsigned value, unsigned count, char after)
{
    for (unsigned i = count; i > 0; i--, value /= 10) {
        at[i - 1] = (char)('0' + value % 10);
    }
    at[count] = after;
    return at + count + 1;
}

void fly_time_format(int64_t unix_ms, char out[static FLY_TIME_TEXT_SIZE])
{
    const int64_t last_ms = 253402300799999; /* 9999-12-31T23:59:59.999Z */
    int year = 0;
    unsigned month = 0;
    unsigned day = 0;

    unix_ms = unix_ms < 0 ? 0 : unix_ms > last_ms ? last_ms : unix_ms;
    int64_t seconds = unix_ms / 1000;
    unsigned in_day = (unsigned)(seconds % 86400);
    civil_from_days(seconds / 86400, &year, &month, &day);
    out = put_digits(out, (unsigned)year, 4, '-');
    out = put_digits(out, month, 2, '-');
    out = put_digits(out, day, 2, 'T');
    out = put_digits(out, in_day / 3600, 2, ':');
    out = put_digits(out, in_day / 60 % 60, 2, ':');
    out = put_digits(out, in_day % 60, 2, '.');
    *put_digits(out, (unsigned)(unix_ms % 1000), 3, 'Z') = '\0';
}

/* Reads digits into *out; returns how many there were, 0 also when the number passes 2^53. */
static size_t parse_digits(const char *text, uint64_t *out)
{
    uint64_t value = 0;
    size_t n = 0;

    for (; text[n] >= '0' && text[n] <= '9'; n++) {
        value = value * 10 + (uint64_t)(text[n] - '0');
        if (value > (UINT64_C(1) << 53)) {
            return 0;
        }
    }
    *out = value;
    return n;
}

static const char *skip_blanks(const char *text)
{
    return text + strspn(text, " ");
}

/* "1.5" or "1,5" into *out as thousandths; returns its bytes, 0 on anything else. */
static size_t parse_thousandths(const char *text, uint64_t *out)
{
    uint64_t fraction = 0;
    size_t n = parse_digits(text, out);
    size_t digits = text[n] == '.' || text[n] == ',' ? parse_digits(text + n + 1, &fraction) : 0;

    if (n == 0 || digits > 3 || ((text[n] == '.' || text[n] == ',') && digits == 0)) {
        return 0;
    }
    for (size_t i = digits; i < 3; i++) {
        fraction *= 10;
    }
    *out = *out * 1000 + fraction;
    return n + (digits > 0 ? 1 + digits : 0);
}

struct duration {
    bool is_stored; /* its text was written for a grammar without bare minutes */
    uint64_t ms;
    uint64_t last_unit_ms;
    bool has_thousands; /* a comma before three digits */
    bool has_capital_m; /* months to some, unless it stands beside hours or seconds */
    bool has_clock_unit;
};

/* The minutes of "1h30". */
static bool is_bare_minutes(const char *text, const struct duration *d)
{
    return !d->is_stored && d->last_unit_ms == 3600000 && strspn(text, "0123456789") == 2 &&
           text[0] < '6' && *skip_blanks(text + 2) == '\0';
}

/* Adds one number with its unit. Returns where it ends; NULL: it is none. */
static const char *parse_part(const char *text, struct duration *d)
{
    static const struct {
        const char *unit;
        uint64_t ms;
    } units[] = {{"ms", 1},           {"s", 1000},          {"sec", 1000},
                 {"secs", 1000},      {"second", 1000},     {"seconds", 1000},
                 {"m", 60000},        {"min", 60000},       {"mins", 60000},
                 {"minute", 60000},   {"minutes", 60000},   {"h", 3600000},
                 {"hour", 3600000},   {"hours", 3600000},   {"w", 604800000},
                 {"week", 604800000}, {"weeks", 604800000}, {"d", 86400000},
                 {"day", 86400000},   {"days", 86400000}};
    uint64_t value = 0;
    size_t n = parse_thousandths(text, &value);
    const char *unit = skip_blanks(text + n);
    size_t size = strcspn(unit, " 0123456789");

    if (is_bare_minutes(text, d)) {
        return __builtin_add_overflow(d->ms, value * 60, &d->ms) ? NULL : unit;
    }
    for (size_t i = 0; n > 0 && i < sizeof units / sizeof units[0]; i++) {
        if (strlen(units[i].unit) == size && strncasecmp(unit, units[i].unit, size) == 0 &&
            !__builtin_mul_overflow(value, units[i].ms, &value) &&
            !__builtin_add_overflow(d->ms, value / 1000, &d->ms)) {
            d->last_unit_ms = units[i].ms;
            d->has_thousands |= n > 4 && text[n - 4] == ',';
            d->has_capital_m |= size == 1 && unit[0] == 'M';
            d->has_clock_unit |= units[i].ms == 3600000 || units[i].ms == 1000;
            return skip_blanks(unit + size);
        }
    }
    return NULL;
}

static bool parse_duration(const char *text, bool is_stored, int64_t *out_ms)
{
    struct duration d = {.is_stored = is_stored};

    text = skip_blanks(text);
    do {
        text = parse_part(text, &d);
    } while (text != NULL && *text != '\0');
    const bool is_ambiguous = d.has_thousands || (d.has_capital_m && !d.has_clock_unit);
    if (text == NULL || d.ms == 0 || d.ms > INT64_MAX || (is_ambiguous && !is_stored)) {
        return false;
    }
    *out_ms = (int64_t)d.ms;
    return true;
}

bool fly_duration_parse(const char *text, int64_t *out_ms)
{
    return parse_duration(text, false, out_ms);
}

bool fly_duration_parse_stored(const char *text, int64_t *out_ms)
{
    return parse_duration(text, true, out_ms);
}

static bool size_unit(const char *text, uint64_t *bytes)
{
    static const struct {
        const char *unit;
        uint64_t bytes;
    } units[] = {
        {"", 1000000000},    {"B", 1},
        {"KB", 1000},        {"MB", 1000000},
        {"GB", 1000000000},  {"TB", 1000000000000},
        {"KiB", 1024},       {"MiB", 1048576},
        {"GiB", 1073741824}, {"TiB", 1099511627776},
        {"bytes", 1},        {"byte", 1},
        {"Ko", 1000},        {"Mo", 1000000}, /* French: octets */
        {"Go", 1000000000},  {"To", 1000000000000},
        {"K", 1000},         {"G", 1000000000},
        {"M", 1000000},      {"T", 1000000000000},
        {"Ki", 1024},        {"Mi", 1048576},
        {"Gi", 1073741824},  {"Ti", 1099511627776},
    };
    size_t size = strlen(text = skip_blanks(text));

    while (size > 0 && text[size - 1] == ' ') {
        size--;
    }
    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++) {
        if (strlen(units[i].unit) == size && strncasecmp(text, units[i].unit, size) == 0) {
            *bytes = units[i].bytes;
            return true;
        }
    }
    return false;
}

bool fly_size_parse(const char *text, uint64_t *out_bytes)
{
    const uint64_t max = UINT64_C(1) << 62;
    uint64_t whole = 0;
    const char *decimals = "";
    size_t digits = 0;
    uint64_t unit = 0;
    size_t n = parse_digits(text = skip_blanks(text), &whole);

    if (n == 0) {
        return false;
    }
    if (text[n] == '.' || text[n] == ',') {
        decimals = text + n + 1;
        digits = strspn(decimals, "0123456789");
        if (digits == 0 || (text[n] == ',' && digits == 3)) { /* 1,000: thousands? */
            return false;
        }
        n += 1 + digits;
    }
    if (!size_unit(text + n, &unit)) {
        return false;
    }
    uint64_t bytes = 0;
    uint64_t part = 0;
    /* Starting at the last digit rounds down exactly, however many digits there are. */
    while (digits > 0) {
        part = (part + (uint64_t)(decimals[--digits] - '0') * unit) / 10;
    }
    if (__builtin_mul_overflow(whole, unit, &bytes) || bytes > max || bytes + part == 0 ||
        bytes + part > max) {
        return false;
    }
    *out_bytes = bytes + part;
    return true;
}

void fly_size_format(uint64_t bytes, char out[static FLY_TIME_TEXT_SIZE])
{
    static const char *const units[] = {"B", "KB", "MB", "GB", "TB", "PB", "EB"};
    uint64_t unit = 1;
    size_t i = 0;

    while (i + 1 < sizeof units / sizeof units[0] && bytes / unit >= 1000) {
        unit *= 1000;
        i++;
    }
    unsigned whole = (unsigned)(bytes / unit);
    unsigned hundredths = unit == 1 ? 0 : (unsigned)(bytes % unit / (unit / 100));
    if (hundredths % 10 != 0) {
        (void)snprintf(out, FLY_TIME_TEXT_SIZE, "%u.%02u %s", whole, hundredths, units[i]);
    } else if (hundredths != 0) {
        (void)snprintf(out, FLY_TIME_TEXT_SIZE, "%u.%u %s", whole, hundredths / 10, units[i]);
    } else {
        (void)snprintf(out, FLY_TIME_TEXT_SIZE, "%u %s", whole, units[i]);
    }
}

void fly_duration_format(uint32_t seconds, char out[static FLY_TIME_TEXT_SIZE])
{
    static const struct {
        uint32_t seconds;
        char letter;
    } parts[] = {{86400, 'd'}, {3600, 'h'}, {60, 'm'}, {1, 's'}};
    size_t size = 0;

    (void)snprintf(out, FLY_TIME_TEXT_SIZE, "0s");
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        if (seconds >= parts[i].seconds) {
            fly_text_append(out, FLY_TIME_TEXT_SIZE, &size, "%u%c", seconds / parts[i].seconds,
                            parts[i].letter);
            seconds %= parts[i].seconds;
        }
    }
}

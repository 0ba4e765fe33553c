/* scalar - the types of plain YAML scalars, and conversions that print as Docker Compose does. */
#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/source/compose/parts.h"
#include "proto/base/check.h"

enum { NUMBER_SIZE = 96 };

static const char digits[] = "0123456789";

static bool is_one_of(const char *text, const char *a, const char *b, const char *c)
{
    return strcmp(text, a) == 0 || strcmp(text, b) == 0 || strcmp(text, c) == 0;
}

static json_t *parse_integer(const char *text, int base)
{
    char *end = NULL;

    errno = 0;
    const long long value = strtoll(text, &end, base);
    return errno == 0 && end != text && *end == '\0' && !isspace((unsigned char)text[0])
               ? json_integer(value)
               : NULL;
}

static json_t *parse_real(const char *text)
{
    char *end = NULL;
    const double value = strtod(text, &end);

    return end != text && text[strspn(text, "0123456789+-.eE")] == '\0' && *end == '\0'
               ? json_real(value) /* NULL for an infinity */
               : NULL;
}

json_t *compose_plain_scalar(const char *text)
{
    char bare[NUMBER_SIZE] = "";
    size_t size = 0;

    if (text[0] == '\0' || strcmp(text, "~") == 0 || is_one_of(text, "null", "Null", "NULL")) {
        return json_null();
    }
    if (is_one_of(text, "true", "True", "TRUE") || is_one_of(text, "false", "False", "FALSE")) {
        return json_boolean(tolower((unsigned char)text[0]) == 't');
    }
    if (strchr("0123456789+-.", text[0]) == NULL || strlen(text) >= sizeof bare) {
        return NULL;
    }
    for (; *text != '\0'; text++) {
        if (*text != '_') {
            bare[size++] = *text;
        }
    }
    if (bare[0] == '0' && (bare[1] == 'o' || bare[1] == 'b')) {
        return parse_integer(bare + 2, bare[1] == 'o' ? 8 : 2);
    }
    json_t *integer = parse_integer(bare, 0);
    if (integer == NULL && size > 18 && size == strspn(bare, digits)) {
        return NULL; /* a long password or ID would lose digits as a real number */
    }
    return integer != NULL ? integer : parse_real(bare);
}

/* The shortest text that reads back exactly. */
static json_t *real_text(double value)
{
    char text[NUMBER_SIZE];
    int decimals = 0;

    for (; decimals <= 16; decimals++) {
        (void)snprintf(text, sizeof text, "%.*e", decimals, value);
        if (!islessgreater(strtod(text, NULL), value)) {
            break;
        }
    }
    const int exponent = (int)strtol(text + strcspn(text, "e") + 1, NULL, 10);
    if (exponent < -4 || exponent >= 6) {
        return json_string(text);
    }
    return json_sprintf("%.*f", decimals > exponent ? decimals - exponent : 0, value);
}

json_t *compose_to_text(json_t *value)
{
    if (json_is_integer(value)) {
        return json_sprintf("%" JSON_INTEGER_FORMAT, json_integer_value(value));
    }
    if (json_is_boolean(value)) {
        return json_string(json_is_true(value) ? "true" : "false");
    }
    if (json_is_real(value)) {
        return real_text(json_real_value(value));
    }
    return json_is_string(value) ? json_incref(value) : NULL;
}

json_t *compose_to_bool(json_t *value)
{
    static const char *const words[] = {"false", "true", "no", "yes", "n", "y", "off", "on"};

    for (size_t i = 0; json_is_string(value) && i < FLY_ARRAY_COUNT(words); i++) {
        if (strcasecmp(json_string_value(value), words[i]) == 0) {
            return json_boolean(i % 2 == 1);
        }
    }
    return json_is_boolean(value) ? value : NULL;
}

json_t *compose_to_integer(json_t *value)
{
    if (json_is_string(value)) {
        return parse_integer(json_string_value(value), 10);
    }
    return json_is_integer(value) ? json_incref(value) : NULL;
}

json_t *compose_to_number(json_t *value)
{
    json_t *text = compose_to_text(value);
    json_t *real = text != NULL ? parse_real(json_string_value(text)) : NULL;
    const double number = json_real_value(real);

    json_decref(text);
    if (real == NULL || fabs(number) > 1e15 || islessgreater(number, floor(number))) {
        return real;
    }
    json_decref(real);
    return json_integer((json_int_t)number);
}

/* Reads digits with an optional fraction, and moves *at behind them. Negative: there are none. */
static double take_decimal(const char **at)
{
    char number[NUMBER_SIZE] = "";
    const size_t size = strspn(*at, "0123456789.");
    char *end = NULL;

    if (size == 0 || size >= sizeof number) {
        return -1;
    }
    memcpy(number, *at, size);
    *at += size;
    const double value = strtod(number, &end);
    return *end == '\0' ? value : -1;
}

json_t *compose_to_bytes(json_t *value)
{
    static const char units[] = "kmgtp";
    const char *at = json_string_value(value);

    if (json_is_integer(value) || (at != NULL && strcmp(at, "-1") == 0)) {
        return compose_to_text(value);
    }
    double bytes = at != NULL ? take_decimal(&at) : -1;
    if (at == NULL || bytes < 0) {
        return NULL;
    }
    at += *at == ' ';
    const char *unit = *at != '\0' ? strchr(units, tolower((unsigned char)*at)) : NULL;
    if (unit != NULL) {
        bytes = ldexp(bytes, 10 * (int)(unit - units + 1));
        at += strncasecmp(at + 1, "ib", 2) == 0 ? 2 : 1;
    }
    at += tolower((unsigned char)*at) == 'b';
    return *at == '\0' && bytes < 9e18 ? json_sprintf("%lld", (long long)bytes) : NULL;
}

static json_t *duration_text(long long ns)
{
    const long long second = 1000000000;
    const long long minutes = ns / second / 60;

    if (ns > 0 && ns < second) {
        return ns < 1000      ? json_sprintf("%lldns", ns)
               : ns < 1000000 ? json_sprintf("%.9gµs", (double)ns / 1e3)
                              : json_sprintf("%.9gms", (double)ns / 1e6);
    }
    char seconds[NUMBER_SIZE];
    size_t size =
        (size_t)snprintf(seconds, sizeof seconds, "%lld.%09lld", ns / second % 60, ns % second);
    while (seconds[size - 1] == '0') {
        size--;
    }
    seconds[size - (seconds[size - 1] == '.')] = '\0';
    return minutes >= 60 ? json_sprintf("%lldh%lldm%ss", minutes / 60, minutes % 60, seconds)
           : minutes > 0 ? json_sprintf("%lldm%ss", minutes, seconds)
                         : json_sprintf("%ss", seconds);
}

json_t *compose_to_duration(json_t *value)
{
    static const struct {
        const char *name;
        double ns;
    } units[] = {{"ns", 1},   {"us", 1e3},   {"µs", 1e3},    {"ms", 1e6},    {"s", 1e9},
                 {"m", 60e9}, {"h", 3600e9}, {"d", 86400e9}, {"w", 604800e9}};
    const char *at = json_string_value(value);
    double ns = 0;

    if (at == NULL || at[0] == '\0') {
        return NULL;
    }
    at += strcmp(at, "0") == 0;
    while (*at != '\0') {
        const double count = take_decimal(&at);
        size_t i = 0;
        while (i < FLY_ARRAY_COUNT(units) &&
               strncmp(at, units[i].name, strlen(units[i].name)) != 0) {
            i++;
        }
        if (count < 0 || i == FLY_ARRAY_COUNT(units)) {
            return NULL;
        }
        at += strlen(units[i].name);
        ns += count * units[i].ns;
    }
    return ns < 9e18 ? duration_text(llround(ns)) : NULL;
}

json_t *compose_to_mode(json_t *value)
{
    json_t *number =
        json_is_string(value) ? parse_integer(json_string_value(value), 8) : json_incref(value);
    const json_int_t mode = json_is_integer(number) ? json_integer_value(number) : -1;

    json_decref(number);
    return mode >= 0 && mode <= 07777 ? json_sprintf("0%o", (unsigned)mode) : NULL;
}

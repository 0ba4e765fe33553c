#include "client/deploy/compose/values.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/base/check.h"

enum { DAY_MS = 86400 * 1000 };

char *value_text(const json_t *value)
{
    if (json_is_integer(value)) {
        return stack_format("%lld", json_integer_value(value));
    }
    if (json_is_real(value)) {
        return stack_format("%.15g", json_real_value(value));
    }
    const char *text = json_is_string(value)  ? json_string_value(value)
                       : json_is_true(value)  ? "true"
                       : json_is_false(value) ? "false"
                                              : "";
    return (char *)(uintptr_t)text;
}

char *value_member(const json_t *object, const char *key)
{
    return value_text(json_object_get(object, key));
}

bool value_is_true(const json_t *value)
{
    return value_is_one_of(value_text(value), "true True TRUE yes on y");
}

char **value_texts(const json_t *value, size_t *count)
{
    const bool scalar = value_text(value)[0] != '\0';

    *count = scalar ? 1 : json_array_size(value);
    char **texts = (char **)deploy_allocate((*count + 1) * sizeof(char *));
    for (size_t i = 0; i < *count; i++) {
        texts[i] = value_text(scalar ? value : json_array_get(value, i));
    }
    return texts;
}

char **value_pairs(json_t *value, size_t *count)
{
    const char *name = NULL;
    json_t *entry = NULL;

    if (!json_is_object(value)) {
        return value_texts(value, count);
    }
    char **texts = (char **)deploy_allocate(json_object_size(value) * sizeof(char *));
    *count = 0;
    json_object_foreach(value, name, entry)
    {
        texts[(*count)++] = stack_format("%s=%s", name, value_text(entry));
    }
    return texts;
}

static bool parse_integer(const char *text, int base, int64_t min, int64_t max, int64_t *out)
{
    char *end = NULL;

    errno = 0;
    *out = strtoll(text, &end, base);
    return errno == 0 && end != text && *end == '\0' && *out >= min && *out <= max;
}

bool value_integer(const json_t *value, int64_t min, int64_t max, int64_t *out)
{
    return parse_integer(value_text(value), 10, min, max, out);
}

bool value_mode(const json_t *value, uint32_t *out)
{
    const char *text = value_text(value);
    int64_t mode = 0;
    const bool valid = parse_integer(text + (strncmp(text, "0o", 2) == 0 ? 2 : 0),
                                     json_is_string(value) ? 8 : 10, 0, 07777, &mode);

    *out = valid ? (uint32_t)mode : 0;
    return valid;
}

bool value_is_one_of(const char *text, const char *words)
{
    const size_t size = strlen(text);

    for (size_t n = 0; *words != '\0'; words += n + (words[n] == ' ')) {
        n = strcspn(words, " ");
        if (n == size && strncmp(text, words, n) == 0) {
            return true;
        }
    }
    return false;
}

char *value_clean_path(const char *path)
{
    char *out = deploy_allocate(strlen(path) + 2);
    const size_t start = path[0] == '/';
    size_t size = start;
    size_t fixed = start; /* ".." does not remove this part */

    out[0] = '/';
    for (size_t n = 0; *path != '\0'; path += n + (path[n] == '/')) {
        n = strcspn(path, "/");
        const bool up = n == 2 && strncmp(path, "..", 2) == 0;
        if (up && size > fixed) {
            while (size > fixed && out[--size] != '/') {
            }
        } else if (n > 0 && !(n == 1 && path[0] == '.') && !(up && start == 1)) {
            if (size > start) {
                out[size++] = '/';
            }
            memcpy(out + size, path, n);
            size += n;
            fixed = up ? size : fixed;
        }
    }
    if (size == 0) {
        out[size++] = '.';
    }
    out[size] = '\0';
    return out;
}

/* Reads a decimal number without a sign or an exponent. Returns the text after it, or NULL. */
static const char *take_decimal(const char *text, double *out)
{
    const size_t size = strspn(text, "0123456789.");
    char *end = NULL;

    *out = strtod(text, &end);
    return size > 0 && end == text + size ? end : NULL;
}

static bool is_absent(const char *text)
{
    return text[0] == '\0' || strcmp(text, "-1") == 0;
}

double value_number(struct stack_key key, double max)
{
    const char *text = value_text(stack_get(key));
    double number = 0;
    const char *rest = take_decimal(text, &number);

    if (rest != NULL && *rest == '\0' && number <= max) {
        return number;
    }
    if (!is_absent(text)) {
        stack_refuse(key, "'%.40s' is not a number from 0 to %.0f", text, max);
    }
    return 0;
}

uint64_t value_bytes(struct stack_key key)
{
    static const char units[] = "kmgt";
    const char *text = value_text(stack_get(key));
    double number = 0;
    const char *rest = take_decimal(text, &number);

    if (rest != NULL) {
        rest += *rest == ' ';
        const char *unit = *rest != '\0' ? strchr(units, *rest | 0x20) : NULL;
        number *= unit != NULL ? (double)(UINT64_C(1024) << (10 * (unit - units))) : 1;
        if (value_is_one_of(rest + (unit != NULL), "b B ib iB") || rest[unit != NULL] == '\0') {
            return number < 1e18 ? (uint64_t)number : UINT64_C(1000000000000000000);
        }
    }
    if (!is_absent(text)) {
        stack_refuse(key, "'%.40s' is not a size such as 512m or 2g", text);
    }
    return 0;
}

/* Returns the text after one number with its unit, or NULL. */
static const char *add_time(const char *text, double *ms)
{
    static const struct {
        const char *name;
        double ms;
    } units[] = {{"ns", 1e-6}, {"us", 1e-3}, {"µs", 1e-3}, {"ms", 1},
                 {"s", 1e3},   {"m", 6e4},   {"h", 36e5}};
    double number = 0;
    const char *rest = take_decimal(text, &number);

    for (size_t i = 0; rest != NULL && i < FLY_ARRAY_COUNT(units); i++) {
        if (strncmp(rest, units[i].name, strlen(units[i].name)) == 0) {
            *ms += number * units[i].ms;
            return rest + strlen(units[i].name);
        }
    }
    return NULL;
}

uint32_t value_ms(struct stack_key key)
{
    const char *text = value_text(stack_get(key));
    const char *rest = strcmp(text, "0") == 0 ? "" : text;
    double ms = 0;

    while (rest != NULL && *rest != '\0') {
        rest = add_time(rest, &ms);
    }
    if (rest == NULL || ms > DAY_MS) {
        stack_refuse(key, "'%.40s' is not a duration of up to 24h, such as 1m30s", text);
        return 0;
    }
    return text[0] == '\0' ? 0 : ms < 1 ? 1 : (uint32_t)ms;
}

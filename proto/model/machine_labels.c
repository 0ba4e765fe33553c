#include "proto/model/machine_labels.h"

#include <string.h>
#include <strings.h>

static const char word_characters[] =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._/:+-";
static const char separators[] = " ,;";

static size_t item_size(const char *item)
{
    size_t size = 0;

    while (item[size] != '\0' && item[size] != ',') {
        size++;
    }
    return size;
}

static const char *next_item(const char *item)
{
    item += item_size(item);
    return item + (*item == ',');
}

/* Inserts an item into a sorted list, unless the list has it. False: the list is full. */
static bool insert(char *list, size_t max, const char *item, size_t size)
{
    const size_t used = strlen(list);
    size_t at = 0;

    for (; at < used; at = (size_t)(next_item(list + at) - list)) {
        const size_t other = item_size(list + at);
        const int order = memcmp(list + at, item, other < size ? other : size);
        if (order == 0 && other == size) {
            return true;
        }
        if (order > 0 || (order == 0 && other > size)) {
            break;
        }
    }
    if (used + (used > 0) + size >= max) {
        return false;
    }
    if (at < used) {
        memmove(list + at + size + 1, list + at, used - at + 1);
    } else if (used > 0) {
        list[at++] = ',';
    }
    memcpy(list + at, item, size);
    list[at + size] = at < used ? ',' : '\0';
    return true;
}

/* Whether the item is a key, or a key with `sign` and a value. */
static bool has_form(const char *item, size_t size, const char *sign)
{
    const size_t key = strspn(item, word_characters);
    const size_t value = key + strlen(sign);

    return key > 0 &&
           (key == size || (value < size && strncmp(item + key, sign, strlen(sign)) == 0 &&
                            value + strspn(item + value, word_characters) == size));
}

const char *machine_labels_parse(const char *text, char out[static FLY_MACHINE_LABELS_SIZE])
{
    const char *problem = NULL;

    out[0] = '\0';
    for (text += strspn(text, separators); *text != '\0'; text += strspn(text, separators)) {
        const size_t whole = strcspn(text, separators);
        const size_t size = whole - (text[whole - 1] == '='); /* kubectl prints a key as "KEY=" */
        if (!has_form(text, size, "=")) {
            problem = "a label must be KEY or KEY=VALUE, made of letters, digits and ._/:+-";
        } else if (!insert(out, FLY_MACHINE_LABELS_SIZE, text, size)) {
            problem = "a machine's labels are limited to 255 characters";
        }
        text += whole;
    }
    return problem;
}

static bool is_printable(const char *text)
{
    while (*text > ' ' && *text <= '~') {
        text++;
    }
    return *text == '\0';
}

bool machine_details_ok(const struct machine_details *details)
{
    return is_printable(details->labels) && is_printable(details->address);
}

bool machine_details_equal(const struct machine_details *a, const struct machine_details *b)
{
    return strcmp(a->labels, b->labels) == 0 && strcmp(a->address, b->address) == 0;
}

enum fly_status where_add_conditions(char where[static FLY_WHERE_SIZE], const char *text,
                                     struct fly_error *error)
{
    for (;; text = next_item(text)) {
        const size_t size = item_size(text);
        if (!has_form(text, size, "=") && !has_form(text, size, "!=")) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "a condition must be KEY, KEY=VALUE or KEY!=VALUE, made of "
                                 "letters, digits and ._/:+-");
        }
        if (!insert(where, FLY_WHERE_SIZE, text, size)) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "conditions are limited to %d characters in total",
                                 FLY_WHERE_SIZE - 1);
        }
        if (text[size] == '\0') {
            return FLY_OK;
        }
    }
}

enum fly_status where_parse(const char *text, char out[static FLY_WHERE_SIZE],
                            struct fly_error *error)
{
    out[0] = '\0';
    return text[0] == '\0' ? FLY_OK : where_add_conditions(out, text, error);
}

static bool meets(const char *condition, const char *labels)
{
    const size_t key = strcspn(condition, "!=,");
    const bool negated = condition[key] == '!';
    const char *value = condition + key + negated; /* "=VALUE", or empty */
    const size_t value_size = item_size(value);

    for (; *labels != '\0'; labels = next_item(labels)) {
        if (strncmp(labels, condition, key) != 0) {
            continue;
        }
        const size_t rest = item_size(labels + key);
        if (value_size == 0 ? rest == 0 || labels[key] == '='
                            : rest == value_size && memcmp(labels + key, value, rest) == 0) {
            return !negated;
        }
    }
    return negated;
}

/* The value that a condition compares the key `name` with; NULL: it is another condition. */
static const char *compared_name(const char *condition)
{
    return strncmp(condition, "name=", 5) == 0    ? condition + 5
           : strncmp(condition, "name!=", 6) == 0 ? condition + 6
                                                  : NULL;
}

static bool meets_with_name(const char *condition, const char *labels, const char *name)
{
    const char *value = compared_name(condition);

    if (value == NULL || meets("name", labels)) {
        return meets(condition, labels);
    }
    const size_t size = item_size(value);
    const bool is_equal = strncasecmp(value, name, size) == 0 && name[size] == '\0';
    return is_equal != (value[-2] == '!');
}

bool where_matches(const char *where, const char *labels, const char *name)
{
    while (*where != '\0' && meets_with_name(where, labels, name)) {
        where = next_item(where);
    }
    return *where == '\0';
}

bool where_matches_labels(const char *where, const char *labels)
{
    while (*where != '\0' && meets(where, labels)) {
        where = next_item(where);
    }
    return *where == '\0';
}

void where_for_log(const char *where, const char *labels, char out[static FLY_WHERE_SIZE])
{
    out[0] = '\0';
    for (; *where != '\0'; where = next_item(where)) {
        if (compared_name(where) == NULL || meets(where, labels)) {
            (void)insert(out, FLY_WHERE_SIZE, where, item_size(where));
        }
    }
}

const char *where_unknown_keys(const char *where, where_key_test *is_known, const void *user,
                               char out[static FLY_WHERE_SIZE])
{
    out[0] = '\0';
    for (; *where != '\0'; where = next_item(where)) {
        char key[FLY_WHERE_SIZE] = "";
        const size_t size = strcspn(where, "!=,");
        memcpy(key, where, size);
        if (compared_name(where) == NULL && !is_known(user, key)) {
            (void)insert(out, FLY_WHERE_SIZE, key, size);
        }
    }
    return out;
}

bool vm_conditions_ok(const struct vm_conditions *conditions)
{
    char where[FLY_WHERE_SIZE];
    struct fly_error error;

    return where_parse(conditions->where, where, &error) == FLY_OK &&
           (conditions->not_with[0] == '\0' || labels_ok(conditions->not_with));
}

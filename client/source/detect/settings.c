/*
 * settings - ensures that every key of a TOML manifest takes effect or is reported.
 *
 * All keys are listed before a reader starts. The reader removes a key from its table when the key
 * takes effect. Every key that remains is reported, so a reader cannot drop one by omission.
 */
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/lib/advice.h"
#include "client/source/detect/app_parts.h"
#include "proto/base/check.h"
#include "proto/model/word_list.h"

enum { PATH_SIZE = 160 };

/* A table, or a key whose value contains no further keys. */
struct entry {
    json_t *value;
    size_t parent; /* the entry of its table; the root is entry 0 */
    char *key;
    char path[PATH_SIZE];
    unsigned line;
    bool is_table;
};

struct app_settings {
    struct entry *entries;
    size_t count;
    size_t capacity;
    json_t *reasons; /* from app_ignore, by the value's address */
};

json_t *app_table_at(json_t *value, size_t index)
{
    if (!json_is_array(value)) {
        return index == 0 && json_is_object(value) ? value : NULL;
    }
    json_t *table = json_array_get(value, index);
    return json_is_object(table) ? table : NULL;
}

static bool is_list_of_tables(json_t *value)
{
    size_t count = 0;

    while (json_is_array(value) && app_table_at(value, count) != NULL) {
        count++;
    }
    return count > 0 && count == json_array_size(value);
}

static void add(struct app_settings *s, size_t parent, const char *key, json_t *value,
                unsigned line)
{
    struct entry entry = {.value = json_incref(value),
                          .parent = parent,
                          .key = strdup(key),
                          .line = line,
                          .is_table = s->count == 0 || json_object_size(value) > 0};

    if (s->count > 0) {
        (void)snprintf(entry.path, sizeof entry.path, "%.90s%s%.64s", s->entries[parent].path,
                       parent != 0 ? "." : "", key);
    }
    if (s->count == s->capacity) {
        s->capacity = 2 * s->capacity + 64;
        s->entries = reallocarray(s->entries, s->capacity, sizeof entry);
    }
    FLY_CHECK(s->entries != NULL && entry.key != NULL);
    s->entries[s->count++] = entry;
}

void app_settings_begin(struct app_file *file)
{
    struct app_settings *s = calloc(1, sizeof *s);

    FLY_CHECK(s != NULL);
    s->reasons = json_object();
    add(s, 0, "", file->toml.root, 0);
    for (size_t i = 0; i < s->count; i++) {
        json_t *table = s->entries[i].value;
        const char *key = NULL;
        json_t *value = NULL;
        json_object_foreach(table, key, value)
        {
            const unsigned line = toml_line(&file->toml, table, key);
            const bool list = is_list_of_tables(value);
            for (size_t k = 0; k < (list ? json_array_size(value) : 1); k++) {
                add(s, i, key, list ? json_array_get(value, k) : value, line);
            }
        }
    }
    file->settings = s;
}

/* The values true and false are shared, so a key is identified by its table. */
static void identify(const json_t *table, const char *key, char out[static PATH_SIZE])
{
    (void)snprintf(out, PATH_SIZE, "%p%s%.100s", (const void *)table, key != NULL ? " " : "",
                   key != NULL ? key : "");
}

void app_ignore(const struct app_file *file, const json_t *table, const char *key,
                const char *reason)
{
    char name[PATH_SIZE];

    identify(table, key, name);
    FLY_CHECK(json_object_set_new_nocheck(file->settings->reasons, name,
                                          json_string_nocheck(reason)) == 0);
}

static const char *reason_for(const struct app_settings *s, const struct entry *entry)
{
    char name[PATH_SIZE];

    identify(s->entries[entry->parent].value, entry->key, name);
    const json_t *reason = json_object_get(s->reasons, name);
    for (size_t i = entry->parent; reason == NULL && i != 0; i = s->entries[i].parent) {
        identify(s->entries[i].value, NULL, name);
        reason = json_object_get(s->reasons, name);
    }
    return json_string_value(reason);
}

static bool is_replaced(const struct app_rule *rule)
{
    return rule->kind == APP_RULE_REPLACED || rule->kind == APP_RULE_HARMLESS_REPLACED;
}

static bool is_unsupported(const struct app_rule *rule)
{
    return rule->kind == APP_RULE_UNSUPPORTED || rule->kind == APP_RULE_HARMLESS ||
           is_replaced(rule);
}

/* Whether the value asks for what happens anyway. */
static bool is_satisfied(const struct app_rule *rule, const json_t *value)
{
    const bool empty =
        json_is_object(value) || (json_is_array(value) && json_array_size(value) == 0);
    char word[WORD_LIST_WORD_SIZE];
    char text[WORD_LIST_WORD_SIZE];

    if (empty || !app_value_text(value, text, sizeof text)) {
        return empty && rule->kind != APP_RULE_VALUE;
    }
    for (const char *at = rule->satisfied; at != NULL && word_list_next(&at, word);) {
        if (strcasecmp(word, text) == 0) {
            return true;
        }
    }
    return is_unsupported(rule) && text[0] == '\0';
}

static const struct app_rule *find_rule(const struct app_rule *rule, const struct entry *entry)
{
    while (rule->pattern != NULL && fnmatch(rule->pattern, entry->path, FNM_EXTMATCH) != 0) {
        rule++;
    }
    return rule;
}

static void report(const struct app_file *file, const struct entry *entry,
                   const struct app_rule *rules)
{
    const char *reason = reason_for(file->settings, entry);
    const struct app_rule *rule = find_rule(rules, entry);

    if (rule->pattern != NULL && is_satisfied(rule, entry->value)) {
        return;
    }
    if (reason != NULL) {
        app_note(file, entry->line, "%s is ignored: %s", entry->path, reason);
    } else if (rule->pattern == NULL) {
        app_note(file, entry->line, "unknown key %s is ignored", entry->path);
    } else if (is_replaced(rule)) {
        app_note(file, entry->line, "%s: not used: deploy with %s", entry->path,
                 ADVISE_SETTING(rule->text, NULL));
    } else if (is_unsupported(rule)) {
        app_note(file, entry->line, "%s: %s", entry->path, rule->text);
    } else {
        app_note(file, entry->line, "%s is ignored: must be %s", entry->path, rule->text);
    }
    if (rule->kind == APP_RULE_HARMLESS || rule->kind == APP_RULE_HARMLESS_REPLACED) {
        app_fold_note(file, entry->path);
    }
}

static bool is_unused(const struct app_settings *s, const struct entry *entry)
{
    return !entry->is_table && json_object_get(s->entries[entry->parent].value, entry->key) != NULL;
}

/* A table that is ignored as a whole may have keys that only its reader knows. The rules know all
 * keys of [build], which an image leaves unread. */
static bool is_unknown(const struct app_settings *s, const struct entry *entry,
                       const struct app_rule *rules)
{
    return is_unused(s, entry) && find_rule(rules, entry)->pattern == NULL &&
           (reason_for(s, entry) == NULL || strcmp(s->entries[entry->parent].path, "build") == 0);
}

/* A line at the end of the file belongs to the last table, where it may pass as a variable. */
static bool is_misplaced_private(const struct app_settings *s, const struct entry *entry)
{
    return entry->parent != 0 && strcmp(entry->key, "private") == 0 &&
           (json_is_boolean(entry->value) || is_unused(s, entry));
}

static void find_slip(const struct app_file *file, const struct app_rule *rules)
{
    const struct app_settings *s = file->settings;
    struct app_file into_app = *file;

    into_app.error = &file->app->slip;
    for (size_t i = 1; i < s->count && file->app->slip.status == FLY_OK; i++) {
        const struct entry *entry = &s->entries[i];
        if (is_misplaced_private(s, entry)) {
            (void)app_file_refuse(&into_app, entry->line,
                                  "private is in the table [%s]: move it above the first table",
                                  s->entries[entry->parent].path);
        } else if (is_unknown(s, entry, rules)) {
            (void)app_file_refuse(&into_app, entry->line, "unknown key %s: correct or remove it",
                                  entry->path);
        }
    }
}

static int compare_lines(const void *a, const void *b)
{
    const struct entry *x = *(const struct entry *const *)a;
    const struct entry *y = *(const struct entry *const *)b;

    return x->line != y->line ? (x->line > y->line) - (x->line < y->line) : (x > y) - (x < y);
}

void app_settings_end(struct app_file *file, const struct app_rule *rules)
{
    struct app_settings *s = file->settings;
    const struct entry **unused = (const struct entry **)calloc(s->count, sizeof(void *));
    size_t count = 0;

    FLY_CHECK(unused != NULL);
    for (size_t i = 1; i < s->count; i++) {
        if (is_unused(s, &s->entries[i])) {
            unused[count++] = &s->entries[i];
        }
    }
    if (strcmp(file->name, "flylight.toml") == 0) {
        find_slip(file, rules);
    }
    qsort((void *)unused, count, sizeof(void *), compare_lines);
    for (size_t i = 0; i < count; i++) {
        report(file, unused[i], rules);
    }
    for (size_t i = 0; i < s->count; i++) {
        json_decref(s->entries[i].value);
        free(s->entries[i].key);
    }
    json_decref(s->reasons);
    free((void *)unused);
    free(s->entries);
    free(s);
    file->settings = NULL;
}

json_t *app_tables(const struct app_file *file, const char *key, const char *alias)
{
    json_t *tables = json_object_get(file->toml.root, key);
    json_t *others = json_object_get(file->toml.root, alias);
    char reason[APP_WORD_SIZE];

    (void)snprintf(reason, sizeof reason, "the file also has %s: use only that name", key);
    for (size_t i = 0; tables != NULL && app_table_at(others, i) != NULL; i++) {
        app_ignore(file, app_table_at(others, i), NULL, reason);
    }
    return tables != NULL ? tables : others;
}

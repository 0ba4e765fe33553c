#include "client/cli/advice.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/app_settings.h"
#include "proto/base/check.h"

enum { VALUE_SIZE = 512, TEXT_SIZE = 4096 };

static enum advice_entrance current_entrance;
static bool is_for_project;

void advice_set_entrance(enum advice_entrance entrance)
{
    current_entrance = entrance;
}

bool advice_has_command_line(void)
{
    return current_entrance == ADVICE_COMMAND_LINE;
}

void advice_set_project(bool is_project)
{
    is_for_project = is_project;
}

/* --- reading a message --- */

struct option_use {
    const struct app_setting *setting;
    char value[VALUE_SIZE]; /* "": the message gives none */
    const char *end;
};

static bool starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* The size of the word at `text`, without the punctuation after it. */
static size_t word_size(const char *text)
{
    size_t size = strcspn(text, " ");

    while (size > 1 && strchr(",;:)", text[size - 1]) != NULL) {
        size--;
    }
    return size;
}

/* Whether the word after an option continues the sentence, and is not the option's value. */
static bool is_prose(const char *word)
{
    static const char *const words[] = {"and ",   "changes ", "chooses ", "for ", "if ", "instead",
                                        "keeps ", "or ",      "passes ",  "to ",  "--"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(words); i++) {
        if (starts_with(word, words[i])) {
            return true;
        }
    }
    return false;
}

/* False: `text` does not begin with the option of a setting. */
static bool read_option(const char *text, struct option_use *out)
{
    char name[SETTING_KEY_SIZE];

    if (!starts_with(text, "--")) {
        return false;
    }
    const size_t size = strspn(text + 2, "abcdefghijklmnopqrstuvwxyz0123456789-");
    (void)snprintf(name, sizeof name, "%.*s", (int)size, text + 2);
    /* An app's files lengthen the wait for a replica through the start period. */
    *out = (struct option_use){
        .setting = app_setting_find(strcmp(name, "timeout") == 0 ? "health-start-period" : name),
        .end = text + 2 + size};
    if (out->setting == NULL || out->end[0] == ':' || starts_with(out->end, " is ")) {
        return false;
    }
    if (out->setting->type != SETTING_FLAG && out->end[0] == ' ' && !is_prose(out->end + 1)) {
        const size_t value_size = word_size(out->end + 1);
        (void)snprintf(out->value, sizeof out->value, "%.*s", (int)value_size, out->end + 1);
        out->end += 1 + value_size;
    }
    return !starts_with(out->end, " is ");
}

/* Elsewhere, a message describes an option that the deploy has, as in "keeping --port 3000". */
static bool is_recommended(const char *text, const char *at)
{
    static const char *const introductions[] = {"with ", "use ", "see ", "add ", "or ", "; ", ": "};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(introductions); i++) {
        const size_t size = strlen(introductions[i]);
        if ((size_t)(at - text) >= size && starts_with(at - size, introductions[i])) {
            return !starts_with(text, "keeping ") && strstr(text, "cannot be combined") == NULL;
        }
    }
    return false;
}

/* --- writing the replacement --- */

static const char *value_of(const struct option_use *use)
{
    return use->value[0] != '\0' ? use->value : use->setting->value_name;
}

static bool is_named(const struct option_use *use, const char *name)
{
    return strcmp(use->setting->name, name) == 0;
}

/* In the syntax that TOML and YAML share. A list takes in the repetitions of its option. */
static void put_value(FILE *out, struct option_use *use)
{
    struct option_use next;

    if (use->setting->type == SETTING_FLAG) {
        (void)fputs("true", out);
    } else if (use->setting->type == SETTING_NUMBER) {
        (void)fputs(value_of(use), out);
    } else if (use->setting->type != SETTING_LIST) {
        (void)fprintf(out, "\"%s\"", value_of(use));
    } else {
        (void)fprintf(out, "[\"%s\"", value_of(use));
        while (use->end[0] == ' ' && read_option(use->end + 1, &next) &&
               next.setting == use->setting) {
            *use = next;
            (void)fprintf(out, ", \"%s\"", value_of(use));
        }
        (void)fputc(']', out);
    }
}

static void put_mounts(FILE *out, struct option_use *use)
{
    struct option_use next = *use;
    const char *separator = "";

    (void)fputs("`mounts = [", out);
    do {
        *use = next;
        const char *value = strchr(use->value, ':') != NULL ? use->value : "NAME:/PATH";
        const char *path = strchr(value, ':') + 1;
        (void)fprintf(out, "%s{ source = \"%.*s\", destination = \"%.*s\" }", separator,
                      (int)(path - 1 - value), value, (int)strcspn(path, ":"), path);
        separator = ", ";
    } while (use->end[0] == ' ' && read_option(use->end + 1, &next) &&
             next.setting == use->setting);
    (void)fputs("]` at the top of flylight.toml", out);
}

static void put_toml_line(FILE *out, struct option_use *use)
{
    char own_key[SETTING_KEY_SIZE];
    const char *key = use->setting->toml_key != NULL ? use->setting->toml_key
                                                     : app_setting_key(use->setting, own_key);
    const char *dot = strrchr(key, '.');
    const bool is_repeated = starts_with(key, "vm.") || strstr(key, ".checks.") != NULL;

    if (is_named(use, "volume")) {
        put_mounts(out, use);
        return;
    }
    if (is_named(use, "health") && use->value[0] != '/') {
        (void)fputs("`type = \"tcp\"", out);
    } else if (is_named(use, "memory")) {
        (void)fputs("`memory = \"SIZE\"", out);
    } else {
        (void)fprintf(out, "`%s = ", dot != NULL ? dot + 1 : key);
        put_value(out, use);
    }
    if (dot == NULL) {
        (void)fputs("` at the top of flylight.toml", out);
    } else {
        (void)fprintf(out, "` under %s%.*s%s in flylight.toml", is_repeated ? "[[" : "[",
                      (int)(dot - key), key, is_repeated ? "]]" : "]");
    }
}

static void put_compose_line(FILE *out, struct option_use *use)
{
    const struct app_setting *setting = use->setting;
    char key[SETTING_KEY_SIZE];

    if (setting->compose_key != NULL) {
        (void)fprintf(out, "`%s: ", setting->compose_key);
    } else {
        (void)fprintf(out, "`x-flylight: {%s: ", app_setting_key(setting, key));
    }
    put_value(out, use);
    (void)fprintf(out, "%s` %s the Compose file", setting->compose_key != NULL ? "" : "}",
                  app_setting_is_of_process(setting) ? "for the service in" : "at the top of");
}

/* Whether one line of a file does what the option does. */
static bool has_line(const struct option_use *use, bool is_project)
{
    const struct app_setting *setting = use->setting;
    const char *own_key = is_project ? setting->compose_key : setting->toml_key;
    char reason[SETTING_REASON_SIZE];

    if (current_entrance == ADVICE_IMAGE || setting->type == SETTING_VARIABLES ||
        is_named(use, "name")) {
        return false;
    }
    return own_key != NULL ||
           app_setting_refusal(setting, SETTING_IN_FILE, is_project, reason) == NULL;
}

static void put_replacement(FILE *out, const char *option, struct option_use *use)
{
    const bool chooses_files =
        is_named(use, "file") || is_named(use, "profile") || is_named(use, "subdirectory");

    if (current_entrance == ADVICE_PUSH && is_named(use, "unset")) {
        (void)fprintf(out, "`git push -o unset=%s`", value_of(use));
    } else if ((!is_for_project || chooses_files) && has_line(use, false)) {
        put_toml_line(out, use);
    } else if (is_for_project && has_line(use, true)) {
        put_compose_line(out, use);
    } else {
        (void)fprintf(out, "`flyrpc deploy %.*s`", (int)(use->end - option), option);
    }
}

/* Advice that is not about an option. Returns the rest of the text; NULL: no phrase begins here. */
static const char *put_phrase(FILE *out, const char *at)
{
    static const char start_command[] =
        "add `web = \"COMMAND\"` under [processes] in flylight.toml";
    static const struct {
        const char *phrase;
        const char *replacement;
    } phrases[] = {{"give the command after --, or ", ""},
                   {"give a command after --", start_command},
                   {"give a program after --", start_command},
                   {"give one after --", start_command},
                   {", as in --publish OTHER:PORT,", " in flylight.toml,"},
                   {"another --name", "another name"}};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(phrases); i++) {
        const bool needs_file = phrases[i].replacement == start_command;
        if (starts_with(at, phrases[i].phrase) &&
            !(needs_file && (current_entrance == ADVICE_IMAGE || is_for_project))) {
            (void)fputs(phrases[i].replacement, out);
            return at + strlen(phrases[i].phrase);
        }
    }
    return NULL;
}

void advice_fit(char *text, size_t max)
{
    struct option_use use;
    char *fitted = NULL;
    size_t size = 0;

    if (current_entrance == ADVICE_COMMAND_LINE || strstr(text, "--") == NULL) {
        return;
    }
    FILE *out = open_memstream(&fitted, &size);
    FLY_CHECK(out != NULL);
    for (const char *at = text; *at != '\0';) {
        const char *rest = put_phrase(out, at);
        if (rest != NULL) {
            at = rest;
        } else if (read_option(at, &use) && is_recommended(text, at)) {
            put_replacement(out, at, &use);
            at = use.end;
        } else {
            (void)fputc(*at++, out);
        }
    }
    FLY_CHECK(fclose(out) == 0);
    if (size < max) { /* whole advice for another entrance is better than a part */
        memcpy(text, fitted, size + 1);
    }
    free(fitted);
}

void advice_fit_all(json_t *texts)
{
    char text[TEXT_SIZE];

    for (size_t i = 0; i < json_array_size(texts); i++) {
        const json_t *one = json_array_get(texts, i);
        if (json_is_string(one) && json_string_length(one) < sizeof text) {
            memcpy(text, json_string_value(one), json_string_length(one) + 1);
            advice_fit(text, sizeof text);
            (void)json_array_set_new(texts, i, json_string_nocheck(text));
        }
    }
}

#include "client/lib/advice.h"

#include <stdio.h>
#include <string.h>

#include "client/lib/app_settings.h"
#include "proto/base/check.h"

static enum advice_entrance current_entrance;
static bool is_for_project;

void advice_set_entrance(enum advice_entrance entrance)
{
    current_entrance = entrance;
}

void advice_set_project(bool is_project)
{
    is_for_project = is_project;
}

bool advice_has_command_line(void)
{
    return current_entrance == ADVICE_COMMAND_LINE;
}

bool advice_is_for_branch(void)
{
    return current_entrance == ADVICE_BRANCH;
}

/* --- a setting as an option, or as a field of a form --- */

struct advice {
    const struct app_setting *setting;
    const json_t *values; /* an array of texts, which may be empty */
};

static bool is_named(const struct advice *a, const char *name)
{
    return strcmp(a->setting->name, name) == 0;
}

/* Without values, the first is the setting's placeholder. */
static const char *value_at(const struct advice *a, size_t index)
{
    const char *value = json_string_value(json_array_get(a->values, index));

    return value != NULL ? value : a->setting->value_name;
}

static void put_option(FILE *out, const struct advice *a)
{
    if (a->setting->type == SETTING_WORDS) {
        (void)fputs("a command after --", out);
    } else if (json_array_size(a->values) == 0) {
        (void)fprintf(out, "--%s", a->setting->name);
    }
    for (size_t i = 0; i < json_array_size(a->values); i++) {
        (void)fprintf(out, "%s--%s %s", i > 0 ? " " : "", a->setting->name, value_at(a, i));
    }
}

static void put_field(FILE *out, const struct advice *a)
{
    (void)fprintf(out, "the setting \"%s", a->setting->label);
    /* A form takes memory as a number. */
    for (size_t i = 0; i < json_array_size(a->values) && a->setting->type != SETTING_MEMORY; i++) {
        (void)fprintf(out, "%s%s", i > 0 ? ", " : ": ", value_at(a, i));
    }
    (void)fputc('"', out);
}

/* --- a setting as a line of a file --- */

/* In the syntax that TOML and YAML share. */
static void put_quoted(FILE *out, const char *text)
{
    json_t *value = json_string(text);

    (void)json_dumpf(value, out, JSON_ENCODE_ANY);
    json_decref(value);
}

static void put_value(FILE *out, const struct advice *a)
{
    if (a->setting->type == SETTING_FLAG) {
        (void)fputs("true", out);
    } else if (a->setting->type == SETTING_NUMBER) {
        (void)fputs(value_at(a, 0), out);
    } else if (a->setting->type != SETTING_LIST) {
        put_quoted(out, a->setting->type == SETTING_MEMORY ? "SIZE" : value_at(a, 0));
    } else {
        for (size_t i = 0; i == 0 || i < json_array_size(a->values); i++) {
            (void)fputs(i > 0 ? ", " : "[", out);
            put_quoted(out, value_at(a, i));
        }
        (void)fputc(']', out);
    }
}

static void put_mount(FILE *out, const struct advice *a)
{
    const char *value = value_at(a, 0);
    const size_t size = strcspn(value, ":");
    const char *path = value[size] != '\0' ? value + size + 1 : "/PATH";

    (void)fprintf(out, "`mounts = [{ source = \"%.*s\", destination = \"%.*s\" }]", (int)size,
                  value, (int)strcspn(path, ":["), path);
}

static void put_toml_line(FILE *out, const struct advice *a)
{
    char own_key[SETTING_KEY_SIZE];
    const char *key =
        a->setting->toml_key != NULL ? a->setting->toml_key : app_setting_key(a->setting, own_key);
    const char *dot = strrchr(key, '.');
    const bool is_repeated =
        strncmp(key, "vm.", strlen("vm.")) == 0 || strstr(key, ".checks.") != NULL;

    if (a->setting->type == SETTING_WORDS) {
        (void)fputs("`web = \"COMMAND\"` under [processes] in flylight.toml", out);
        return;
    }
    if (is_named(a, "volume")) {
        put_mount(out, a);
    } else if (is_named(a, "health") && value_at(a, 0)[0] != '/') {
        (void)fputs("`type = \"tcp\"", out);
    } else {
        (void)fprintf(out, "`%s = ", dot != NULL ? dot + 1 : key);
        put_value(out, a);
    }
    if (dot == NULL) {
        (void)fputs("` at the top of flylight.toml", out);
    } else {
        (void)fprintf(out, "` under %s%.*s%s in flylight.toml", is_repeated ? "[[" : "[",
                      (int)(dot - key), key, is_repeated ? "]]" : "]");
    }
}

static void put_compose_line(FILE *out, const struct advice *a)
{
    const struct app_setting *setting = a->setting;
    char key[SETTING_KEY_SIZE];

    if (setting->compose_key != NULL) {
        (void)fprintf(out, "`%s: ", setting->compose_key);
    } else {
        (void)fprintf(out, "`x-flylight: {%s: ", app_setting_key(setting, key));
    }
    put_value(out, a);
    (void)fprintf(out, "%s` %s the Compose file", setting->compose_key != NULL ? "" : "}",
                  app_setting_is_of_process(setting) ? "for the service in" : "at the top of");
}

/* Whether one line of a file does what the option does. */
static bool has_line(const struct advice *a, bool is_project)
{
    const struct app_setting *setting = a->setting;
    const char *own_key = is_project ? setting->compose_key : setting->toml_key;
    char reason[SETTING_REASON_SIZE];

    if (setting->type == SETTING_VARIABLES || is_named(a, "name")) {
        return false;
    }
    return own_key != NULL ||
           app_setting_refusal(setting, SETTING_IN_FILE, is_project, reason) == NULL;
}

/* --- the choice between those --- */

static void put_setting(FILE *out, const struct advice *a)
{
    const bool chooses_files =
        a->setting->kept == SETTING_KEPT_BY_PROJECT || is_named(a, "subdirectory");

    if (current_entrance == ADVICE_COMMAND_LINE) {
        put_option(out, a);
    } else if (is_for_project && a->setting->not_for_compose != NULL) {
        (void)fprintf(out, "a change of the project (%s)", a->setting->not_for_compose);
    } else if (current_entrance == ADVICE_FORM && a->setting->not_in_api == NULL) {
        put_field(out, a);
    } else if (current_entrance == ADVICE_PUSH && is_named(a, "unset")) {
        (void)fprintf(out, "`git push -o unset=%s`", value_at(a, 0));
    } else if ((!is_for_project || chooses_files) && has_line(a, false)) {
        put_toml_line(out, a);
    } else if (is_for_project && has_line(a, true)) {
        put_compose_line(out, a);
    } else {
        (void)fputs("`flyrpc deploy ", out);
        put_option(out, a);
        (void)fputc('`', out);
    }
}

struct advice_text advice_of_values(const char *name, const json_t *values)
{
    struct advice_text result = {""};
    FILE *out = fmemopen(result.text, sizeof result.text - 1, "w");

    FLY_CHECK(out != NULL);
    put_setting(out, &(struct advice){app_setting_named(name), values});
    (void)fclose(out); /* fails if it has cut the text */
    return result;
}

struct advice_text advice_of_setting(const char *name, const char *value)
{
    json_t *values = value != NULL ? json_pack("[o]", json_string_nocheck(value)) : json_array();
    const struct advice_text result = advice_of_values(name, values);

    json_decref(values);
    return result;
}

/* --- actions --- */

/* The words around the subject. */
struct phrase {
    const char *before;
    const char *after;
};

static const struct {
    struct phrase terminal;
    struct phrase elsewhere;
    const char *form; /* replaces `elsewhere` and the subject in the dashboard; may be NULL */
} actions[ADVICE_ACTION_COUNT] = {
    [ADVICE_CHOOSE_NAME] = {{"--name", ""}, .elsewhere = {"name", ""}},
    [ADVICE_CHOOSE_URL_SECRET] = {{"--variable", ""}, .elsewhere = {"\"Secret for its URL\"", ""}},
    [ADVICE_CHOOSE_BACKUP] = {{"--from", ""},
                              .elsewhere = {"its button in the list of backups", ""}},
    [ADVICE_OVERWRITE] = {{"--yes", ""}, .elsewhere = {"the mode \"In place\"", ""}},
    [ADVICE_SKIP_EXISTING] = {{"--skip-existing", ""},
                              .elsewhere = {"the mode \"Only what the cluster lacks\"", ""}},
    [ADVICE_INCLUDE_DATABASES] = {{"--with-databases", ""},
                                  .elsewhere = {"\"Include the app's own databases\"", ""}},
    [ADVICE_RESTORE_VOLUME] = {{"--volume", ""},
                               .elsewhere = {"the choice of that volume alone", ""}},
    [ADVICE_RESTORE_EACH_APP] = {{"--app", ""}, .elsewhere = {"a restore of that app alone", ""}},
    [ADVICE_RESTORE_AS_COPY] = {{"--as NAME", ""}, .elsewhere = {"the mode \"As a copy\"", ""}},
    [ADVICE_COPY_EACH_APP] = {{"--app and --as NAME", ""},
                              .elsewhere = {"the mode \"As a copy\" for that app alone", ""}},
    [ADVICE_CHOOSE_BACKUP_NODE] = {{"--node", ""},
                                   .elsewhere = {"\"Node with the directory\"", ""}},
    [ADVICE_CHANGE_SECRET] = {{"`flyrpc secrets`", ""},
                              .elsewhere = {"`flyrpc secrets`", ""},
                              .form = "\"Secrets\" in the app's settings"},
    [ADVICE_RESTORE_APP] = {{"--app ", ""}, .elsewhere = {"choosing the app ", ""}},
    [ADVICE_RESTORE_APP_AND_DATABASES] =
        {{"--app ", " --with-databases"},
         .elsewhere = {"choosing the app ", " with \"Include the app's own databases\""}},
    [ADVICE_COPY_APP] = {{"--app ", " --as NAME"},
                         .elsewhere = {"choosing the app ", " with the mode \"As a copy\""}},
    [ADVICE_FINISH_RESTORE] = {{"`--app ", " --skip-existing`"},
                               .elsewhere = {"the mode \"Only what the cluster lacks\" for ", ""}},
    [ADVICE_ABANDON_RESTORE] = {{"`--app ", " --abandon`"},
                                .elsewhere = {"`flyrpc backup restore --app ", " --abandon`"}},
    [ADVICE_SET_CREDENTIAL] = {{"'flyrpc credentials set ", "'"},
                               .elsewhere = {"'flyrpc credentials set ", "'"},
                               .form = "\"Credentials\" in Settings"},
};

struct advice_text advice_of_action(enum advice_action action, const char *subject)
{
    struct advice_text result;

    if (current_entrance == ADVICE_FORM && actions[action].form != NULL) {
        (void)snprintf(result.text, sizeof result.text, "%s", actions[action].form);
        return result;
    }
    const struct phrase *phrase =
        advice_has_command_line() ? &actions[action].terminal : &actions[action].elsewhere;
    (void)snprintf(result.text, sizeof result.text, "%s%s%s", phrase->before,
                   subject != NULL ? subject : "", phrase->after);
    return result;
}

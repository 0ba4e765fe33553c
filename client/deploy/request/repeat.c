#include "client/deploy/request/repeat.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/redact.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/record.h"
#include "proto/base/check.h"

#define MASK "***"

/* A shorter value, such as "1", would also match unrelated text. */
enum { SEARCHED_MIN = 4 };

struct repeat {
    const struct deploy_request *request;
    json_t *words;
    json_t *exports; /* the variables whose values the shell must pass instead */
    bool has_mask;
};

/* The caller frees the copy. A mask may be longer than what it replaces. */
static char *copy_with_room(const char *text, size_t *room)
{
    *room = (strlen(text) + 1) * sizeof MASK;
    char *copy = calloc(1, *room);

    FLY_CHECK(copy != NULL);
    (void)fly_copy_string(copy, *room, text);
    return copy;
}

/* The query of a URL or a health path may be a signature or a token, under any name. */
static void mask_query(char *text)
{
    const char *url = text[0] == '/' ? text : strstr(text, "://");
    const char *query = url != NULL ? strchr(url, '?') : NULL;

    if (query != NULL && strchr(query, '=') != NULL) {
        memcpy(text + (query - text) + 1, MASK, sizeof MASK);
    }
}

static void add_word(struct repeat *r, const char *word)
{
    size_t room = 0;
    char *text = copy_with_room(word, &room);

    redact(text, room);
    mask_query(text);
    r->has_mask = r->has_mask || strstr(text, MASK) != NULL;
    (void)json_array_append_new(r->words, json_string_nocheck(text));
    free(text);
}

static void mask_value(char *text, const char *value)
{
    const size_t size = value != NULL ? strlen(value) : 0;

    for (char *at = text; size >= SEARCHED_MIN && (at = strstr(at, value)) != NULL;) {
        memset(at, '*', strlen(MASK));
        memmove(at + strlen(MASK), at + size, strlen(at + size) + 1);
    }
}

/* A command may repeat the value of a variable, or have a password of its own. */
static void add_free_text(struct repeat *r, const char *word)
{
    size_t room = 0;
    char *text = copy_with_room(word, &room);

    for (size_t i = 0; i < r->request->value_count; i++) {
        const struct request_value *given = &r->request->values[i];
        const char *equals = strchr(given->text, '=');
        if (given->setting->type == SETTING_VARIABLES) {
            mask_value(text, equals != NULL ? equals + 1 : getenv(given->text));
        }
    }
    /* In a script, only a shell could tell where the password ends. */
    const size_t name = strcspn(text, "= ");
    const bool is_secret = text[name] != '\0' && (redact_names_a_secret(text, name) ||
                                                  redact_names_a_secret(text, strlen(text)) ||
                                                  strcasestr(text, "authorization") != NULL);
    if (is_secret) {
        memcpy(text + name + 1, MASK, sizeof MASK);
    }
    add_word(r, text);
    free(text);
}

static void add_setting(struct repeat *r, const struct request_value *given)
{
    const struct app_setting *setting = given->setting;
    const char *text = given->text;

    (void)json_array_append_new(r->words, json_sprintf("--%s", setting->name));
    if (setting->type == SETTING_VARIABLES) {
        const size_t size = strcspn(text, "=");
        (void)json_array_append_new(r->words, json_stringn_nocheck(text, size));
        if (text[size] != '\0') {
            (void)json_array_append_new(r->exports, json_stringn_nocheck(text, size));
        }
    } else if (setting == app_setting_named("health-header")) { /* often a credential */
        (void)json_array_append_new(r->words,
                                    json_sprintf("%.*s: " MASK, (int)strcspn(text, ":"), text));
        r->has_mask = true;
    } else if (setting == app_setting_named("health-cmd") ||
               setting == app_setting_named("command") ||
               setting == app_setting_named("entrypoint")) {
        add_free_text(r, text);
    } else if (setting->type != SETTING_FLAG) {
        add_word(r, text);
    }
}

static void add_option(struct repeat *r, const char *option, const char *value)
{
    if (value[0] != '\0') {
        add_word(r, option);
        add_word(r, value);
    }
}

static void add_common_options(struct repeat *r, const struct command *command)
{
    const long long ms = command->timeout_given_ms;
    char timeout[32];

    (void)snprintf(timeout, sizeof timeout, ms % 1000 == 0 ? "%llds" : "%lldms",
                   ms % 1000 == 0 ? ms / 1000 : ms);
    add_option(r, "--addr", command->flags.addr);
    add_option(r, "--ca", command->flags.ca);
    add_option(r, "--token-file", command->flags.token_file);
    add_option(r, "--timeout", ms != 0 ? timeout : "");
    if (command->json) {
        add_word(r, "--json");
    }
    if (command->flags.token[0] != '\0') {
        (void)json_array_append_new(r->exports, json_string("FLYRPC_TOKEN"));
    }
}

json_t *repeat_describe(const struct command *command, const struct deploy_request *request)
{
    struct repeat r = {.request = request,
                       .words = json_pack("[s,s]", "flyrpc", "deploy"),
                       .exports = json_array()};

    if (request->is_image) {
        add_option(&r, "--image", request->source);
    } else if (request->source != NULL) {
        add_word(&r, request->source);
    }
    for (size_t i = 0; i < request->value_count; i++) {
        add_setting(&r, &request->values[i]);
    }
    add_common_options(&r, command);
    if (request->command_count > 0) {
        add_word(&r, "--");
    }
    for (size_t i = 0; i < request->command_count; i++) {
        const char *option = i > 0 ? request->command[i - 1] : "";
        const bool is_secret = option[0] == '-' && strchr(option, '=') == NULL &&
                               redact_names_a_secret(option, strlen(option));
        add_free_text(&r, is_secret ? MASK : request->command[i]);
    }
    return persistent_hold(
        json_pack("{s:o,s:o,s:b}", "words", r.words, "exports", r.exports, "has_mask", r.has_mask));
}

void repeat_print(const struct command *command, const json_t *repeat)
{
    char *line = record_shell_text(json_object_get(repeat, "words"));
    char *exports = record_shell_text(json_object_get(repeat, "exports"));

    command_say(command, "a failed first deploy keeps no options; to try again, %s%s%s%srun:",
                exports[0] != '\0' ? "export " : "", exports, exports[0] != '\0' ? ", then " : "",
                json_is_true(json_object_get(repeat, "has_mask")) ? "fill in each " MASK ", and "
                                                                  : "");
    (void)fprintf(stderr, "  %s\n", line); /* a notice would cut a long command */
    free(line);
    free(exports);
}

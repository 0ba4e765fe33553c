#include "client/deploy/compose/stack.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "client/deploy/kept/isolation.h"
#include "proto/base/check.h"

__attribute__((format(printf, 1, 0))) static char *format_list(const char *format, va_list list)
{
    va_list again;

    va_copy(again, list);
    const int size = vsnprintf(NULL, 0, format, again);
    va_end(again);
    FLY_CHECK(size >= 0);
    char *text = deploy_allocate((size_t)size + 1);
    (void)vsnprintf(text, (size_t)size + 1, format, list);
    return text;
}

char *stack_format(const char *format, ...)
{
    va_list list;

    va_start(list, format);
    char *text = format_list(format, list);
    va_end(list);
    return text;
}

json_t *stack_get(struct stack_key key)
{
    json_t *value = key.stack->project.config;

    for (size_t i = 0; i < STACK_DEPTH_MAX && key.path[i] != NULL; i++) {
        value = json_object_get(value, key.path[i]);
    }
    return json_is_null(value) ? NULL : value;
}

const char *stack_origin(struct stack_key key)
{
    const char *const *p = key.path;
    const char *text = stack_format(
        "%s: %.80s",
        compose_origin(&key.stack->project, p[0], p[1], p[2], p[3], p[4], p[5], p[6], p[7], NULL),
        p[0]);

    for (size_t i = 1; i < STACK_DEPTH_MAX && p[i] != NULL; i++) {
        text = stack_format("%s.%.80s", text, p[i]);
    }
    return text;
}

/* A cut may have split a character, which JSON does not allow. */
static json_t *make_string(char *text)
{
    json_t *string = json_string(text);

    for (char *at = text; string == NULL && *at != '\0'; at++) {
        *at = (char)((unsigned char)*at < 0x80 ? *at : '?');
    }
    return string != NULL ? string : json_string(text);
}

void stack_add_finding(json_t *findings, char *text)
{
    json_t *sentence = make_string(text);

    for (size_t i = 0; i < json_array_size(findings); i++) {
        if (json_equal(json_array_get(findings, i), sentence)) {
            json_decref(sentence);
            return;
        }
    }
    FLY_CHECK(json_array_append_new(findings, sentence) == 0);
}

#define DEFINE_FINDING(function, findings)                                                         \
    void function(struct stack_key key, const char *format, ...)                                   \
    {                                                                                              \
        va_list list;                                                                              \
        va_start(list, format);                                                                    \
        stack_add_finding(key.stack->findings,                                                     \
                          stack_format("%s: %s", stack_origin(key), format_list(format, list)));   \
        va_end(list);                                                                              \
    }

DEFINE_FINDING(stack_refuse, unsupported)
DEFINE_FINDING(stack_miss, missing)
DEFINE_FINDING(stack_note, notes)
DEFINE_FINDING(stack_need_access, host_access)

void stack_note_folded(struct stack_key key, const char *effect, const char *name, const char *text)
{
    const char *origin = stack_origin(key);
    const char *file = stack_format("%.*s", (int)strcspn(origin, ":"), origin);
    char *note = stack_format("%s: %s", origin, text);

    stack_add_finding(key.stack->notes, note);
    note_folds_add(key.stack->folds, note, (struct note_fold){file, effect, name});
}

struct stack_service *stack_find(const struct stack *stack, const char *name)
{
    for (size_t i = 0; i < stack->count; i++) {
        if (strcmp(stack->services[i].name, name) == 0) {
            return &stack->services[i];
        }
    }
    return NULL;
}

const char *stack_resource_name(const struct stack *stack, const char *section, const char *key)
{
    const char *name = json_string_value(stack_get(STACK_KEY(stack, section, key, "name")));
    const char *project = json_string_value(stack_get(STACK_KEY(stack, "name")));
    const bool external = json_is_true(stack_get(STACK_KEY(stack, section, key, "external")));

    if (external || (name != NULL && strcmp(name, stack_format("%s_%s", project, key)) != 0)) {
        return isolation_name(stack->originals, stack->app, name != NULL ? name : key,
                              strcmp(section, "volumes") == 0);
    }
    return stack_format("%s_%s", stack->app, key);
}

bool stack_pulls_first(const struct stack_service *service)
{
    const char *policy = json_string_value(stack_get(SERVICE_KEY(service, "pull_policy")));

    return service->stack->isolated && stack_get(SERVICE_KEY(service, "build")) != NULL &&
           json_string_length(stack_get(SERVICE_KEY(service, "image"))) > 0 &&
           (policy == NULL || strcmp(policy, "build") != 0);
}

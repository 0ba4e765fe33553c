#include "client/redeploy/persistent.h"

#include <jansson.h>
#include <string.h>

#include "proto/base/check.h"

#define NAMES_VARIABLE "FLYLIGHT_ENV" /* "A B C" */

bool persistent_is_internal(const char *name)
{
    return strncmp(name, "FLYLIGHT_", strlen("FLYLIGHT_")) == 0;
}

static const char *names_of(const struct variables *v)
{
    const Fly__V1__Variable *names = variables_get(v, NAMES_VARIABLE);

    return names != NULL ? names->value : "";
}

/* NULL: the list lacks the name. */
static const char *find(const char *names, const char *name)
{
    for (const char *at = names; *at != '\0'; at += strspn(at, " ")) {
        const size_t size = strcspn(at, " ");
        if (size == strlen(name) && strncmp(at, name, size) == 0) {
            return at;
        }
        at += size;
    }
    return NULL;
}

/* Takes over `names`, a JSON string. */
static void write_names(struct variables *v, json_t *names)
{
    static json_t *texts; /* variables borrow them until the process ends */
    Fly__V1__Variable variable = FLY__V1__VARIABLE__INIT;

    texts = texts != NULL ? texts : json_array();
    FLY_CHECK(json_array_append_new(texts, names) == 0);
    variable.name = (char *)(uintptr_t)NAMES_VARIABLE;
    variable.value = (char *)(uintptr_t)json_string_value(names);
    (void)variables_drop(v, NAMES_VARIABLE);
    if (variable.value[0] != '\0') {
        variables_take_over(v, &variable);
    }
}

static void remove_name(struct variables *v, const char *name)
{
    const char *names = names_of(v);
    const char *at = find(names, name);

    if (at != NULL) {
        const char *rest = at + strlen(name);
        const int size = (int)(at - names) - (at > names);
        write_names(v, json_sprintf("%.*s%s", size, names, rest + (at == names && *rest == ' ')));
    }
}

bool persistent_has(const struct variables *v, const char *name)
{
    const Fly__V1__Variable *variable = variables_get(v, name);

    return variable != NULL && !variable->secret && find(names_of(v), name) != NULL;
}

void persistent_set(struct variables *v, const Fly__V1__Variable *variable)
{
    const char *names = names_of(v);

    variables_replace(v, variable);
    if (variable->secret) {
        remove_name(v, variable->name);
    } else if (find(names, variable->name) == NULL) {
        write_names(v, json_sprintf("%s%s%s", names, names[0] != '\0' ? " " : "", variable->name));
    }
}

bool persistent_unset(struct variables *v, const char *name)
{
    remove_name(v, name);
    return variables_drop(v, name);
}

void persistent_keep(struct variables *now, const struct variables *before)
{
    write_names(now, json_string(names_of(before)));
    for (size_t i = 0; i < before->count; i++) {
        const Fly__V1__Variable *old = before->list[i];
        const bool given = variables_is_given(now, old->name);
        if (!given && (old->secret || persistent_has(before, old->name))) {
            variables_replace(now, old);
        } else if (given && variables_get(now, old->name)->secret) {
            remove_name(now, old->name);
        }
    }
}

void persistent_clear(struct variables *v)
{
    for (size_t i = v->count; i > 0; i--) {
        const Fly__V1__Variable *variable = v->list[i - 1];
        if (variable->secret || persistent_has(v, variable->name)) {
            (void)variables_drop(v, variable->name);
        }
    }
    (void)variables_drop(v, NAMES_VARIABLE);
}

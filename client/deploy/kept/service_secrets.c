#include "client/deploy/kept/service_secrets.h"

#include <string.h>

#include "client/deploy/kept/filled.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/service_identity.h"
#include "client/lib/release/secrecy.h"
#include "proto/base/check.h"
#include "proto/model/container/env_names.h"

enum { EMPTY_ENTRIES_MAX = 32 };

static json_t *new_object(void)
{
    return persistent_hold(json_object());
}

static json_t *copy_object(const json_t *object)
{
    return json_is_object(object) ? persistent_hold(json_deep_copy(object)) : new_object();
}

static json_t *variables_of(const json_t *entry)
{
    return json_object_get(entry, "variables");
}

const char *service_secrets_list(json_t *object)
{
    const char *text = "";
    const char *name = NULL;
    const json_t *value = NULL;

    json_object_foreach(object, name, value)
    {
        text = json_string_value(
            persistent_hold(json_sprintf("%s%s%s", text, text[0] != '\0' ? ", " : "", name)));
    }
    return text;
}

/* --- reading and writing --- */

/* Such as a schedule, which only the main process has. */
static bool is_setting(const char *name, const json_t *variable)
{
    return persistent_is_internal(name) && !json_is_true(json_array_get(variable, 1));
}

/* The variables that all processes have with the same value. */
static json_t *find_common(const struct secrets_process *processes, size_t count)
{
    json_t *common = count > 0 ? filled_persistent(&processes[0].program->variables) : new_object();
    const char *name = NULL;
    const json_t *variable = NULL;
    void *next = NULL;

    for (size_t i = 1; i < count; i++) {
        const json_t *other = filled_persistent(&processes[i].program->variables);
        json_object_foreach_safe(common, next, name, variable)
        {
            if (!is_setting(name, variable) &&
                !json_equal(variable, json_object_get(other, name))) {
                (void)json_object_del(common, name);
            }
        }
    }
    return common;
}

void service_secrets_read(struct service_secrets *s, const char *app,
                          const struct secrets_process *live, size_t count)
{
    const char *name = NULL;
    const json_t *value = NULL;

    s->stored = count > 0 ? persistent_read_record(&live[0].program->variables, ENV_SECRETS_RECORD)
                          : new_object();
    (void)json_object_del(s->stored, SECRECY_FORMER); /* each rollout writes it anew */
    s->own = copy_object(json_object_get(s->stored, "own"));
    s->removed = copy_object(json_object_get(s->stored, "removed"));
    s->defaults = copy_object(json_object_get(s->stored, "defaults"));
    s->shared = find_common(live, count);
    s->live = new_object();
    json_object_foreach(s->defaults, name, value)
    {
        (void)json_object_set_new(s->own, name, json_true());
    }
    json_object_foreach(s->own, name, value)
    {
        (void)json_object_del(s->shared, name);
    }
    for (size_t i = 0; i < count; i++) {
        if (live[i].program->workload.service == NULL) {
            continue;
        }
        json_t *entry = service_identity_describe(app, &live[i]);
        (void)json_object_set(s->live, live[i].name, entry);
        (void)json_object_del(s->removed, live[i].name);
        json_object_foreach(variables_of(entry), name, value)
        {
            if (json_object_get(s->shared, name) == NULL && !is_setting(name, value)) {
                (void)json_object_set_new(s->own, name, json_true());
            }
        }
    }
}

struct service_secrets service_secrets_copy(const struct service_secrets *s)
{
    return (struct service_secrets){.stored = s->stored,
                                    .own = copy_object(s->own),
                                    .shared = copy_object(s->shared),
                                    .defaults = copy_object(s->defaults),
                                    .live = copy_object(s->live),
                                    .removed = copy_object(s->removed)};
}

static void add_secret_names(json_t *names, json_t *variables)
{
    const char *name = NULL;
    const json_t *variable = NULL;

    json_object_foreach(variables, name, variable)
    {
        if (json_is_true(json_array_get(variable, 1))) {
            (void)json_object_set_new(names, name, json_true());
        }
    }
}

json_t *service_secrets_names(const struct service_secrets *s)
{
    json_t *const lists[] = {s->live, s->removed};
    json_t *names = new_object();
    const char *service = NULL;
    const json_t *entry = NULL;

    add_secret_names(names, s->shared);
    add_secret_names(names, s->defaults);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(lists); i++) {
        json_object_foreach(lists[i], service, entry)
        {
            add_secret_names(names, variables_of(entry));
        }
    }
    return names;
}

json_t *service_secrets_of_removed(const struct service_secrets *s, const char *service)
{
    return variables_of(json_object_get(s->removed, service));
}

bool service_secrets_share(struct service_secrets *s, const char *name)
{
    const char *service = NULL;
    const json_t *entry = NULL;
    bool found = json_object_del(s->defaults, name) == 0;

    (void)json_object_del(s->own, name);
    json_object_foreach(s->removed, service, entry)
    {
        found = json_object_del(variables_of(entry), name) == 0 || found;
    }
    return found;
}

void service_secrets_separate(struct service_secrets *s, const char *name)
{
    json_t *shared = json_object_get(s->shared, name);
    const char *service = NULL;
    const json_t *entry = NULL;

    (void)json_object_set_new(s->own, name, json_true());
    if (shared == NULL) {
        return;
    }
    (void)json_object_set(s->defaults, name, shared);
    json_object_foreach(s->removed, service, entry)
    {
        if (json_object_get(variables_of(entry), name) == NULL) {
            (void)json_object_set(variables_of(entry), name, shared);
        }
    }
    (void)json_object_del(s->shared, name);
}

/* An entry without variables keeps a rollback from restoring secrets that were unset. Returns
 * whether any entry has variables. */
static bool limit_empty_entries(json_t *removed)
{
    const char *service = NULL;
    const json_t *entry = NULL;
    void *next = NULL;
    size_t empty = 0;

    json_object_foreach(removed, service, entry)
    {
        empty += json_object_size(variables_of(entry)) == 0;
    }
    json_object_foreach_safe(removed, next, service, entry)
    {
        if (empty > EMPTY_ENTRIES_MAX && json_object_size(variables_of(entry)) == 0) {
            (void)json_object_del(removed, service);
            empty--;
        }
    }
    return json_object_size(removed) > empty;
}

bool service_secrets_write(const struct service_secrets *s, const struct secrets_process *processes,
                           size_t count)
{
    const json_t *common = find_common(processes, count);
    json_t *own = new_object();
    const char *name = NULL;
    const json_t *value = NULL;

    json_object_foreach(s->own, name, value)
    {
        if (json_object_get(common, name) != NULL) {
            (void)json_object_set_new(own, name, json_true());
        }
    }
    const bool secret = limit_empty_entries(s->removed) || json_object_size(s->defaults) > 0;
    json_t *record = persistent_hold(
        json_pack("{s:O,s:O,s:O}", "own", own, "removed", s->removed, "defaults", s->defaults));
    for (size_t i = 1; i < count; i++) {
        (void)variables_drop(&processes[i].program->variables, ENV_SECRETS_RECORD);
    }
    persistent_write_record(&processes[0].program->variables, ENV_SECRETS_RECORD, record, secret);
    return !json_equal(record, s->stored);
}

/* --- a new release --- */

struct matching {
    struct service_secrets *s;
    const struct secrets_change *change;
    json_t *before; /* the live and the removed services */
    json_t *after;  /* the services of the new release */
    json_t *taken;  /* the names in `before` that a service of `after` continues */
};

/* Whether the two releases have one service under this name. */
static bool continues(const struct matching *m, const char *name)
{
    return json_equal(json_object_get(json_object_get(m->before, name), "image"),
                      json_object_get(json_object_get(m->after, name), "image"));
}

/* The only entry that describes the same service, and that does not continue under its name. */
static const char *find_only(const struct matching *m, json_t *entries, const json_t *wanted)
{
    const char *found = NULL;
    const char *name = NULL;
    const json_t *entry = NULL;
    size_t count = 0;

    json_object_foreach(entries, name, entry)
    {
        if (service_identity_equal(entry, wanted) && !continues(m, name) &&
            json_object_get(m->change->inactive, name) == NULL) {
            found = name;
            count++;
        }
    }
    return count == 1 ? found : NULL;
}

/* The name that the service had until now; NULL: it was not renamed. */
static const char *find_old_name(const struct matching *m, const char *name)
{
    const json_t *entry = json_object_get(m->after, name);

    /* Without an entry, a service of an earlier release may be one of another profile. */
    if (continues(m, name) || (m->change->rolls_back && json_object_get(m->before, name) == NULL)) {
        return NULL;
    }
    return find_only(m, m->after, entry) != NULL ? find_only(m, m->before, entry) : NULL;
}

static json_t *find_own(const struct service_secrets *s, const json_t *entry, bool live)
{
    json_t *own = copy_object(variables_of(entry));
    const char *name = NULL;
    const json_t *variable = NULL;
    void *next = NULL;

    json_object_foreach_safe(own, next, name, variable)
    {
        if (is_setting(name, variable) || (live && json_object_get(s->shared, name) != NULL)) {
            (void)json_object_del(own, name);
        }
    }
    return own;
}

static void say(const struct matching *m, json_t *variables, json_t *sentence)
{
    if (json_object_size(variables) > 0 && sentence != NULL) {
        (void)json_array_append_new(
            m->change->notes,
            json_sprintf("%s: %s", json_string_value(sentence), service_secrets_list(variables)));
    }
    json_decref(sentence);
}

static json_t *take_from(const struct matching *m, const char *name, const char *old_name)
{
    const json_t *entry = json_object_get(m->before, old_name);
    const bool live = json_object_get(m->s->live, old_name) != NULL;
    json_t *own = find_own(m->s, entry, live);
    json_t *variables = copy_object(live ? variables_of(entry) : m->s->shared);
    const char *key = NULL;
    const json_t *value = NULL;

    (void)json_object_set_new(m->taken, old_name, json_string(name));
    (void)json_object_update(variables, own);
    json_object_foreach(own, key, value)
    {
        (void)json_object_set_new(m->s->own, key, json_true());
    }
    if (strcmp(name, old_name) != 0) {
        (void)json_object_update_missing(variables, m->s->shared);
        say(m, own,
            json_sprintf("%s is the renamed service %s, and keeps its secrets and variables", name,
                         old_name));
    } else if (!live) {
        say(m, own, json_sprintf("%s gets its secrets and variables back", name));
    }
    return variables;
}

/* The service was removed before its variables could be kept. With one live service, a variable
 * that looks shared may be that service's own. */
static json_t *take_from_release(const struct matching *m, const char *name)
{
    json_t *variables = copy_object(variables_of(json_object_get(m->after, name)));
    json_t *old = copy_object(variables);
    const char *key = NULL;
    json_t *value = NULL;

    if (json_object_size(m->s->live) != 1) {
        json_object_foreach(m->s->shared, key, value)
        {
            (void)json_object_set(variables, key, value);
            (void)json_object_del(old, key);
        }
    }
    say(m, old,
        json_sprintf("%s gets the secrets and variables that it had in that release", name));
    return variables;
}

static json_t *choose_variables(const struct matching *m, const struct secrets_process *p)
{
    const json_t *entry = json_object_get(m->before, p->name);

    if (p->program->workload.service == NULL) {
        return copy_object(m->s->shared);
    }
    if (variables_of(entry) != NULL && json_object_get(m->taken, p->name) == NULL) {
        return take_from(m, p->name, p->name);
    }
    const char *successor = json_string_value(json_object_get(entry, "renamed"));
    if (m->change->rolls_back && successor != NULL &&
        variables_of(json_object_get(m->before, successor)) != NULL &&
        json_object_get(m->after, successor) == NULL &&
        json_object_get(m->taken, successor) == NULL) {
        return take_from(m, p->name, successor);
    }
    json_t *variables = m->change->rolls_back && entry == NULL ? take_from_release(m, p->name)
                                                               : copy_object(m->s->shared);
    (void)json_object_update_missing(variables, m->s->defaults);
    return variables;
}

static void remove_service(const struct matching *m, const char *name, json_t *entry)
{
    json_t *own = find_own(m->s, entry, true);

    say(m, own,
        json_sprintf("the secrets and variables of the removed service %s are kept for its return, "
                     "and no other service gets them",
                     name));
    (void)json_object_set(entry, "variables", own);
    (void)json_object_set(m->s->removed, name, entry);
}

/* A renamed service leaves an entry without variables, so that a rollback recognises it. */
static void update_removed(const struct matching *m)
{
    const char *name = NULL;
    json_t *entry = NULL;

    json_object_foreach(m->before, name, entry)
    {
        if (json_object_get(m->after, name) != NULL) {
            if (json_object_get(m->taken, name) == NULL) {
                say(m, find_own(m->s, entry, json_object_get(m->s->live, name) != NULL),
                    json_sprintf("warning: %s is now the name of another service, so the new "
                                 "release drops the secrets and variables that it had",
                                 name));
            }
            (void)json_object_del(m->s->removed, name);
        } else if (json_object_get(m->taken, name) != NULL) {
            (void)json_object_set_new(
                m->s->removed, name,
                json_pack("{s:O}", "renamed", json_object_get(m->taken, name)));
        } else if (json_object_get(m->s->live, name) != NULL) {
            remove_service(m, name, entry);
        }
    }
}

/* Only the main process's settings take effect, and another service may become the main one. */
static void place_settings(const struct service_secrets *s, json_t *variables, bool is_main)
{
    const char *name = NULL;
    json_t *variable = NULL;
    void *next = NULL;

    json_object_foreach_safe(variables, next, name, variable)
    {
        if (is_setting(name, variable) && (!is_main || json_object_get(s->shared, name) == NULL)) {
            (void)json_object_del(variables, name);
        }
    }
    json_object_foreach(s->shared, name, variable)
    {
        if (is_main && is_setting(name, variable)) {
            (void)json_object_set(variables, name, variable);
        }
    }
}

void service_secrets_assign(struct service_secrets *s, const struct secrets_change *change)
{
    const struct matching m = {s, change, copy_object(s->removed), new_object(), new_object()};

    (void)json_object_update(m.before, s->live);
    for (size_t i = 0; i < change->count; i++) {
        const struct secrets_process *p = &change->processes[i];
        if (p->program->workload.service != NULL) {
            (void)json_object_set(m.after, p->name, service_identity_describe(change->app, p));
        }
    }
    for (size_t i = 0; i < change->count; i++) {
        struct secrets_process *p = &change->processes[i];
        const char *old_name =
            p->program->workload.service != NULL ? find_old_name(&m, p->name) : NULL;
        p->variables = old_name != NULL ? take_from(&m, p->name, old_name) : NULL;
    }
    for (size_t i = 0; i < change->count; i++) {
        struct secrets_process *p = &change->processes[i];
        p->variables = p->variables != NULL ? p->variables : choose_variables(&m, p);
        place_settings(s, p->variables, i == 0);
    }
    update_removed(&m);
}

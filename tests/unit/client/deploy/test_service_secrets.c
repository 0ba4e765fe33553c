/* service_secrets: which service gets which secret, over a sequence of releases. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "client/deploy/compose/stack.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/service_secrets.h"
#include "proto/base/check.h"

enum { SERVICES_MAX = 4, STEPS_MAX = 8 };

struct release {
    struct secrets_process processes[SERVICES_MAX];
    size_t count;
};

struct history {
    struct release releases[STEPS_MAX]; /* of the deploys and rollbacks */
    size_t count;
    json_t *notes; /* of the last step */
};

static struct program *new_program(void)
{
    struct program *program = deploy_allocate(sizeof *program);

    program_init(program);
    return program;
}

/* NAME[:IMAGE[:VOLUME]] */
static struct secrets_process parse_service(char *text)
{
    struct secrets_process p = {.name = strsep(&text, ":"), .program = new_program()};
    Fly__V1__Workload *w = &p.program->workload;

    w->service = deploy_allocate(sizeof *w->service);
    w->image = deploy_allocate(sizeof *w->image);
    w->image->name = stack_format("%s", text != NULL ? strsep(&text, ":") : "tools");
    if (text != NULL) {
        Fly__V1__Volume *volume = deploy_allocate(sizeof *volume);
        fly__v1__volume__init(volume);
        volume->name = text;
        w->volumes = (Fly__V1__Volume **)deploy_allocate(sizeof(Fly__V1__Volume *));
        w->volumes[w->n_volumes++] = volume;
    }
    return p;
}

static struct service_secrets read_live(const struct history *app)
{
    const struct release *live = &app->releases[app->count > 0 ? app->count - 1 : 0];
    struct service_secrets s;

    service_secrets_read(&s, "shop", live->processes, app->count > 0 ? live->count : 0);
    return s;
}

static void roll_out(struct history *app, struct release next, const json_t *inactive,
                     bool rolls_back)
{
    struct service_secrets s = read_live(app);
    const struct secrets_change change = {"shop",   next.processes, next.count,
                                          inactive, rolls_back,     app->notes};

    service_secrets_assign(&s, &change);
    for (size_t i = 0; i < next.count; i++) {
        persistent_clear(&next.processes[i].program->variables);
        persistent_from_json(&next.processes[i].program->variables, next.processes[i].variables);
    }
    (void)service_secrets_write(&s, next.processes, next.count);
    app->releases[app->count++] = next;
}

/* The services, of which those that begin with - are outside the active profiles. */
static void deploy(struct history *app, char *text)
{
    struct release next = {.count = 0};
    json_t *inactive = persistent_hold(json_object());

    for (char *word = strsep(&text, " "); word != NULL; word = strsep(&text, " ")) {
        if (word[0] == '-') {
            (void)json_object_set_new(inactive, word + 1, json_true());
        } else {
            next.processes[next.count++] = parse_service(word);
        }
    }
    roll_out(app, next, inactive, false);
}

static void roll_back(struct history *app, size_t number)
{
    struct release next = app->releases[number - 1];

    for (size_t i = 0; i < next.count; i++) {
        struct program *copy = new_program();
        copy->workload = next.processes[i].program->workload;
        variables_copy(&copy->variables, &next.processes[i].program->variables);
        next.processes[i].program = copy;
    }
    roll_out(app, next, NULL, true);
}

/* SERVICE NAME=VALUE, where the service * is the whole app. */
static void set_secret(struct history *app, char *text)
{
    const struct release *live = &app->releases[app->count - 1];
    struct service_secrets s = read_live(app);
    const char *service = strsep(&text, " ");
    Fly__V1__Variable secret = FLY__V1__VARIABLE__INIT;

    secret.name = strsep(&text, "=");
    secret.value = text;
    secret.secret = true;
    if (service[0] == '*') {
        (void)service_secrets_share(&s, secret.name);
    } else {
        service_secrets_separate(&s, secret.name);
    }
    for (size_t i = 0; i < live->count; i++) {
        if (service[0] == '*' || strcmp(service, live->processes[i].name) == 0) {
            persistent_set(&live->processes[i].program->variables, &secret);
        }
    }
    (void)service_secrets_write(&s, live->processes, live->count);
}

/* "web A=1 B=2, db" */
static const char *describe(const struct release *release)
{
    const char *text = "";

    for (size_t i = 0; i < release->count; i++) {
        text = stack_format("%s%s%s", text, i > 0 ? ", " : "", release->processes[i].name);
        for (const char *name = "AB"; *name != '\0'; name++) {
            const Fly__V1__Variable *secret =
                variables_get(&release->processes[i].program->variables, stack_format("%c", *name));
            text = secret != NULL ? stack_format("%s %c=%s", text, *name, secret->value) : text;
        }
    }
    return text;
}

static const struct {
    const char *what;
    const char *steps; /* d: deploy, s: set, r: roll back */
    const char *expected;
    const char *note;
} rows[] = {
    {"a profile is off for several deploys", "d web db;s db A=1;d web -db;d web;d web;d web db",
     "web, db A=1", "db gets its secrets and variables back: A"},
    {"a removal names the secrets", "d web db;s db A=1;d web", "web", "kept for its return"},
    {"a second service gets only shared secrets", "d web;s web A=1;s * B=2;d web db",
     "web A=1 B=2, db B=2", NULL},
    {"an own secret stays its own when the others are gone", "d web db;s web A=1;d web;d web mail",
     "web A=1, mail", NULL},
    {"a rollback", "d web db;s web A=1;s db B=2;d web;r 1", "web A=1, db B=2", NULL},
    {"a shared secret changes while a service is away", "d web db;s db A=1;d web;s * A=2;d web db",
     "web A=2, db A=2", NULL},
    {"a new service gets the shared value that one service overrides",
     "d web;s * A=1;s web A=2;d web db", "web A=2, db A=1", NULL},
    {"so does a service that was away", "d web db;s * A=1;d web;s web A=2;d web db",
     "web A=2, db A=1", NULL},
    {"a new shared value replaces that one", "d web;s * A=1;s web A=2;s * A=3;d web db",
     "web A=3, db A=3", NULL},
    {"the main service is removed", "d web db;s web A=1;d db;d mail;d web", "web A=1", NULL},
    {"a rename", "d web db:pg:v;s db A=1;d web pg:pg:v", "web, pg A=1", "the renamed service db"},
    {"a rename in two steps", "d web db:pg:v;s db A=1;d web;d web pg:pg:v", "web, pg A=1", NULL},
    {"a rollback over a rename has the current secret",
     "d web db:pg:v;s db A=1;d web pg:pg:v;s pg A=2;r 1", "web, db A=2", NULL},
    {"a rollback over a rename and a new image",
     "d web db:pg:v;s db A=1;d web pg:pg:v;d web pg:other:v;r 1", "web, db A=1", NULL},
    {"an image alone identifies nothing", "d web stats;s stats A=1;d web mail", "web, mail",
     "removed service stats"},
    {"a volume alone identifies nothing", "d web db:pg:v;s db A=1;d web dump:sh:v", "web, dump",
     NULL},
    {"two candidates", "d web db:pg:v;s db A=1;d web a:pg:v b:pg:v", "web, a, b", NULL},
    {"another profile is no rename", "d dev:app:v -prod;s dev A=1;d prod:app:v -dev", "prod", NULL},
    {"a volume moves to a new service", "d web:app:v;s web A=1;d web:app jobs:app:v",
     "web A=1, jobs", NULL},
    {"a new image under the same name", "d db:pg:v;s db A=1;d db:other:v", "db A=1", NULL},
    {"two services swap their names", "d a:x:v b:y:w;s a A=1;s b B=2;d b:x:v a:y:w", "b A=1, a B=2",
     NULL},
    {"a name passes to another service", "d db:pg:v;s db A=1;d old:pg:v db:my:w", "old A=1, db",
     NULL},
};

static void test_sequences(void **state)
{
    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct history *app = deploy_allocate(sizeof *app);
        char *steps = stack_format("%s", rows[i].steps);
        for (char *step = strsep(&steps, ";"); step != NULL; step = strsep(&steps, ";")) {
            app->notes = persistent_hold(json_array());
            if (step[0] == 'd') {
                deploy(app, step + 2);
            } else if (step[0] == 's') {
                set_secret(app, step + 2);
            } else {
                roll_back(app, (size_t)(step[2] - '0'));
            }
        }
        const char *result = describe(&app->releases[app->count - 1]);
        const char *notes = "";
        for (size_t k = 0; k < json_array_size(app->notes); k++) {
            notes = stack_format("%s%s\n", notes, json_string_value(json_array_get(app->notes, k)));
        }
        if (strcmp(result, rows[i].expected) != 0 ||
            (rows[i].note != NULL && strstr(notes, rows[i].note) == NULL)) {
            fail_msg("%s: %s\n%s", rows[i].what, result, notes);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_sequences)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
